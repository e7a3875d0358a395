"""The adapter for aiokafka. All its clients share one event loop."""

import asyncio
import threading
from collections.abc import Callable, Coroutine
from typing import Any

import aiokafka
from aiokafka import codec, errors
from serve import Client, Fields, serve

# Its listener hears of an expulsion as of any other rebalance, so `revoked` promises no commit.
ABILITIES = ["idempotence", "order", "transactions", "groups", "rebalances", "confirmed-commits"]
COMPRESSIONS = {"gzip": codec.has_gzip, "snappy": codec.has_snappy, "lz4": codec.has_lz4, "zstd": codec.has_zstd}
CASES_MAX = 40

loop = asyncio.new_event_loop()


def in_loop(method: Callable[[Any, Fields], Coroutine[Any, Any, Any]]) -> Callable[[Any, Fields], Any]:
    return lambda client, request: asyncio.run_coroutine_threadsafe(method(client, request), loop).result()


class Listener(aiokafka.ConsumerRebalanceListener):  # type: ignore[misc]
    def __init__(self, client: Client) -> None:
        self.client = client

    def on_partitions_assigned(self, partitions: Any) -> None:
        self.client.note("assigned", partitions)

    def on_partitions_revoked(self, partitions: Any) -> None:
        self.client.note("revoked", partitions)


class Aiokafka(Client):
    producer: Any = None
    consumer: Any = None

    def then(self, request: str, error: BaseException) -> str:
        if isinstance(error, errors.ProducerFenced) or not isinstance(error, errors.KafkaError):
            return "replace"
        return "abort"

    @in_loop
    async def open(self, request: Fields) -> None:
        times = request["times"]
        self.sent: list[tuple[str, Any]] = []
        shared = {
            "bootstrap_servers": request["bootstrap"],
            "client_id": self.name,
            "request_timeout_ms": times["request_ms"],
        }
        if wanted := request.get("producer"):
            self.producer = aiokafka.AIOKafkaProducer(
                **shared,
                enable_idempotence=True,
                transactional_id=wanted["transactional_id"],
                transaction_timeout_ms=times["transaction_ms"],
                linger_ms=wanted["linger_ms"],
                compression_type=None if wanted["compression"] == "none" else wanted["compression"],
            )
            await self.producer.start()
        if wanted := request.get("consumer"):
            self.topic, self.group = wanted["topic"], wanted["group"]
            self.consumer = aiokafka.AIOKafkaConsumer(
                **shared,
                group_id=self.group,
                enable_auto_commit=wanted["auto_commit"],
                auto_commit_interval_ms=times["auto_commit_ms"],
                auto_offset_reset="earliest",
                isolation_level="read_committed",
                session_timeout_ms=times["session_ms"],
                heartbeat_interval_ms=times["heartbeat_ms"],
                max_poll_interval_ms=times["rebalance_ms"],
                max_poll_records=wanted["records_max"],
                max_partition_fetch_bytes=wanted["fetch_bytes"],
            )
            self.consumer.subscribe([self.topic], listener=Listener(self) if wanted["listener"] else None)
            await self.consumer.start()

    @in_loop
    async def send(self, request: Fields) -> None:
        for partition, value in request["records"]:
            self.sent.append((value, await self.producer.send(request["topic"], value.encode(), partition=partition)))

    @in_loop
    async def flush(self, _: Fields) -> Fields:
        sent, self.sent = self.sent, []
        results = []
        for value, future in sent:
            try:
                results.append({"value": value, "offset": (await future).offset})
            except errors.KafkaError as error:
                results.append({"value": value, **self.failure("send", error)})
        return {"results": results}

    @in_loop
    async def begin(self, _: Fields) -> None:
        self.sent = []
        await self.producer.begin_transaction()

    @in_loop
    async def commit(self, _: Fields) -> None:
        await self.producer.commit_transaction()

    @in_loop
    async def abort(self, _: Fields) -> None:
        await self.producer.abort_transaction()

    def offsets(self, request: Fields) -> dict[Any, int]:
        return {aiokafka.TopicPartition(self.topic, partition): offset for partition, offset in request["offsets"]}

    @in_loop
    async def send_offsets(self, request: Fields) -> None:
        await self.producer.send_offsets_to_transaction(self.offsets(request), self.group)

    @in_loop
    async def commit_offsets(self, request: Fields) -> None:
        await self.consumer.commit(self.offsets(request))

    @in_loop
    async def poll(self, request: Fields) -> Fields:
        for records in (await self.consumer.getmany(timeout_ms=request["timeout_ms"])).values():
            self.steps.append(["records", [[each.partition, each.offset, each.value.decode()] for each in records]])
        return self.take_steps()

    @in_loop
    async def rewind(self, _: Fields) -> None:
        await self.consumer.seek_to_committed()

    @in_loop
    async def close(self, _: Fields) -> Fields:
        try:
            if self.consumer is not None:
                await self.consumer.stop()
        finally:
            if self.producer is not None:
                await self.producer.stop()
        return self.take_steps()


threading.Thread(target=loop.run_forever, daemon=True).start()
abilities = ABILITIES + [name for name, is_there in COMPRESSIONS.items() if is_there()]
serve(Aiokafka, {"library": f"aiokafka {aiokafka.__version__}", "abilities": abilities, "cases_max": CASES_MAX})
