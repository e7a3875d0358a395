"""The adapter for librdkafka, through its binding confluent-kafka."""

from typing import Any

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException, TopicPartition
from serve import Client, Fields, serve

ASSIGNORS = {
    "eager": {"partition.assignment.strategy": "range"},
    "cooperative": {"partition.assignment.strategy": "cooperative-sticky"},
    "server": {"group.protocol": "consumer"},
}
TRANSACTIONAL = ("begin", "send_offsets", "commit", "abort")
ABILITIES = [
    *("idempotence", "order", "transactions", "groups", "fencing", "rebalances", "handover", "confirmed-commits"),
    *("cooperative", "gzip", "snappy", "lz4", "zstd"),
]
# The first release in which the protocol of KIP-848 is no preview.
SERVER_ASSIGNOR_FROM = 0x020C0000


class Librdkafka(Client):
    producer: Any = None
    consumer: Any = None

    def then(self, request: str, error: BaseException) -> str:
        cause = error.args[0] if isinstance(error, KafkaException) else None
        if not isinstance(cause, KafkaError) or cause.fatal() or cause.code() == KafkaError._FATAL:
            return "replace"
        if request in TRANSACTIONAL:
            if cause.txn_requires_abort():
                return "abort"
            return "retry" if cause.retriable() else "replace"
        return "retry" if request == "rewind" and cause.code() == KafkaError._TIMED_OUT else "abort"

    def open(self, request: Fields) -> None:
        times = request["times"]
        self.limit = times["delivery_ms"] / 1000
        self.results: dict[str, Fields] = {}
        shared = {
            "bootstrap.servers": request["bootstrap"],
            "client.id": self.name,
            "socket.timeout.ms": times["request_ms"],
            "reconnect.backoff.max.ms": 500,
            "log_level": 2,
        }
        if "producer" in request:
            self.open_producer(shared, request["producer"], times)
        if "consumer" in request:
            self.open_consumer(shared, request["consumer"], times)

    def open_producer(self, shared: Fields, wanted: Fields, times: Fields) -> None:
        settings = {
            **shared,
            "enable.idempotence": True,
            "linger.ms": wanted["linger_ms"],
            "compression.type": wanted["compression"],
            "request.timeout.ms": times["request_ms"],
            "delivery.timeout.ms": times["delivery_ms"],
        }
        if wanted["transactional_id"]:
            settings["transactional.id"] = wanted["transactional_id"]
            settings["transaction.timeout.ms"] = times["transaction_ms"]
        self.producer = confluent_kafka.Producer(settings)
        if wanted["transactional_id"]:
            self.producer.init_transactions(self.limit)

    def open_consumer(self, shared: Fields, wanted: Fields, times: Fields) -> None:
        settings = {
            **shared,
            **ASSIGNORS[wanted["assignor"]],
            "group.id": wanted["group"],
            "enable.auto.commit": wanted["auto_commit"],
            "auto.commit.interval.ms": times["auto_commit_ms"],
            "auto.offset.reset": "earliest",
            "isolation.level": "read_committed",
            "max.poll.interval.ms": times["rebalance_ms"],
            "max.partition.fetch.bytes": wanted["fetch_bytes"],
        }
        if wanted["assignor"] != "server":
            settings["session.timeout.ms"] = times["session_ms"]
            settings["heartbeat.interval.ms"] = times["heartbeat_ms"]
        self.topic = wanted["topic"]
        self.consumer = confluent_kafka.Consumer(settings)
        listener = {
            "on_assign": lambda _, partitions: self.note("assigned", partitions),
            "on_revoke": lambda _, partitions: self.note("revoked", partitions),
            "on_lost": lambda _, partitions: self.note("lost", partitions),
        }
        self.consumer.subscribe([self.topic], **(listener if wanted["listener"] else {}))

    def send(self, request: Fields) -> None:
        results = self.results

        def report(error: Any, message: Any) -> None:
            value = message.value().decode()
            if error:
                results[value] = self.failure("send", KafkaException(error))
            else:
                results[value] = {"offset": -1 if message.offset() is None else message.offset()}

        for partition, value in request["records"]:
            self.producer.produce(request["topic"], value.encode(), partition=partition, on_delivery=report)

    def flush(self, _: Fields) -> Fields:
        # The library's own flush would end the wait for a full batch.
        while len(self.producer) > 0:
            self.producer.poll(0.1)
        results, self.results = self.results, {}
        return {"results": [{"value": value, **result} for value, result in results.items()]}

    def begin(self, _: Fields) -> None:
        self.results = {}
        self.producer.begin_transaction()

    def commit(self, _: Fields) -> None:
        self.producer.commit_transaction(self.limit)

    def abort(self, _: Fields) -> None:
        self.producer.abort_transaction(self.limit)

    def offsets(self, request: Fields) -> list[TopicPartition]:
        return [TopicPartition(self.topic, partition, offset) for partition, offset in request["offsets"]]

    def send_offsets(self, request: Fields) -> None:
        group = self.consumer.consumer_group_metadata()
        self.producer.send_offsets_to_transaction(self.offsets(request), group, self.limit)

    def commit_offsets(self, request: Fields) -> None:
        without_errors(self.consumer.commit(offsets=self.offsets(request), asynchronous=False))

    def poll(self, request: Fields) -> Fields:
        # A second call could rebalance while the application has not seen the first record.
        message = self.consumer.poll(request["timeout_ms"] / 1000)
        if message is not None:
            if message.error():
                raise KafkaException(message.error())
            self.steps.append(["records", [[message.partition(), message.offset(), message.value().decode()]]])
        return self.take_steps()

    def rewind(self, _: Fields) -> None:
        partitions = self.consumer.assignment()
        for partition in without_errors(self.consumer.committed(partitions, self.limit) if partitions else []):
            self.consumer.seek(partition)

    def close(self, _: Fields) -> Fields:
        producer, self.producer = self.producer, None
        consumer, self.consumer = self.consumer, None
        if consumer is not None:
            consumer.close()
        if producer is not None:
            producer.purge()
        return self.take_steps()


def without_errors(partitions: list[Any]) -> list[Any]:
    for partition in partitions:
        if partition.error:
            raise KafkaException(partition.error)
    return partitions


version, number = confluent_kafka.libversion()
abilities = [*ABILITIES, "server"] if number >= SERVER_ASSIGNOR_FROM else ABILITIES
LIBRARY = {"library": f"librdkafka {version}", "abilities": abilities}
if __name__ == "__main__":
    serve(Librdkafka, LIBRARY)
