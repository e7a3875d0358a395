"""Asks about the machine, and prints the answers. Each function runs in a network namespace of its own.

The real kernel and the simulator have to print the same for `interfaces`, `sockets`, `statistics` and `limits`.
"""

import errno
import fcntl
import os
import re
import resource
import socket
import struct
import subprocess
import sys


def attempt(function, *arguments):
    try:
        return function(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]
    except ValueError as error:
        return str(error)


def run(command):
    ended = subprocess.run(command, check=False, shell=True, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return ended.stdout


def table(path):
    with open(path) as file:
        return [line.split() for line in file]


def ask_interface(name, request, value=b""):
    with socket.socket(type=socket.SOCK_DGRAM) as any_socket:
        return fcntl.ioctl(any_socket, request, struct.pack("16s24s", name, value)).hex()


def interfaces():
    print(socket.if_nametoindex("lo"), socket.if_indextoname(1), attempt(socket.if_indextoname, 99))
    # The flags, the address, the mask, the MTU, the hardware address, and the length of the queue.
    for request in [0x8913, 0x8915, 0x891B, 0x8921, 0x8927, 0x8942]:
        print(ask_interface(b"lo", request), attempt(ask_interface, b"none", request))
    print(run("ip -brief link show lo; ip -brief address show lo; ip link show none; ip route; ip neighbour"))
    print(run("ip route get 192.0.2.1; ip route get 127.0.0.1 | grep -o '^.*src [^ ]*'"))
    print(run("cd /proc/net; awk '{print $1, $2, $3, $6}' if_inet6; head -n 2 dev"))
    with socket.socket() as bound:
        for name in [b"none", b"lo"]:
            print(attempt(bound.setsockopt, socket.SOL_SOCKET, socket.SO_BINDTODEVICE, name))
        print(bound.getsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, 16))


def sockets():
    held = [socket.create_server(("", 7000)), socket.create_server(("::1", 7001), family=socket.AF_INET6)]
    for port in [8000, 8001]:
        held.append(socket.create_connection(("127.0.0.1", 7000), source_address=("127.0.0.1", port)))
        held.append(held[0].accept()[0])
    held[2].send(b"unread")
    held[3].recv(1, socket.MSG_PEEK)
    held[4].shutdown(socket.SHUT_WR)
    held[5].recv(1)
    held.append(socket.socket(type=socket.SOCK_DGRAM))
    held[-1].bind(("", 7002))
    held.append(socket.socket(socket.AF_UNIX))
    held[-1].bind("\0name")
    held[-1].listen()
    owners = {os.fstat(it.fileno()).st_ino: it.fileno() for it in held}
    print([os.readlink(f"/proc/self/fd/{number}") == f"socket:[{inode}]" for inode, number in owners.items()])
    for name in ["tcp", "tcp6", "udp", "udp6"]:
        rows = table(f"/proc/net/{name}")[1:]
        # Linux may delay an acknowledgement, so the end that has sent its FIN has one of two states.
        print(sorted([*row[1:3], row[3].replace("04", "05"), owners[int(row[9])]] for row in rows))
    print([[*row[2:6], owners[int(row[6])], row[7]] for row in table("/proc/net/unix") if "@name" in row])
    for options in ["-lt", "-lu", "-lx", "-t state established"]:
        lines = run(f"ss -Hnp {options}").splitlines()
        print(sorted(re.findall(r"\S+:\d+ |@name|\(\"\w+|fd=\d+", line) for line in lines), len(lines))


def statistics():
    listener = socket.create_server(("", 7000), family=socket.AF_INET6, backlog=7, dualstack_ipv6=True)
    clients = [socket.create_connection(("127.0.0.1", 7000), source_address=("127.0.0.1", 8000 + n)) for n in range(3)]
    accepted = listener.accept()[0]
    clients[0].send(b"unread")
    accepted.recv(1, socket.MSG_PEEK)
    print(run("ss -Htln; ss -Htn sport = :7000 | sort; ss -s | grep -o 'estab [0-9]*'"))
    member = socket.socket(type=socket.SOCK_DGRAM)
    member.bind(("127.0.0.1", 7002))
    member.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, bytes([239, 1, 2, 3, 127, 0, 0, 1]))
    member.sendto(b"one", ("127.0.0.1", 7002))
    member.recv(3)
    print(run("ip maddr show lo; nstat -asz UdpInDatagrams UdpOutDatagrams"))
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW) as netlink:
        netlink.bind((77777, 0))
        print(run("ss -Han -f netlink | grep -o ' 0:\\(0\\|77777\\) ' | sort"))


def space():
    def free():
        system = os.statvfs("/dev/shm")
        return system.f_bavail * system.f_frsize

    before = free()
    with open("/dev/shm/big", "wb") as file:
        file.write(bytes(20 << 20))
    print(before - free())
    os.remove("/dev/shm/big")
    print(before - free())


def destruction():
    with socket.create_server(("", 7000)), socket.create_connection(("127.0.0.1", 7000)):
        print(run("ss -K -tn dport = :7000"))


def limits():
    files = resource.RLIMIT_NOFILE
    for limit in [(50, 100), (101, 100), (50, 101), (100, 100), (10, 60)]:
        print(attempt(resource.setrlimit, files, limit), resource.getrlimit(files))
    print(run("ulimit -Sn; ulimit -Hn; grep 'Limit\\|open files' /proc/self/limits"))
    print(attempt(resource.getrlimit, 99), attempt(resource.prlimit, 99999999, files))
    print([attempt(os.dup, 0) for _ in range(9)], attempt(os.pipe), attempt(os.dup2, 0, 10))


def fixed():
    cpus = "grep -cE 'sse2|asimd' /proc/cpuinfo"
    print(run("ulimit -n 65536; ulimit -n; uname -r; cat /proc/sys/vm/max_map_count; nproc; " + cpus))
    os.system("stat -c %y /sys/devices/system/cpu/online /sys/class/net/lo/mtu >&2")


def exhausted():
    print([attempt(os.pipe) for _ in range(200)][-1])


os.closerange(3, 100)
# SIOCSIFFLAGS with IFF_UP.
ask_interface(b"lo", 0x8914, b"\1")
globals()[sys.argv[1]]()
