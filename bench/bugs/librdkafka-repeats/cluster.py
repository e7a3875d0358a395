"""librdkafka's mock listens on loopback only. This passes the ports 9091 to 9093 on to it. Port 9000 moves the leaders."""
import asyncio
import ctypes
import functools
import glob
import itertools
import sys

library = ctypes.CDLL(glob.glob("lib/mock/confluent_kafka.libs/librdkafka*")[0])
library.rd_kafka_new.restype = library.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
library.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
handle = ctypes.c_void_p(library.rd_kafka_new(0, None, None, 0))
cluster = ctypes.c_void_p(library.rd_kafka_mock_cluster_new(handle, 3))
ports = [int(address.split(b":")[1]) for address in library.rd_kafka_mock_cluster_bootstraps(cluster).split(b",")]
library.rd_kafka_mock_group_initial_rebalance_delay_ms(cluster, 500)
library.rd_kafka_mock_topic_create(cluster, b"events", 4, 3)
moves = itertools.count()

async def copy(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
    try:
        while data := await source.read(65536):
            target.write(data)
    except OSError:
        pass
    target.close()

async def forward(port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    broker_reader, broker_writer = await asyncio.open_connection("127.0.0.1", port)
    await asyncio.gather(copy(reader, broker_writer), copy(broker_reader, writer))

def move(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    shift = next(moves)
    for partition in range(4):
        library.rd_kafka_mock_partition_set_leader(cluster, b"events", partition, 1 + (partition + shift) % 3)
    writer.close()

async def main() -> None:
    for broker, port in enumerate(ports, 1):
        library.rd_kafka_mock_broker_set_host_port(cluster, broker, sys.argv[1].encode(), 9090 + broker)
        await asyncio.start_server(functools.partial(forward, port), sys.argv[1], 9090 + broker)
    server = await asyncio.start_server(move, sys.argv[1], 9000)
    print("serving", flush=True)
    await server.serve_forever()

asyncio.run(main())
