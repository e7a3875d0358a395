"""The adapter for kafka-python 3."""

from typing import Any

import kafka
from kafka import codec, errors
from kafka.coordinator.assignors.cooperative_sticky import CooperativeStickyAssignor
from serve import Client, Fields, serve

ABILITIES = [
    *("idempotence", "order", "transactions", "groups", "fencing", "rebalances", "handover", "confirmed-commits"),
    "cooperative",
]
COMPRESSIONS = {"gzip": codec.has_gzip, "snappy": codec.has_snappy, "lz4": codec.has_lz4, "zstd": codec.has_zstd}
# All its threads share the lock of the interpreter.
CASES_MAX = 20


class Listener(kafka.ConsumerRebalanceListener):  # type: ignore[misc]
    def __init__(self, client: Client) -> None:
        self.client = client

    def on_partitions_assigned(self, partitions: Any) -> None:
        self.client.note("assigned", partitions)

    def on_partitions_revoked(self, partitions: Any) -> None:
        self.client.note("revoked", partitions)

    def on_partitions_lost(self, partitions: Any) -> None:
        self.client.note("lost", partitions)


class KafkaPython(Client):
    producer: Any = None
    consumer: Any = None
    has_transactions = False

    def then(self, request: str, error: BaseException) -> str:
        if isinstance(error, errors.ProducerFencedError) or not isinstance(error, errors.KafkaError):
            return "replace"
        # The manual advises closing a producer whose send has failed for good.
        if request == "send" and not self.has_transactions and not getattr(error, "retriable", False):
            return "replace"
        # The manual does not say that a commit which has failed can have no effect.
        if request == "commit" and isinstance(error, errors.KafkaTimeoutError | errors.RequestTimedOutError):
            return "replace"
        return "retry" if request == "rewind" and isinstance(error, errors.KafkaTimeoutError) else "abort"

    def open(self, request: Fields) -> None:
        times = request["times"]
        self.limit_ms = times["delivery_ms"]
        self.sent: list[tuple[str, Any]] = []
        shared = {
            "bootstrap_servers": request["bootstrap"].split(","),
            "client_id": self.name,
            "request_timeout_ms": times["request_ms"],
            "bootstrap_timeout_ms": self.limit_ms,
            "reconnect_backoff_max_ms": 500,
            "metrics_enabled": False,
        }
        if wanted := request.get("producer"):
            self.producer = kafka.KafkaProducer(
                **shared,
                enable_idempotence=True,
                transactional_id=wanted["transactional_id"],
                transaction_timeout_ms=times["transaction_ms"],
                delivery_timeout_ms=self.limit_ms,
                max_block_ms=self.limit_ms,
                linger_ms=wanted["linger_ms"],
                compression_type=None if wanted["compression"] == "none" else wanted["compression"],
            )
            self.has_transactions = bool(wanted["transactional_id"])
            if self.has_transactions:
                self.producer.init_transactions()
        if wanted := request.get("consumer"):
            if wanted["assignor"] == "cooperative":
                shared["partition_assignment_strategy"] = [CooperativeStickyAssignor]
            self.topic = wanted["topic"]
            self.consumer = kafka.KafkaConsumer(
                **shared,
                group_id=wanted["group"],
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

    def send(self, request: Fields) -> None:
        for partition, value in request["records"]:
            self.sent.append((value, self.producer.send(request["topic"], value.encode(), partition=partition)))

    def flush(self, _: Fields) -> Fields:
        sent, self.sent = self.sent, []
        results = []
        for value, future in sent:
            try:
                results.append({"value": value, "offset": future.get().offset})
            except errors.KafkaError as error:
                results.append({"value": value, **self.failure("send", error)})
        return {"results": results}

    def begin(self, _: Fields) -> None:
        self.sent = []
        self.producer.begin_transaction()

    def commit(self, _: Fields) -> None:
        self.producer.commit_transaction()

    def abort(self, _: Fields) -> None:
        self.producer.abort_transaction()

    def offsets(self, request: Fields) -> dict[Any, Any]:
        return {
            kafka.TopicPartition(self.topic, partition): kafka.OffsetAndMetadata(offset, "", -1)
            for partition, offset in request["offsets"]
        }

    def send_offsets(self, request: Fields) -> None:
        self.producer.send_offsets_to_transaction(self.offsets(request), self.consumer.group_metadata())

    def commit_offsets(self, request: Fields) -> None:
        self.consumer.commit(self.offsets(request), timeout_ms=self.limit_ms)

    def poll(self, request: Fields) -> Fields:
        for records in self.consumer.poll(request["timeout_ms"]).values():
            self.steps.append(["records", [[each.partition, each.offset, each.value.decode()] for each in records]])
        return self.take_steps()

    def rewind(self, _: Fields) -> None:
        for partition in self.consumer.assignment():
            self.consumer.seek(partition, self.consumer.committed(partition, timeout_ms=self.limit_ms))

    def close(self, _: Fields) -> Fields:
        try:
            if self.consumer is not None:
                self.consumer.close(timeout_ms=self.limit_ms)
        finally:
            if self.producer is not None:
                self.producer.close(1)
        return self.take_steps()


abilities = ABILITIES + [name for name, is_there in COMPRESSIONS.items() if is_there()]
serve(KafkaPython, {"library": f"kafka-python {kafka.__version__}", "abilities": abilities, "cases_max": CASES_MAX})
