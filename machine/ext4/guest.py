"""Prints crash states of real ext4 as `PROGRAM during|after STATE`. `record` runs this in a virtual machine.

Many copies of a program run on a device that logs its writes. A commit of the journal falls at a random step of each,
and so does writeback of files and of single blocks. A crash keeps all that was flushed, and a random part of the later
writes. So each printed state is possible, but some may be missing.
"""

import ctypes
import mmap
import os
import random
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

COPIES = 48
SECTOR = 512
BLOCK = 4096
DISK_BYTES = 12 << 20
FLUSHES_PER_PHASE = 3
SYNCS = ("fsync", "fdatasync", "msync")
# The flags of an entry of dm-log-writes.
FLUSH, FUA, DISCARD, MARK = 1, 2, 4, 8
# The flags of sync_file_range(2), and the modes of fallocate(2).
START_WRITEBACK, COMPLETE_WRITEBACK = 2, 7
ALLOCATIONS = {"allocate": 0, "punch": 3, "zero": 16}

libc = ctypes.CDLL(None, use_errno=True)
Step = list[str]
Write = tuple[int, bytes]


def check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def shell(command: str) -> None:
    subprocess.run(command, shell=True, check=True)


def mount(device: str) -> None:
    check(libc.mount(device.encode(), b"mounted", b"ext4", 0, None))


class Copy:
    """One run of a program, in a directory of its own."""

    def __init__(self, number: int, length: int) -> None:
        self.folder = f"mounted/{number}"
        self.files: dict[str, int] = {}
        os.mkdir(self.folder)
        Path(self.path("f")).write_bytes(b"A" * length)

    def path(self, name: str) -> str:
        return f"{self.folder}/{name}"

    def file(self, name: str) -> int:
        if name not in self.files:
            flags = os.O_RDONLY if os.path.isdir(self.path(name)) else os.O_RDWR | os.O_CREAT
            self.files[name] = os.open(self.path(name), flags)
        return self.files[name]

    def perform(self, step: Step) -> None:
        match step:
            case ["create", name]:
                self.file(name)
            case ["close", name]:
                os.close(self.files.pop(name))
            case ["mkdir", name]:
                os.mkdir(self.path(name))
            case ["remove", name]:
                check(libc.remove(self.path(name).encode()))
            case ["rename", old, new]:
                os.rename(self.path(old), self.path(new))
            case ["link", old, new]:
                os.link(self.path(old), self.path(new))
            case ["symlink", target, name]:
                os.symlink(target, self.path(name))
            case ["write", name, offset, count, letter]:
                os.pwrite(self.file(name), letter.encode() * int(count), int(offset))
            case ["map", name, offset, count, letter]:
                with mmap.mmap(self.file(name), int(count), offset=int(offset)) as memory:
                    memory.write(letter.encode() * int(count))
            case ["msync", name, offset, count]:
                with mmap.mmap(self.file(name), int(count), offset=int(offset)) as memory:
                    memory.flush()
            case ["truncate", name, length]:
                os.ftruncate(self.file(name), int(length))
            case [verb, name, offset, count] if verb in ALLOCATIONS:
                span = ctypes.c_long(int(offset)), ctypes.c_long(int(count))
                check(libc.fallocate(self.file(name), ALLOCATIONS[verb], *span))
            case ["fsync", name]:
                os.fsync(self.file(name))
            case ["fdatasync", name]:
                os.fdatasync(self.file(name))
            case _:
                raise ValueError(f"unknown step: {step}")

    def maybe_write_back(self, flags: int) -> None:
        """Writes files or single blocks, as the kernel does when it lacks memory."""
        for file in self.files.values():
            if random.random() < 0.4:
                offset, count = random.choice([(0, 0), (random.randrange(3) * BLOCK, BLOCK)])
                check(libc.sync_file_range(file, ctypes.c_long(offset), ctypes.c_long(count), flags))

    def run(self, steps: list[Step]) -> None:
        for step in steps:
            self.perform(step)
            self.maybe_write_back(COMPLETE_WRITEBACK)


def commit(copies: list[Copy]) -> None:
    """Commits the journal while writeback is under way."""
    for copy in copies:
        copy.maybe_write_back(START_WRITEBACK)
    with open(f"mounted/other{random.random()}", "wb") as other:
        os.fsync(other)


def run_around_commit(copies: list[Copy], steps: list[Step]) -> None:
    if not steps:
        return
    cuts = [random.randint(0, len(steps)) for _ in copies]
    for copy, cut in zip(copies, cuts, strict=True):
        copy.run(steps[:cut])
    commit(copies)
    for copy, cut in zip(copies, cuts, strict=True):
        copy.run(steps[cut:])


def run_logged(length: int, steps: list[Step]) -> None:
    table = f"0 {DISK_BYTES // SECTOR} log-writes /dev/loop0 /dev/loop1"
    shell(f"dd if=empty of=/dev/loop0 bs=1M conv=fsync status=none && dmsetup create --noudevsync log --table '{table}'")
    mount("/dev/dm-0")
    journal_thread = int(Path("/sys/fs/ext4/dm-0/journal_task").read_text())
    # With this priority, a commit can begin before the end of a writeback, as it does on a slow disk.
    for thread in (os.getpid(), journal_thread):
        os.sched_setscheduler(thread, os.SCHED_FIFO, os.sched_param(1))
    copies = [Copy(number, length) for number in range(COPIES)]
    os.sync()
    shell("dmsetup message log 0 mark during")
    # The copies share the journal, so none may go on before all have made a sync.
    start = 0
    for position, step in enumerate(steps):
        if step[0] in SYNCS:
            run_around_commit(copies, steps[start:position])
            for copy in copies:
                copy.perform(step)
            start = position + 1
    run_around_commit(copies, steps[start:])
    shell("dmsetup message log 0 mark after")
    commit(copies)
    for copy in copies:
        for file in copy.files.values():
            os.close(file)
    check(libc.umount(b"mounted"))
    shell("dmsetup remove --noudevsync log")


def log_entries() -> Iterator[tuple[int, int, bytes]]:
    """Yields the flags, the offset and the bytes of each entry."""
    with open("log", "rb") as log:
        _magic, _version, count = struct.unpack_from("<3Q", log.read(SECTOR))
        for _ in range(count):
            head = log.read(SECTOR)
            sector, sectors, flags, mark_length = struct.unpack_from("<4Q", head)
            if flags & MARK:
                yield flags, 0, head[32 : 32 + mark_length]
            elif not flags & DISCARD:
                yield flags, sector * SECTOR, log.read(sectors * SECTOR)


def describe(folder: str, prefix: str = "") -> Iterator[str]:
    for entry in sorted(os.scandir(folder), key=lambda entry: entry.name):
        name = prefix + entry.name
        if entry.is_symlink():
            yield f"{name}->{os.readlink(entry)}"
        elif entry.is_dir():
            yield f"{name}/"
            yield from describe(entry.path, f"{name}/")
        else:
            with open(entry, "rb", buffering=0) as file:
                data = file.read().replace(b"\0", b"0")
            blocks = (data[start : start + BLOCK] for start in range(0, len(data), BLOCK))
            letters = (bytes(letter for letter in b"0ABC" if letter in block).decode() for block in blocks)
            yield f"{name}:{len(data)}:{'|'.join(letters)}"


def recover(flushed: bytearray, pending: list[Write]) -> set[str]:
    with open("crashed", "r+b", buffering=0) as disk:
        disk.write(flushed)
        for offset, data in pending:
            # Only the data of the programs is torn within a block.
            unit = random.choice([SECTOR, BLOCK]) if data[:1] in b"ABC" else BLOCK
            for start in range(0, len(data), unit):
                if random.random() < 0.5:
                    os.pwrite(disk.fileno(), data[start : start + unit], offset + start)
    mount("/dev/loop2")
    states = {" ".join(describe(f"mounted/{number}")) or "-" for number in range(COPIES)}
    check(libc.umount(b"mounted"))
    return states


def crash_states() -> set[str]:
    flushed = bytearray(Path("empty").read_bytes())
    pending: list[Write] = []
    states: set[str] = set()
    phase = ""
    flushes = 0
    for flags, offset, data in log_entries():
        if flags & MARK:
            phase = data.rstrip(b"\0").decode()
            flushes = 0
            continue
        if flags & FLUSH:
            flushes += 1
            if phase in ("during", "after") and flushes <= FLUSHES_PER_PHASE:
                states |= {f"{phase} {state}" for state in recover(flushed, pending)}
            for start, written in pending:
                flushed[start : start + len(written)] = written
            pending = []
        if flags & FUA:
            flushed[offset : offset + len(data)] = data
        elif data:
            pending.append((offset, data))
    return states


def read_programs() -> dict[str, tuple[int, list[Step]]]:
    programs = {}
    for line in Path(__file__).with_name("programs.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            head, steps = line.split(": ")
            name, length = head.split()
            programs[name] = int(length), [step.split() for step in steps.split(", ")]
    return programs


def main() -> None:
    if os.uname().nodename != "ext4-recorder":
        sys.exit("this overwrites loop devices; start it with `record`")
    os.mkdir("mounted")
    shell(f"truncate -s {DISK_BYTES} empty data crashed && truncate -s 64M log")
    shell(f"mke2fs -q -t ext4 -T default -b {BLOCK} -E lazy_itable_init=0 empty")
    shell("losetup /dev/loop0 data && losetup /dev/loop1 log && losetup /dev/loop2 crashed")
    programs = read_programs()
    for name in sys.argv[1:] or programs:
        run_logged(*programs[name])
        states = crash_states()
        for state in states:
            print(name, state, flush=True)
        print(f"{name}: {len(states)} states", file=sys.stderr)


if __name__ == "__main__":
    main()
