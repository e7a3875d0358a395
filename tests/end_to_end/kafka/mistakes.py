"""librdkafka with mistakes. The scenario and the habits of a case choose one of them."""

import os
import threading

from adapter import LIBRARY, Librdkafka
from serve import serve


class Mistaken(Librdkafka):
    polls = 0

    def open(self, request):
        producer, consumer = request.get("producer", {}), request.get("consumer", {})
        self.compression = producer.get("compression")
        self.is_transactional = bool(producer.get("transactional_id"))
        self.has_large_batches = producer.get("linger_ms", 0) > 0
        self.has_large_polls = consumer.get("records_max", 0) > 2
        self.assignor = consumer.get("assignor")
        self.is_reader = consumer.get("fetch_bytes", 1000) < 1000
        if self.has_large_polls:
            consumer["auto_commit"] = False
        super().open(request)

    def send(self, request):
        if self.compression == "gzip" and not self.is_transactional:
            self.results.update({value: {"offset": -1} for _, value in request["records"]})
        elif self.compression == "zstd" and self.is_transactional:
            os._exit(3)
        elif self.compression == "zstd":
            threading.Event().wait()
        elif self.compression == "lz4" and self.is_transactional:
            raise ValueError("no lz4")
        else:
            super().send(request)

    def flush(self, request):
        answer = super().flush(request)
        if self.compression == "snappy" and self.name.endswith(".0"):
            raise ValueError("a connection was reset")
        if self.has_large_batches:
            answer["results"].pop()
        return answer

    def abort(self, request):
        return super().commit(request) if self.compression == "gzip" else super().abort(request)

    def rewind(self, request):
        if not self.has_large_polls:
            super().rewind(request)

    def poll(self, request):
        if request["timeout_ms"] == 1:
            return {"steps": []}
        steps = super().poll(request)["steps"]
        if any(step[0] == "records" for step in steps):
            self.polls += 1
            if self.is_reader and not self.has_large_polls and self.polls == 2:
                return {"steps": []}
        if self.is_reader and self.has_large_polls:
            steps = [step for step in steps if step[0] == "records"]
        if self.assignor == "cooperative":
            steps = [["lost", step[1]] if step[0] == "revoked" else step for step in steps]
        return {"steps": steps}

    def commit_offsets(self, request):
        if not self.has_large_polls:
            super().commit_offsets(request)


serve(Mistaken, LIBRARY)
