"""Makes system calls, and prints their results. The real kernel and the simulator have to print the same.

Each function tries one family of calls. No result depends on the speed of the machine.
"""

import ctypes
import errno
import fcntl
import mmap
import os
import resource
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import termios
import threading
import time

libc = ctypes.CDLL(None, use_errno=True)
libc.syscall.restype = libc.time.restype = ctypes.c_long
LONG = 60
CLONE_NEWUSER = 0x10000000
MILLISECOND = struct.pack("qq", 0, 1_000_000)
# The numbers of calls on x86-64 and on aarch64. Where one is missing, the C library has a function of that name.
NUMBERS = {
    "connect": (42, 203),
    "futex": (202, 98),
    "getdents64": (217, 61),
    "getxattr": (191, 8),
    "io_cancel": (210, 3),
    "io_destroy": (207, 1),
    "io_getevents": (208, 4),
    "io_pgetevents": (333, 292),
    "io_setup": (206, 0),
    "io_submit": (209, 2),
    "listxattr": (194, 11),
    "msgctl": (71, 187),
    "msgget": (68, 186),
    "msgrcv": (70, 188),
    "msgsnd": (69, 189),
    "nanosleep": (35, 101),
    "pause": (34, None),
    "poll": (7, None),
    "ppoll": (271, 73),
    "prctl": (157, 167),
    "read": (0, 63),
    "rt_sigsuspend": (130, 133),
    "semctl": (66, 191),
    "semget": (64, 190),
    "semop": (65, 193),
    "semtimedop": (220, 192),
    "signalfd4": (289, 74),
    "tee": (276, 77),
    "time": (201, None),
    "timer_create": (222, 107),
    "timer_delete": (226, 111),
    "timer_gettime": (224, 108),
    "timer_settime": (223, 110),
    "timerfd_create": (283, 85),
    "timerfd_gettime": (287, 87),
    "timerfd_settime": (286, 86),
    "unshare": (272, 97),
    "vmsplice": (278, 75),
}
PROCESSOR = ["x86_64", "aarch64"].index(os.uname().machine)


def show(function, *arguments):
    try:
        result = function(*arguments)
    except OSError as error:
        result = errno.errorcode[error.errno]
    print(sys._getframe(1).f_lineno, result)


def call(name, *arguments):
    number = NUMBERS[name][PROCESSOR]
    values = [ctypes.c_long(it) if isinstance(it, int) else it for it in arguments]
    result = getattr(libc, name)(*values) if number is None else libc.syscall(number, *values)
    if result < 0:
        raise OSError(ctypes.get_errno(), "")
    return result


def soon(function, *arguments):
    thread = threading.Timer(0.02, function, arguments)
    thread.start()
    return thread


def child(function):
    pid = os.fork()
    if pid == 0:
        function()
        os._exit(7)
    return pid


def events(file, awaited=None):
    poll = select.poll()
    if awaited:
        poll.register(file, awaited)
        poll.poll(LONG * 1000)
    poll.register(file, select.POLLIN | select.POLLOUT | select.POLLRDHUP)
    return [hex(bits) for _, bits in poll.poll(0)]


def connected():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return socket.create_connection(listener.getsockname()), listener.accept()[0]


def listeners():
    one, two = socket.socket(), socket.socket()
    for function in [one.getsockname, one.getpeername, one.accept, lambda: one.recv(1), lambda: one.send(b"a")]:
        show(function)
    show(events, one)
    show(one.shutdown, socket.SHUT_RD)
    show(one.bind, ("192.0.2.77", 0))
    one.bind(("127.0.0.1", 0))
    show(one.bind, ("127.0.0.1", 0))
    show(two.bind, one.getsockname())
    show(two.connect, one.getsockname())
    two.setblocking(False)
    show(two.connect, one.getsockname())
    show(events, two, select.POLLOUT)
    show(two.getsockopt, socket.SOL_SOCKET, socket.SO_ERROR)
    show(two.getsockopt, socket.SOL_SOCKET, socket.SO_ERROR)
    one.setsockopt(socket.SOL_TCP, socket.TCP_NODELAY, 1)
    one.listen()
    one.setblocking(False)
    show(one.accept)
    show(one.getsockopt, socket.SOL_SOCKET, socket.SO_ACCEPTCONN)
    client = socket.create_connection(one.getsockname())
    show(client.connect, one.getsockname())
    show(events, one, select.POLLIN)
    server, address = one.accept()
    print(address == client.getsockname() == server.getpeername(), os.get_blocking(server.fileno()))
    show(server.getsockopt, socket.SOL_TCP, socket.TCP_NODELAY)
    show(server.getsockopt, socket.SOL_TCP, socket.TCP_INFO, 1)
    waiting = socket.create_connection(one.getsockname())
    events(one, select.POLLIN)
    one.close()
    show(waiting.recv, 1)


def streams():
    for pair in [connected, socket.socketpair]:
        one, two = pair()
        show(one.recv, 1, socket.MSG_DONTWAIT)
        show(os.read, one.fileno(), 0)
        show(os.pread, one.fileno(), 1, 0)
        show(os.writev, one.fileno(), [b"ab", b"", b"cde"])
        show(two.recv, 2, socket.MSG_PEEK)
        show(fcntl.ioctl, two, termios.FIONREAD, bytes(4))
        show(os.readv, two.fileno(), [bytearray(1), bytearray(1)])
        show(two.recvmsg, 9, 64)
        large = os.urandom(20 << 20)
        sender = soon(one.sendmsg, [large[:999], large[999:]])
        print(two.recv(len(large), socket.MSG_WAITALL) == large)
        sender.join()
        with open(__file__, "rb") as file:
            show(os.sendfile, one.fileno(), file.fileno(), 3, 5)
        show(two.recv, 9)
        one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("qq", 0, 9000))
        show(one.recv, 1)
        one.shutdown(socket.SHUT_WR)
        show(two.recv, 1)
        show(events, two)
        show(one.send, b"a")
        two.setblocking(False)
        show(lambda two=two, large=large: [two.send(large) for _ in range(99)])
        events(one, select.POLLIN)
        one.close()
        events(two, select.POLLHUP)
        show(two.send, b"a")


def resets():
    one, two = connected()
    copy = one.dup()
    one.close()
    show(events, two)
    copy.close()
    show(two.recv, 1)
    show(two.send, b"a")
    show(events, two, select.POLLHUP)
    show(two.send, b"a")
    show(two.getpeername)
    one, two = connected()
    one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    one.close()
    show(two.recv, 1)
    show(two.recv, 1)
    (one, two), (left, right) = connected(), socket.socketpair()
    socket.send_fds(left, [b"a"], [one.fileno()])
    one.close()
    passed = socket.recv_fds(right, 1, 1)[1][0]
    os.write(passed, b"passed")
    os.closerange(passed, passed + 1)
    show(two.recv, 9, socket.MSG_WAITALL)


def datagrams():
    one, two = (socket.socket(type=socket.SOCK_DGRAM) for _ in range(2))
    two.bind(("127.0.0.1", 0))
    show(one.send, b"a")
    show(one.listen)
    for data in [bytes(70000), b"abcd", b"", b"efg"]:
        show(one.sendto, data, two.getsockname())
    print(two.recvmsg(2)[:3], two.recv(9), two.recvfrom(9)[1][1] == one.getsockname()[1])
    one.connect(two.getsockname())
    data = ctypes.create_string_buffer(b"many")
    part = (ctypes.c_long * 2)(ctypes.addressof(data), 4)
    message = (ctypes.c_long * 8)(0, 0, ctypes.addressof(part), 1)
    print(libc.sendmmsg(one.fileno(), message, 1, 0), libc.recvmmsg(two.fileno(), message, 1, 0, None), message[7])
    two.close()
    show(one.send, b"a")
    show(one.recv, 1)
    print(one.getsockname()[0], call("connect", one.fileno(), bytes(16), 16), one.getsockname()[0])


def readiness():
    for flag in [0, select.EPOLLET, select.EPOLLONESHOT]:
        for one, two in [connected(), socket.socketpair()]:
            inner, outer = select.epoll(), select.epoll()
            outer.register(inner, select.EPOLLIN)
            show(inner.register, outer)
            show(inner.modify, two, 0)
            for _ in range(2):
                show(inner.register, two, select.EPOLLIN | flag)
            show(inner.poll, 0.002)
            sender = soon(one.send, b"a")
            print([len(it.poll(wait)) for it, wait in [(outer, LONG), (inner, 0), (inner, 0), (outer, 0)]])
            sender.join()
            inner.modify(two, select.EPOLLOUT)
            print([bits for _, bits in inner.poll(0)], [len(it) for it in select.select([one, two], [two], [two])])
            two.close()
            show(inner.poll, 0)
    with open(__file__) as file:
        show(select.epoll().register, file)
        show(events, file)
    os.close(closed := os.dup(0))
    show(events, closed)
    show(select.select, [closed], [], [])
    show(call, "ppoll", 0, 0, ctypes.create_string_buffer(MILLISECOND), 0, 8)
    for flag in [0, os.EFD_SEMAPHORE]:
        counter = os.eventfd(2, os.EFD_NONBLOCK | flag)
        show(os.read, counter, 4)
        show(os.eventfd_write, counter, 2**64 - 2)
        for _ in range(3):
            show(events, counter)
            show(os.eventfd_read, counter)


def futexes():
    memory = mmap.mmap(-1, 4096)
    word, other = (ctypes.byref(ctypes.c_int.from_buffer(memory, at)) for at in [0, 4])
    show(call, "futex", word, 0, 1, 0)
    show(call, "futex", word, 0, 0, MILLISECOND)
    show(call, "futex", word, 9, 0, MILLISECOND, 0, 1)
    show(call, "futex", word, 9, 0, 0, 0, 0)
    show(call, "futex", word, 1, 1)
    pid = child(lambda: call("futex", word, 9, 0, 0, 0, 2))
    while call("futex", word, 4, 0, 1, other, 0) == 0:
        os.sched_yield()
    for place, bits in [(word, 2), (other, 1), (other, 2)]:
        show(call, "futex", place, 10, 1, 0, 0, bits)
    print(os.waitpid(pid, 0)[1])


def timers():
    start = time.monotonic(), time.time()
    time.sleep(0.03)
    print(time.monotonic() - start[0] >= 0.03, time.time() - start[1] >= 0.029, abs(call("time", 0) - start[1]) < LONG)
    show(call, "nanosleep", struct.pack("qq", 0, 10**9), 0)
    show(time.clock_gettime, 77)
    print(signal.alarm(9000), signal.alarm(0) // 1001, signal.getitimer(signal.ITIMER_REAL))
    timer, times = call("timerfd_create", time.CLOCK_MONOTONIC, 0), (ctypes.c_long * 4)()
    show(events, timer)
    call("timerfd_settime", timer, 0, MILLISECOND * 2, 0)
    time.sleep(0.01)
    print(os.eventfd_read(timer) >= 10, os.eventfd_read(timer) >= 1, call("timerfd_gettime", timer, times), times[:2])
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    call("timer_create", time.CLOCK_REALTIME, 0, times)
    call("timer_settime", times[0], 0, bytes(16) + MILLISECOND, 0)
    print(signal.sigwaitinfo([signal.SIGALRM]).si_code, call("timer_delete", times[0]))
    show(call, "timer_gettime", times[0], times)


def signals():
    signal.signal(signal.SIGALRM, lambda *_: None)
    reader, writer = os.pipe()
    buffer, long = ctypes.create_string_buffer(8), struct.pack("qq", LONG, 0)
    signal.setitimer(signal.ITIMER_REAL, 0.005, 0.005)
    show(call, "read", reader, buffer, 1)
    signal.siginterrupt(signal.SIGALRM, False)
    for arguments in [("pause",), ("nanosleep", long, 0), ("poll", 0, 0, -1)]:
        show(call, *arguments)
    soon(os.write, writer, b"a")
    show(call, "read", reader, buffer, 1)
    signal.signal(signal.SIGALRM, signal.SIG_IGN)
    show(call, "poll", 0, 0, 30)
    signal.setitimer(signal.ITIMER_REAL, 0)
    signal.signal(signal.SIGUSR1, lambda *_: print("handled"))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    for arguments in [("rt_sigsuspend", bytes(8), 8), ("ppoll", 0, 0, 0, bytes(8), 8)]:
        soon(signal.pthread_kill, threading.get_ident(), signal.SIGUSR1)
        show(call, *arguments)
    show(signal.pthread_sigmask, signal.SIG_BLOCK, [])
    show(signal.sigtimedwait, [signal.SIGUSR1], 0.002)
    file = call("signalfd4", -1, struct.pack("q", 1 << signal.SIGUSR1 - 1), 8, 0)
    soon(signal.pthread_kill, threading.get_ident(), signal.SIGUSR1)
    print(events(file, select.POLLIN), os.read(file, 128)[0], events(file))


def processes():
    show(os.wait)
    for number in [signal.SIGKILL, signal.SIGTERM]:
        pid = child(lambda: soon(time.sleep, LONG).join())
        show(os.waitpid, pid, os.WNOHANG)
        for sent in [signal.SIGSTOP, number, signal.SIGCONT]:
            os.kill(pid, sent)
        print(os.waitid(os.P_PID, pid, os.WEXITED)[2:])
        show(os.kill, pid, 0)
    print(os.waitpid(child(lambda: soon(os.execv, "/bin/false", ["false"]).join()), 0)[1])
    print(os.waitpid(child(lambda: soon(ctypes.string_at, 1).join()), 0)[1] & 127)
    print(subprocess.check_output("yes | head -c 300000 | wc -c; timeout 0.01 sleep 60; echo $?", shell=True))
    one, two = connected()
    os.waitpid(child(lambda: (child(lambda: (call("prctl", 1, 9), one.send(b"a"), signal.pause())), two.recv(1))), 0)
    one.close()
    show(two.recv, 1)
    print(len(os.sched_getaffinity(0)) > 0, os.sysconf("SC_PHYS_PAGES") > 0, os.times().elapsed > 0, len(os.urandom(5)))
    show(lambda: resource.getrusage(resource.RUSAGE_SELF).ru_maxrss > 0)


def locks():
    for lock in [fcntl.flock, fcntl.lockf]:
        with open("lock", "w") as file:
            lock(file, fcntl.LOCK_EX)
            other = os.open("lock", os.O_WRONLY)
            os.waitpid(child(lambda lock=lock, other=other: show(lock, other, fcntl.LOCK_EX | fcntl.LOCK_NB)), 0)
            pid = child(lambda lock=lock, other=other: show(lock, other, fcntl.LOCK_EX))
            time.sleep(0.02)
            print("unlocking")
            lock(file, fcntl.LOCK_UN)
            os.waitpid(pid, 0)
    semaphores, queue = call("semget", 0, 1, 0o600), call("msgget", 0, 0o600)
    down, up = (struct.pack("hhh", 0, change, 0) for change in [-1, 1])
    show(call, "semtimedop", semaphores, down, 1, MILLISECOND)
    soon(call, "semop", semaphores, up, 1)
    show(call, "semop", semaphores, down, 1)
    soon(call, "msgsnd", queue, struct.pack("q3s", 1, b"abc"), 3, 0)
    show(call, "msgrcv", queue, ctypes.create_string_buffer(16), 8, 0, 0)
    print(call("semctl", semaphores, 0, 0), call("msgctl", queue, 0, 0))


def require(function, *arguments):
    """Ends with the code that says that this machine lacks a call."""
    try:
        function(*arguments)
    except OSError as error:
        if error.errno not in [errno.ENOSYS, errno.EOPNOTSUPP, errno.EPERM]:
            raise
        print(f"{sys._getframe(1).f_code.co_name}: {error}", file=sys.stderr)
        sys.exit(77)


def requests():
    setup, destroy, submit, cancel = "io_setup", "io_destroy", "io_submit", "io_cancel"
    get_events, get_events_with_mask = "io_getevents", "io_pgetevents"
    read, write, sync, sync_data, read_vectors, write_vectors = 0, 1, 2, 3, 7, 8
    context, results, kept = ctypes.c_long(), (ctypes.c_long * 64)(), []

    def request(command, file, buffer=None, length=0, offset=0, flags=0, counter=None):
        address = ctypes.addressof(buffer) if buffer else 0
        fields = [len(kept), 0, flags, command, 0, file, address, length, offset, 0, counter is not None, counter or 0]
        kept.append(ctypes.create_string_buffer(struct.pack("QIIHhIQQqQII", *fields)))
        return ctypes.addressof(kept[-1])

    def start(*addresses):
        return call(submit, context, len(addresses), (ctypes.c_long * len(addresses))(*addresses))

    def collect(least, timeout=0):
        found = [results[4 * at : 4 * at + 4] for at in range(call(get_events, context, least, 16, results, timeout))]
        return sorted((data, address == ctypes.addressof(kept[data]), *rest) for data, address, *rest in found)

    require(call, setup, 8, ctypes.byref(context))
    show(call, setup, 8, ctypes.byref(context))
    show(call, setup, 0, ctypes.byref(ctypes.c_long()))
    file, counter = os.open("a", os.O_RDWR | os.O_CREAT), os.eventfd(0)
    text, room = ctypes.create_string_buffer(b"abcdef"), ctypes.create_string_buffer(16)
    show(start, request(write, file, text, 6, 2), request(sync, file), request(sync_data, file, counter=counter))
    print(os.eventfd_read(counter), collect(3), os.lseek(file, 0, os.SEEK_CUR))
    parts = (ctypes.c_long * 4)(ctypes.addressof(text), 1, ctypes.addressof(text) + 4, 2)
    for flags in [os.RWF_DSYNC, os.RWF_SYNC, os.RWF_APPEND]:
        print(start(request(write_vectors, file, parts, 2, flags=flags)), collect(1))
    print(start(request(read, file, room, 16, 1), request(read, file, room, 16, 99)), collect(2), room.raw)
    print(start(request(read_vectors, file, parts, 2, 3)), collect(1), text.value)
    for wrong in [
        request(99, file),
        request(read, 999, room, 1),
        request(write, os.open("a", os.O_RDONLY), text, 1),
        request(read, os.open("a", os.O_WRONLY), room, 1),
        request(write, file, text, 1, -1),
        request(write, file, text, 1, flags=1 << 20),
        request(write, file, text, 1, counter=file),
        request(sync, file, offset=1),
        request(sync, os.pipe()[0]),
        8,
    ]:
        show(start, wrong)
        print(start(request(write, file, text, 1), wrong), collect(1))
    show(call, submit, context, -1, 0)
    show(call, submit, 0, 0, 0)
    show(call, cancel, context, request(sync, file), results)
    show(call, get_events, context, 2, 1, results, 0)
    print(collect(0), collect(1, MILLISECOND), start(request(read, file, room, 1)), collect(2, MILLISECOND))
    soon(start, request(sync, file))
    print(collect(1))
    os.waitpid(child(lambda: show(collect, 0)), 0)
    signal.signal(signal.SIGUSR1, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    soon(signal.pthread_kill, threading.get_ident(), signal.SIGUSR1)
    no_signals = ctypes.c_long()
    mask = (ctypes.c_long * 2)(ctypes.addressof(no_signals), 8)
    show(call, get_events_with_mask, context, 1, 1, results, 0, mask)
    closer = soon(call, destroy, context)
    show(collect, 1)
    closer.join()
    show(call, destroy, context)


def attributes():
    file = os.open("a", os.O_RDONLY | os.O_CREAT)
    os.mkdir("d")
    os.symlink("a", "s")
    os.link("a", "b")
    require(os.setxattr, "a", "user.first", b"")

    def names(target, **options):
        return sorted(name for name in os.listxattr(target, **options) if name.startswith("user."))

    for target in ["s", "d", file, "missing", os.open("a", os.O_PATH), os.pipe()[0]]:
        show(os.getxattr, target, "user.x")
        for value, flags in [(b"1", os.XATTR_REPLACE), (b"2", os.XATTR_CREATE), (b"3", os.XATTR_CREATE), (b"45", 0)]:
            show(os.setxattr, target, "user.x", value, flags)
            show(os.getxattr, target, "user.x")
        show(names, target)
        show(os.removexattr, target, "user.x")
        show(os.removexattr, target, "user.x")
    show(lambda: os.setxattr("s", "user.x", b"", follow_symlinks=False))
    show(lambda: os.getxattr("s", "user.first", follow_symlinks=False))
    show(lambda: names("s", follow_symlinks=False))
    for arguments in [("", b""), ("user.", b""), ("user." + "x" * 251, b""), ("user.x", bytes(65537)), ("user.x", b"", 4)]:
        show(os.setxattr, "a", *arguments)
    os.setxattr("b", "user.long", b"abc")
    for room in [0, 2, 3]:
        show(call, "getxattr", b"a", b"user.long", ctypes.create_string_buffer(3), room)
    show(call, "listxattr", b"a", ctypes.create_string_buffer(3), 3)
    os.rename("a", "c")
    print(names("c"), os.unlink("b"), os.unlink("c"), names(file), names(os.open("c", os.O_CREAT)))
    # The simulator frees the attributes of deleted files from time to time, but not those of open ones.
    for _ in range(4100):
        os.mkdir("e")
        os.rmdir("e")
    show(os.getxattr, file, "user.long")


def pipes():
    (source, feed), (drain, target) = os.pipe(), os.pipe()
    text = ctypes.create_string_buffer(b"abcdef")
    parts = (ctypes.c_long * 4)(ctypes.addressof(text), 2, ctypes.addressof(text) + 3, 3)
    tee, vmsplice, file = "tee", "vmsplice", os.open("a", os.O_RDWR | os.O_CREAT)
    show(call, tee, source, target, 9, os.SPLICE_F_NONBLOCK)
    show(call, vmsplice, source, parts, 2, os.SPLICE_F_NONBLOCK)
    for arguments in [(tee, source, feed, 1, 0), (tee, file, target, 1, 0), (vmsplice, file, parts, 2, 0)]:
        show(call, *arguments)
    show(call, vmsplice, feed, parts, 0, 0)
    soon(call, vmsplice, feed, parts, 2, 0)
    print(call(tee, source, target, 4, 0), os.read(drain, 9), os.read(source, 9))
    soon(os.write, feed, b"xyz")
    print(call(vmsplice, source, parts, 2, 0), text.value)
    os.write(feed, b"kept")
    code = (ctypes.c_long * 2)(ctypes.cast(libc.syscall, ctypes.c_void_p).value, 4)
    show(call, vmsplice, source, code, 1, 0)
    print(os.read(source, 9))
    os.write(feed, b"a")
    size = fcntl.fcntl(target, fcntl.F_GETPIPE_SZ)
    for arguments in [(tee, source, target, 1), (vmsplice, target, parts, 2)]:
        os.write(target, bytes(size))
        show(call, *arguments, os.SPLICE_F_NONBLOCK)
        reader = soon(os.read, drain, size)
        print(call(*arguments, 0), reader.join(), os.read(drain, 9))
    os.close(drain)
    show(call, tee, source, target, 1, 0)
    show(call, vmsplice, target, parts, 2, 0)
    os.close(feed)
    print(os.read(source, 9), call(tee, source, os.pipe()[1], 1, 0), call(vmsplice, source, parts, 2, 0))


def deadlocks():
    file, (one, two) = os.open("lock", os.O_WRONLY | os.O_CREAT), socket.socketpair()

    def cross(own, end):
        fcntl.lockf(file, fcntl.LOCK_EX, 1, own)
        end.send(b"a")
        end.recv(1)
        show(fcntl.lockf, file, fcntl.LOCK_EX, 1, 1 - own)

    print([os.waitpid(pid, 0)[1] for pid in [child(lambda: cross(0, one)), child(lambda: cross(1, two))]])


def copies():
    source, target = (os.open(name, os.O_RDWR | os.O_CREAT) for name in "ab")
    print(os.pwritev(source, [b"abc"], -1, os.RWF_DSYNC), os.pwritev(source, [b"def"], 0, os.RWF_APPEND))
    print(os.copy_file_range(source, target, 2), os.copy_file_range(source, target, 9, 1, 4), os.read(source, 9))
    reader, writer = os.pipe()
    show(os.splice, source, target, 1)
    show(os.splice, reader, target, 1, None, None, os.SPLICE_F_NONBLOCK)
    for one, two in [connected(), socket.socketpair()]:
        soon(one.send, b"xyz")
        print(os.splice(two.fileno(), writer, 9), os.splice(reader, target, 1), os.splice(reader, two.fileno(), 9))
        show(one.recv, 9)
    show(os.pread, target, 99, 0)
    one, two = connected()
    one.send(b"a")
    soon(one.send, b"b")
    show(two.recv, 2, socket.MSG_PEEK | socket.MSG_WAITALL)
    os.utime("b", (5, 6))
    print(subprocess.check_output(["stat", "-c", "%s %f %u %g %h %X %Y", "b"]))


def listings():
    names = {f"file-{number}" * (1 + number % 9) for number in range(3000)}
    for name in names:
        os.mknod(name)
    os.mkdir("folder")
    os.symlink("folder", "link")
    kinds = sorted((it.name, it.is_dir(follow_symlinks=False), it.is_symlink()) for it in os.scandir() if not it.is_file())
    print(kinds, all(it.inode() == os.lstat(it).st_ino for it in os.scandir()))
    print(sorted(names) == sorted(set(os.listdir()) - {"folder", "link"}), len(os.listdir()))
    buffer = ctypes.create_string_buffer(4096)
    for path, size in [("folder", 8), ("folder", 4096), ("file-0", 4096)]:
        show(call, "getdents64", os.open(path, os.O_RDONLY), buffer, size)
    # Each entry is listed once, although the earlier ones are gone by then.
    print(len([os.unlink(it) for it in os.scandir() if it.is_file()]), sorted(os.listdir()))


def files():
    file = os.open("a", os.O_RDWR | os.O_CREAT | os.O_DSYNC)
    print(os.write(file, b"abc"), os.pwritev(file, [b"x", b"y"], 5), os.lseek(file, 0, os.SEEK_CUR))
    os.posix_fallocate(file, 0, 12)
    with mmap.mmap(file, 0) as memory:
        memory[1:2] = b"m"
        memory.flush()
    os.truncate("a", 9)
    os.pwrite(os.open("a", os.O_WRONLY | os.O_APPEND), b"z", 0)
    print(os.pread(file, 99, 0), os.get_blocking(file), abs(os.stat("a").st_mtime - time.time()) < LONG)
    os.utime("a", (5, 6))
    print(os.fstat(file)[7:9], os.path.samestat(os.fstat(file), os.stat("a")), os.statvfs(".").f_bavail > 0)
    show(os.write, os.open("a", os.O_RDONLY), b"a")
    show(os.open, "a", os.O_CREAT | os.O_EXCL | os.O_TRUNC)
    show(os.fsync, os.pipe()[0])
    show(os.fstat, 999)
    # A new user namespace knows no owner of a file.
    os.waitpid(child(lambda: (show(call, "unshare", CLONE_NEWUSER), print(os.fstat(file).st_uid))), 0)
    for _ in range(2):
        show(os.mkdir, "d/")
        show(os.link, "a", "d/b")
        show(os.symlink, "d", "s")
        show(os.rename, "s/b", "s/c")
        show(os.rmdir, "d")
        show(os.unlink, "a")
    os.mkfifo("pipe")
    for early, late in [(os.O_RDONLY, os.O_WRONLY), (os.O_WRONLY, os.O_RDONLY)]:
        ends = []
        opener = soon(lambda late=late, ends=ends: (print("the other end"), ends.append(os.open("pipe", late))))
        ends.append(os.open("pipe", early))
        print("opened")
        opener.join()
        print([os.close(end) for end in ends])


def io_signals() -> None:
    def arrives(seconds: float = LONG) -> bool:
        return signal.sigtimedwait([signal.SIGIO], seconds) is not None

    signal.signal(signal.SIGIO, lambda *_: print("handled"))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
    if os.getpgrp() != os.getpid():
        os.setpgid(0, 0)
    pairs = [[end.detach() for end in pair] for pair in [socket.socketpair(), connected()]]
    for reader, writer in [*pairs, os.pipe()]:
        fcntl.ioctl(reader, termios.FIOASYNC, struct.pack("i", 1))
        for owner in [-os.getpid(), os.getpid()]:
            fcntl.fcntl(reader, fcntl.F_SETOWN, owner)
            print(libc.fcntl(reader, fcntl.F_GETOWN) == owner, fcntl.fcntl(reader, fcntl.F_GETFL) & os.O_ASYNC)
            began = time.monotonic()
            soon(os.write, writer, b"a")
            print(arrives(), time.monotonic() - began < LONG, os.read(reader, 9), arrives(0))
        fcntl.fcntl(reader, fcntl.F_SETFL, 0)
        print(os.write(writer, b"b"), arrives(0.02), os.read(reader, 9))
        fcntl.fcntl(reader, fcntl.F_SETFL, os.O_ASYNC)
        # The end of a stream runs the handler, as in the master process of nginx.
        closer = soon(os.close, writer)
        show(call, "rt_sigsuspend", bytes(8), 8)
        closer.join()
        os.close(reader)
        arrives(0)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        fcntl.fcntl(listener, fcntl.F_SETOWN, os.getpid())
        fcntl.fcntl(listener, fcntl.F_SETFL, os.O_ASYNC)
        with socket.create_connection(listener.getsockname()):
            print(arrives(), fcntl.fcntl(listener.accept()[0], fcntl.F_GETFL) & os.O_ASYNC)


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    globals()[sys.argv[1]]()
