"""The shared parts of the programs in this folder."""

import ctypes
import errno
import os
import time

libc = ctypes.CDLL(None, use_errno=True)


def rest():
    """Opens the cues, as `guest::open_cues` does, and sleeps while the checkpoints are saved."""
    time.sleep(0.1)
    request = [0, 2]
    epoch = time.monotonic_ns()
    while epoch >= 128:
        request.append(epoch & 127 | 128)
        epoch >>= 7
    request.append(epoch)
    assert libc.prctl(int.from_bytes(b"WSIM", "big"), bytes(request), len(request), 0, 0) >= 0
    time.sleep(2)


def child(*steps, code=0):
    pid = os.fork()
    if pid == 0:
        for step in steps:
            step() if callable(step) else time.sleep(step)
        os._exit(code)
    return pid


def attempt(function, *arguments):
    try:
        return function(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]
