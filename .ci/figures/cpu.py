"""Counts the CPU time of a process and all its descendants.

`wait` gives that time only at the end, and a walk through /proc misses processes that end meanwhile. A performance
counter of the kernel can be read at any moment.
"""

import ctypes
import os
import platform
import struct

PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}
SOFTWARE, TASK_CLOCK, CLOSE_ON_EXEC = 1, 1, 8
# An ordinary user has to exclude the kernel. This clock counts the time in system calls all the same.
DISABLED, INHERIT, EXCLUDE_KERNEL, ENABLE_ON_EXEC = 1, 1 << 1, 1 << 5, 1 << 12


class Counter:
    """Counts the programs that this thread starts from now on, but not the thread itself."""

    def __init__(self) -> None:
        flags = DISABLED | INHERIT | EXCLUDE_KERNEL | ENABLE_ON_EXEC
        attributes = struct.pack("IIQQQQQ16x", SOFTWARE, 64, TASK_CLOCK, 0, 0, 0, flags)
        call = ctypes.CDLL(None, use_errno=True).syscall
        self.file: int = call(PERF_EVENT_OPEN[platform.machine()], attributes, *map(ctypes.c_long, (0, -1, -1, CLOSE_ON_EXEC)))
        if self.file < 0:
            reason = os.strerror(ctypes.get_errno())
            raise OSError(f"cannot count CPU time ({reason}); it needs root, or kernel.perf_event_paranoid of at most 2")

    def seconds(self) -> float:
        return int(struct.unpack("Q", os.read(self.file, 8))[0]) / 1e9

    def close(self) -> None:
        os.close(self.file)
