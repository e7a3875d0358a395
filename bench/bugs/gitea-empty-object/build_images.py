"""build_images.py ENTRY_SCRIPT FOLDER: builds stand-ins for the images in compose.yaml, from Debian 12 and conda-forge."""

import hashlib
import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

UNPACK = Path(__file__).resolve().parents[3] / ".ci/machines/unpack"
PACKAGES = "base-files bash dash coreutils grep sed util-linux libc-bin netbase tzdata curl git postgresql-15"
USERS = {"root": (0, "/root"), "postgres": (999, "/var/lib/postgresql"), "git": (1000, "/var/lib/gitea/git")}
IMAGES = {
    "postgres:15": {
        "Env": ["PATH=/usr/lib/postgresql/15/bin:/usr/local/bin:/usr/sbin:/usr/bin", "LANG=C.UTF-8", "PGDATA=/var/lib/postgresql/data"],
        "Volumes": {"/var/lib/postgresql/data": {}},
        "ExposedPorts": {"5432/tcp": {}},
        "StopSignal": "SIGINT",
        "Entrypoint": ["docker-entrypoint.sh"],
        "Cmd": ["postgres"],
    },
    "docker.gitea.com/gitea:1.25.5-rootless": {
        "Env": ["PATH=/usr/local/bin:/usr/sbin:/usr/bin", "LANG=C.UTF-8", "GITEA_WORK_DIR=/var/lib/gitea", "HOME=/var/lib/gitea/git"],
        "Volumes": {"/var/lib/gitea": {}, "/etc/gitea": {}},
        "ExposedPorts": {"3000/tcp": {}},
        "User": "1000:1000",
        "WorkingDir": "/var/lib/gitea",
        "Cmd": ["gitea", "-c", "/etc/gitea/app.ini", "web"],
    },
}


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


def fill(root: Path, conda: Path, entry_script: str) -> None:
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    run(UNPACK, root, "bookworm", architecture, *PACKAGES.split())
    run("micromamba", "create", "-q", "-y", "--override-channels", "-c", "conda-forge", "--no-deps", "-p", conda, "gitea=1.25.5")
    for folder in ("usr/local/bin", "etc/gitea", "var/lib/gitea", "var/lib/postgresql/data", "run/postgresql"):
        (root / folder).mkdir(parents=True, exist_ok=True)
    shutil.copy(conda / "bin/gitea", root / "usr/local/bin")
    shutil.copy(entry_script, root / "usr/local/bin/docker-entrypoint.sh")
    # The scripts of the packages have not run.
    (root / "var/run").rmdir()
    (root / "var/run").symlink_to("/run")
    (root / "etc/passwd").write_text("".join(f"{name}:x:{uid}:{uid}::{home}:/bin/sh\n" for name, (uid, home) in USERS.items()))
    (root / "etc/group").write_text("".join(f"{name}:x:{uid}:\n" for name, (uid, _) in USERS.items()))


def save(root: Path, folder: Path, archive: Path) -> None:
    """Writes both images with the same layer, in the format of `docker save`."""
    folder.mkdir()
    run("tar", "-cf", folder / "layer.tar", "--owner=0", "--group=0", "-C", root, ".")
    with (folder / "layer.tar").open("rb") as layer:
        layers = {"type": "layers", "diff_ids": ["sha256:" + hashlib.file_digest(layer, "sha256").hexdigest()]}
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    manifest = []
    for tag, settings in IMAGES.items():
        config = json.dumps({"architecture": architecture, "os": "linux", "config": settings, "rootfs": layers}).encode()
        name = hashlib.sha256(config).hexdigest() + ".json"
        (folder / name).write_bytes(config)
        manifest.append({"Config": name, "RepoTags": [tag], "Layers": ["layer.tar"]})
    (folder / "manifest.json").write_text(json.dumps(manifest))
    run("tar", "-cf", archive, "-C", folder, *sorted(path.name for path in folder.iterdir()))


with tempfile.TemporaryDirectory() as work:
    fill(Path(work, "root"), Path(work, "conda"), sys.argv[1])
    save(Path(work, "root"), Path(work, "saved"), Path(sys.argv[2], "images.tar"))
