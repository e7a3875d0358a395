"""Programs with open files, pipes, sockets and locks."""

import fcntl
import mmap
import os
import select
import socket
import sys
import time

from guest import attempt, child, rest


def numbers():
    file = os.open(__file__, os.O_RDONLY)
    copies = [os.dup(file) for _ in range(300)]
    os.dup2(file, 2000)
    os.close(copies[5])
    os.read(file, 5)
    own = os.open("/proc/self/comm", os.O_RDONLY)
    os.chdir("/usr")
    child(3, lambda: os.read(file, 5))
    rest()
    os.wait()
    print(os.read(2000, 5), os.read(copies[-1], 5), os.read(own, 99), os.dup(0), os.getcwd())
    print([attempt(os.get_inheritable, int(name)) for name in os.listdir("/proc/self/fd")])


def pipes():
    full, ended, broken = (os.pipe() for _ in range(3))
    os.mkfifo("/tmp/pipe")
    named = os.open("/tmp/pipe", os.O_RDONLY | os.O_NONBLOCK)
    os.write(full[1], bytes(65536))
    os.write(ended[1], b"last")
    os.close(ended[1])
    os.close(broken[0])
    child(lambda: os.write(full[1], b"more"))
    os.close(full[1])
    print(os.fstat(full[0]).st_ino)
    rest()
    print(os.fstat(full[0]).st_ino, select.select([named], [], [], 0), attempt(os.write, broken[1], b"x"))
    print([len(os.read(pipe[0], 99999)) for pipe in [full, ended] * 3])


def unix_sockets():
    ends = []
    listeners = {name: socket.create_server(name, family=socket.AF_UNIX) for name in ["/tmp/socket", "\0abstract"]}
    for name, listener in listeners.items():
        client = socket.socket(socket.AF_UNIX)
        client.connect(name)
        ends += [client, listener.accept()[0]]
    ends += [*socket.socketpair(), *socket.socketpair()]
    for end in ends[1:-2] + ends[-1:]:
        end.send(b"from %d" % end.fileno())
    ends[4].shutdown(socket.SHUT_WR)
    ends.pop().close()
    receiver, sender = (socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) for _ in range(2))
    receiver.bind("/tmp/datagrams")
    sender.connect("/tmp/datagrams")
    rest()
    for end in ends:
        print(end.getsockname(), end.getpeername(), end.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
        print([attempt(end.recv, 99, socket.MSG_DONTWAIT) for _ in range(2)], attempt(end.send, b"new"))
    print(sender.send(b"datagram"), receiver.recv(99), os.stat("/tmp/socket"))
    for name, listener in listeners.items():
        print(attempt(socket.socket(socket.AF_UNIX).connect, name), listener.close())
        print(attempt(socket.socket(socket.AF_UNIX).connect, name))
    os.unlink("/tmp/socket")


def network():
    listener = socket.create_server(("127.0.0.1", 4000))
    client = socket.create_connection(("127.0.0.1", 4000))
    client.send(b"early")
    rest()
    print(listener.accept()[0].recv(9), os.get_blocking(client.fileno()))
    print(client.getsockopt(socket.SOL_TCP, socket.TCP_NODELAY))
    client.setsockopt(socket.SOL_TCP, socket.TCP_NODELAY, 1)
    client.setblocking(False)


def epoll():
    instance = select.epoll()
    modes = [select.EPOLLET, select.EPOLLONESHOT, 0] * 2
    ends = [os.pipe() for _ in modes]
    for (reader, _), mode in zip(ends, modes, strict=True):
        instance.register(reader, select.EPOLLIN | mode)
    for position in [2, 0, 1]:
        os.write(ends[position][1], b"seen")
    instance.poll(0)
    for position in [4, 5, 3]:
        os.write(ends[position][1], b"new")
    rest()
    print(instance.poll(0), instance.poll(0))
    os.write(ends[0][1], b"later")
    instance.unregister(ends[2][0])
    print(instance.poll(0))


def locks():
    def hold():
        file = os.open("/tmp/locked", os.O_RDWR | os.O_CREAT)
        os.ftruncate(file, 9)
        with mmap.mmap(file, 9) as content:
            fcntl.flock(file, fcntl.LOCK_EX)
            fcntl.lockf(file, fcntl.LOCK_EX, 2, 3)
            time.sleep(3)
            content[0] += 1

    child(hold)
    rest()
    file = os.open("/tmp/locked", os.O_RDWR)
    mode = fcntl.LOCK_EX | fcntl.LOCK_NB
    for _ in range(2):
        print(attempt(fcntl.flock, file, mode), [attempt(fcntl.lockf, file, mode, 1, start) for start in range(6)])
        print(os.pread(file, 1, 0), attempt(os.wait))


globals()[sys.argv[1]]()
