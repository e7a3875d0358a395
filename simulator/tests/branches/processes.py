"""Programs with threads, signals, children and shared memory."""

import ctypes
import faulthandler
import mmap
import os
import signal
import sys
import threading
import time
from pathlib import Path

from guest import attempt, child, libc, rest


def list_processes():
    for name in filter(str.isdigit, os.listdir("/proc")):
        print(Path(f"/proc/{name}/stat").read_text().split()[:6])
    print(Path(f"/proc/self/task/{os.getpid()}/children").read_text())


def threads():
    done = []

    def work(name):
        libc.prctl(15, name)
        # The rounding mode is in the extended registers.
        ctypes.CDLL("libm.so.6").fesetround(0x800)
        total = 0
        while not done:
            total += len(name) / 7
            time.sleep(0.01)
        print(threading.get_native_id(), total, Path("/proc/thread-self/comm").read_text())

    workers = [threading.Thread(target=work, args=[name]) for name in [b"a", b"bb", b"ccc"]]
    for worker in workers:
        worker.start()
    rest()
    done.append(1)
    for worker in workers:
        worker.join()
    print(child())


def signals():
    waiting = {signal.SIGUSR1, signal.SIGRTMIN, signal.SIGCHLD}
    signal.pthread_sigmask(signal.SIG_BLOCK, waiting)
    signal.signal(signal.SIGALRM, lambda *_: print("alarm"))
    signal.raise_signal(signal.SIGUSR1)
    child(*[lambda: os.kill(os.getppid(), signal.SIGRTMIN)] * 10, code=4)
    timers = [ctypes.c_void_p() for _ in range(3)]
    for timer in timers[:2]:
        libc.timer_create(1, None, ctypes.byref(timer))
    libc.timer_delete(timers[0])
    signal.alarm(2)
    faulthandler.enable()
    rest()
    stack = (ctypes.c_long * 3)()
    print(libc.sigaltstack(None, stack), stack[:])
    while info := signal.sigtimedwait(waiting, 0):
        print(info.si_signo, info.si_code, info.si_pid, info.si_status)
    libc.timer_create(1, None, ctypes.byref(timers[2]))
    print(timers, [libc.timer_delete(timer) for timer in timers])


def children():
    signal.signal(signal.SIGCHLD, lambda *_: print("signal"))
    child(code=137)
    child(0.5, code=2)
    killed = child(9)
    child(lambda: child(2.5, lambda: print(os.getppid()), 1, lambda: print(os.getppid())), 3)
    child(lambda: signal.signal(signal.SIGCHLD, signal.SIG_IGN), lambda: child(3), lambda: print(attempt(os.wait)))
    child(2.5, lambda: os.execv("/bin/false", ["false"]))
    rest()
    child(code=5)
    os.kill(killed, signal.SIGKILL)
    time.sleep(0.1)
    list_processes()
    print(os.waitid(os.P_PID, killed, os.WEXITED | os.WNOWAIT))
    print([attempt(os.wait) for _ in range(8)])
    time.sleep(2)
    list_processes()


def sessions():
    def tell():
        print(os.getsid(0), os.getpgrp(), attempt(os.setpgid, 0, 2), attempt(os.setsid), os.getsid(0))

    gone = child(os.setsid, lambda: child(9), lambda: child(3, tell))
    leader = child(os.setsid, lambda: child(9), 3, tell, 9)
    group = child(os.setpgrp, 9)
    os.waitpid(gone, 0)
    rest()
    child(lambda: os.setpgid(0, group), 9)
    time.sleep(2)
    list_processes()
    for pid in [gone, leader, group]:
        os.killpg(pid, signal.SIGTERM)
    time.sleep(0.1)
    print([attempt(os.waitpid, -group, 0) for _ in range(3)])
    list_processes()


def subreaper():
    libc.prctl(36, 1)
    child(lambda: child(4, lambda: print(os.getppid()), code=3), 3)
    rest()
    child(lambda: child(0.1, code=6))
    print([attempt(os.wait) for _ in range(5)])


def memory():
    shared = mmap.mmap(-1, 64 << 20)
    excluded, wiped = (mmap.mmap(-1, 4096, mmap.MAP_PRIVATE) for _ in range(2))
    excluded.madvise(mmap.MADV_DONTFORK)
    wiped.madvise(18)
    shared[40 << 20] = excluded[0] = wiped[0] = 7
    child(0.5, lambda: shared.write(b"a"), 2, lambda: shared.write(b"b"))
    rest()
    print(shared[:2], shared[40 << 20], shared[-1], excluded[0], wiped[0])
    shared[40 << 20] = shared[-1] = excluded[0] = 9
    child(lambda: print(wiped[0]), lambda: excluded[0])
    print(os.wait(), os.wait(), shared[:2])


def segments():
    libc.shmat.restype = ctypes.POINTER(ctypes.c_int)
    ids = [libc.shmget(key, 8192, 0o1600) for key in [5, 6]]
    maps = [libc.shmat(segment, None, 0) for segment in ids]
    libc.shmctl(ids[1], 0, None)
    maps[0][0] = maps[1][0] = 3
    child(9)
    rest()
    for segment, content in zip(ids, maps, strict=True):
        status = (ctypes.c_long * 14)()
        print(libc.shmctl(segment, 2, status), status[:3], status[11], content[0])
        content[0] += 1
    print(libc.shmget(5, 0, 0), libc.shmctl(ids[0], 0, None), libc.shmget(7, 1, 0o3600) >= 0)


def semaphores():
    print(libc.semget(1, 1, 0o1600))
    threads()


def terminal():
    rest()
    os.openpty()


globals()[sys.argv[1]]()
