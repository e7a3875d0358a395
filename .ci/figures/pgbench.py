"""Sends the transactions of a run of Whitewater to PostgreSQL with pgbench, for a comparison of their CPU time."""

import json
import os
import random
import re
import shutil
import socket
import subprocess
import tempfile
from collections import defaultdict
from pathlib import Path
from typing import Any

# pgbench takes no more scripts.
SCRIPTS = 128
# The rows of a run get at most 24 elements, so this list has their usual length.
LIST = " 1000" * 12
ORDINARY_USER = 65534


def machine_cpu_s() -> float:
    """Returns the CPU time of the whole machine so far, which includes the kernel's work for the network."""
    user, nice, system, _idle, _waiting, irq, softirq = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def transactions_of(run: Path) -> int:
    """Returns the number of transactions that the clients have attempted."""
    return int(sum(json.loads((run / "results.json").read_bytes())["stats"]["operations"]["txn"].values()))


def scripts_of(statements: list[list[str]], seed: int) -> list[str]:
    """Returns a sample of the committed transactions that pgbench can repeat: those that neither insert nor delete."""
    units: dict[str, str] = defaultdict(str)
    for sender, unit, _sent, _answered, _node, sql, *_ in statements:
        if sender.isdigit():
            # pgbench appends to the same rows for ever. Longer lists than those of the run would slow it down.
            units[unit] += re.sub(r"CONCAT\(.*?\)", rf"RIGHT(\g<0>, {len(LIST)})", sql) + ";\n"
    committed = [script for script in units.values() if script.endswith("COMMIT;\n")]
    return random.Random(seed).sample([it for it in committed if not re.search("INSERT|DELETE", it)], SCRIPTS)


def free_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return int(listener.getsockname()[1])


def repeat(run: Path, programs: Path) -> float:
    """Returns the transactions per CPU second of pgbench, with the server's start. The run must have kept its data."""
    test = json.loads((run / "test.json").read_bytes())
    statements = [line.split("\t") for line in (run / "statements.tsv").read_text().splitlines()]
    scripts = scripts_of(statements, test["seed"])
    settings = dict.fromkeys(row[5] for row in statements if row[0] == "settings")
    schema = [row[5] for row in statements if row[0] == "schema"]
    keys = {int(key) for keys in re.findall(r"IN \((.*?)\)", "".join(scripts)) for key in keys.split(",")}
    rows = f"INSERT INTO ww_lists SELECT id, id, 12, '{LIST}' FROM generate_series(0, {max(keys)}) AS id"

    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        user = ORDINARY_USER if os.geteuid() == 0 else None
        shutil.chown(folder, user or os.geteuid())
        port = free_port()
        environment = {"PGDATA": f"{folder}/db", "PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": "postgres"}

        def call(program: str, *arguments: Any) -> str:
            command = [str(programs / program), *map(str, arguments)]
            return subprocess.check_output(command, env=environment, user=user, cwd=folder, text=True)

        for number, script in enumerate(scripts):
            (folder / f"{number}.sql").write_text(script)
        start = machine_cpu_s()
        call("initdb", "--username=postgres", "--auth=trust", "--no-locale", "--no-sync", "--wal-segsize=1")
        with (folder / "db/postgresql.conf").open("a") as file:
            file.write(next(run.glob("nodes/n1/**/settings.conf")).read_text())
            file.writelines(setting.removeprefix("SET ") + "\n" for setting in settings)
            file.write("listen_addresses = '127.0.0.1'\n")
        call("pg_ctl", "start", "--log=log")
        try:
            call("psql", "--command", "; ".join([*schema, rows]))
            load = [f"--client={test['concurrency']}", f"--time={test['time_limit_ms'] // 1000}", "--no-vacuum"]
            report = call("pgbench", *load, *(f"--file={number}.sql" for number in range(SCRIPTS)))
        finally:
            call("pg_ctl", "stop", "--mode=fast")
        # The same lines follow for each script, with an indent.
        counts = re.findall(r"(?m)^number of (?:transactions actually processed|failed transactions): (\d+)", report)
        return sum(map(int, counts)) / (machine_cpu_s() - start)
