"""Answers a line with the number of times that it has come. `COUNT LINE` only asks for that number."""

import socket
import sys
import threading

path = sys.argv[1] + "/log"


def serve(link):
    try:
        for line in link.makefile():
            with open(path, "a+") as log:
                log.write(line)
                log.seek(0)
                count = log.readlines().count(line.removeprefix("COUNT "))
            print(line.strip(), flush=True)
            link.sendall(b"%d\n" % count)
    except OSError:
        print("reset", flush=True)


server = socket.create_server(("", 7000))
while True:
    threading.Thread(target=serve, args=(server.accept()[0],), daemon=True).start()
