"""Starts as root, becomes other users, and checks what it sees. Real root passes, and so must the emulation of users."""

import ctypes
import os
import random
import signal
import socket
import struct
import sys
import tempfile
import threading
import zlib
from collections.abc import Callable

libc = ctypes.CDLL(None, use_errno=True)
USER, GROUP = 999, 998
PR_SET_KEEPCAPS = 8
IPC_RMID, IPC_STAT = 0, 2
AT_UID, AT_SECURE = 11, 23
# What `random_changes` computes for real root on Linux.
CHECKSUM_OF_LINUX = 1542909825


def in_child(function: Callable[[], object]) -> None:
    pid = os.fork()
    if pid == 0:
        function()
        os._exit(0)
    assert os.waitpid(pid, 0)[1] == 0, function


def leave_root() -> None:
    os.setgroups([7, 5])
    os.setgid(GROUP)
    os.setuid(USER)


def random_changes() -> None:
    def change() -> None:
        for _ in range(12):
            form, count = rng.choice([("", 1), ("fs", 1), ("re", 2), ("res", 3)])
            ids = rng.choices([-1, 0, 0, 1, 2], k=count)
            ctypes.set_errno(0)
            result = getattr(libc, f"set{form}{rng.choice('ug')}id")(*ids)
            state = (result, ctypes.get_errno(), os.getresuid(), os.getresgid(), os.geteuid(), os.getgid())
            # Kernels differ in whether a call that changes nothing resets the IDs for files.
            libc.setfsuid(os.geteuid())
            libc.setfsgid(os.getegid())
            log.write(repr(state).encode())

    with open("log", "wb+", buffering=0) as log:
        for seed in range(60):
            rng = random.Random(seed)
            in_child(change)
        log.seek(0)
        checksum = zlib.crc32(log.read())
    assert checksum == CHECKSUM_OF_LINUX, checksum


def owners() -> None:
    os.mkdir("data", 0o700)
    os.chown("data", USER, GROUP)
    assert libc.chown(b"missing", USER, GROUP) == -1
    leave_root()
    assert os.stat("data")[4:6] == os.fstat(os.open("data", os.O_RDONLY))[4:6] == (USER, GROUP)
    assert [libc.chown(b"data", *ids) for ids in [(0, -1), (-1, 6), (USER, 7)]] == [-1, -1, 0]
    assert libc.setuid(0) == libc.setgroups(0, None) == -1
    segment, status = libc.shmget(0, 1, 0o600), ctypes.create_string_buffer(256)
    libc.shmctl(segment, IPC_STAT, status)
    libc.shmctl(segment, IPC_RMID, None)
    assert struct.unpack_from("4x4I", status) == (USER, GROUP, USER, GROUP)


def kept_capabilities() -> None:
    header, sets = struct.pack("Ii", 0x20080522, 0), (ctypes.c_uint32 * 6)()
    libc.prctl(PR_SET_KEEPCAPS, ctypes.c_long(1))
    os.setuid(USER)
    libc.capget(header, sets)
    assert sets[0] == 0 and sets[1] != 0 and libc.setgid(GROUP) == -1
    sets[0] = sets[1]
    assert libc.capset(header, sets) == libc.setgid(GROUP) == 0


def program_of_second_thread() -> None:
    check = f"""
import ctypes, os
libc = ctypes.CDLL(None)
seen = os.getuid(), os.getgroups(), libc.getauxval({AT_UID}), libc.getauxval({AT_SECURE}), libc.setuid(0)
assert seen == ({USER}, [5, 7], {USER}, 0, -1), seen"""

    def execute() -> None:
        leave_root()
        os.execv(sys.executable, [sys.executable, "-Sc", check])

    thread = threading.Thread(target=execute)
    thread.start()
    thread.join()
    os._exit(1)


def peer() -> None:
    listener, client = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
    listener.bind("socket")
    listener.listen()
    os.chmod("socket", 0o777)
    pid = os.fork()
    if pid == 0:
        leave_root()
        client.connect("socket")
        client.recv(1)
        os._exit(0)
    os.setuid(1)
    with listener.accept()[0] as connection:
        assert connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12) == struct.pack("3I", pid, USER, GROUP)
    os.waitpid(pid, 0)


def signals() -> None:
    leave_root()
    # The handlers of Python lack SA_RESTART.
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
    for _ in range(2000):
        assert libc.getuid() == USER and os.path.exists(".")


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    os.chmod(".", 0o755)
    for case in [random_changes, owners, kept_capabilities, program_of_second_thread, peer, signals]:
        in_child(case)
print("passed")
