"""Correct registers that speak the Redis protocol. A test adds one flaw or one unusual habit."""

import asyncio

VALUES = {}


def command(words):
    """Executes GET, SET, and a compare-and-set in both of its forms."""
    if words[0] == "EVAL":
        words = ["SET", words[3], words[5], "IFEQ", words[4]]
    old = VALUES.get(words[1])
    is_comparison = "IFEQ" in words
    if words[0] == "SET" and (not is_comparison or old == words[4]):
        VALUES[words[1]] = words[2]
    return old if words[0] == "GET" or is_comparison else "+OK"


def encode(reply):
    if reply is None:
        return "$-1\r\n"
    if isinstance(reply, list):
        return f"*{len(reply)}\r\n" + "".join(map(encode, reply))
    return f"{reply}\r\n" if reply[0] in "+-" else f"${len(reply)}\r\n{reply}\r\n"


def serve_resp(answer):
    async def talk(reader, writer):
        while count := await reader.readline():
            lines = [await reader.readline() for _ in range(2 * int(count[1:]))]
            writer.write(encode(answer([line.decode().strip() for line in lines[1::2]])).encode())

    async def listen():
        await (await asyncio.start_server(talk, "0.0.0.0", 7000)).serve_forever()

    asyncio.run(listen())
