"""Speaks the framing of Kafka. It counts the commits of each transaction, and tells a count as the answer to a heartbeat."""
import collections
import socketserver
import struct

END_TXN, HEARTBEAT = 26, 12
commits = collections.Counter()


def string(data):
    (length,) = struct.unpack_from(">h", data)
    return data[2 : 2 + length], data[2 + length :]


class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        while size := self.rfile.read(4):
            frame = self.rfile.read(*struct.unpack(">i", size))
            key, _, correlation = struct.unpack_from(">hhi", frame)
            _, body = string(frame[8:])
            number = 0
            if key == END_TXN:
                commits[string(body)[0]] += 1
            elif key == HEARTBEAT:
                name = string(body)[0]
                number = commits[name] if name else max(commits.values(), default=0)
            self.wfile.write(struct.pack(">iiih", 10, correlation, number, 0))


socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(("", 9092), Connection).serve_forever()
