"""A client of broker.py. Its argument names what it does."""
import os
import socket
import struct
import sys
import time


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


class Client:
    def __init__(self, name):
        self.name, self.sent, self.read = name, 0, 0
        self.socket = socket.create_connection(("n1", 9092))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def send(self, key, body, version=1):
        self.sent += 1
        frame = struct.pack(">hhi", key, version, self.sent) + string(self.name) + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def receive(self):
        _, correlation, number, code = struct.unpack(">iiih", self.socket.recv(14, socket.MSG_WAITALL))
        self.read += 1
        assert correlation == self.read, (correlation, self.read)
        return number, code

    def end(self, transaction, commits=True, version=1):
        self.send(26, string(transaction) + struct.pack(">qh?", 1, 0, commits), version)

    def count(self, transaction):
        self.send(12, string(transaction))
        return self.receive()[0]


def is_reset(call):
    try:
        call()
    except ConnectionResetError:
        return True
    return False


def wait_for(condition):
    while not condition():
        time.sleep(0.1)


def codes():
    time.sleep(1)
    client = Client("shop")
    client.end("unknown", version=9)
    assert client.receive()[1] == 0
    client.end("refused")
    assert client.receive()[1] == 16
    client.end("done", commits=False)
    client.send(1, bytes(3_000_000), version=4)
    assert [client.receive()[1], client.receive()[1]] == [15, 0]
    assert [client.count(name) for name in ["unknown", "refused", "done"]] == [1, 0, 1]


def late():
    time.sleep(1)
    client, other = Client("shop"), Client("other")
    client.end("late")
    client.socket.close()
    wait_for(lambda: other.count("late") == 1)
    start = time.monotonic()
    other.end("slow", commits=False)
    assert other.receive()[1] == 0 and time.monotonic() - start > 0.5


def cut():
    time.sleep(1)
    client = Client("shop")
    client.end("cut")
    assert is_reset(client.receive)
    assert Client("other").count("cut") == 1
    wait_for(lambda: not is_reset(lambda: Client("shop").count("cut")))


def retry():
    client, name = Client("shop"), "order-" + os.environ["WHITEWATER_SEED"]
    for _ in range(2):
        client.end(name)
        if client.receive()[1] == 0:
            return


def check():
    if Client("check").count("") > 1:
        sys.exit("an order is committed twice")


globals()[sys.argv[1]]()
