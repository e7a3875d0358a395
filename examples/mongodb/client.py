"""A client of MongoDB for Whitewater. It asks only its own node, so some clients stay with a primary that is cut off.

usage: client.py HOST WRITE_CONCERN
"""

import json
import sys
from typing import Any

import pymongo  # type: ignore[import-not-found]

# These errors say that a request was not executed.
NOT_SUPPORTED, UNAVAILABLE, MISMATCH, CONFLICT = 10, 11, 22, 30
# This error says that the outcome is unknown.
UNKNOWN = 13
# Without a limit, a linearizable read waits for as long as its primary is cut off.
READ_LIMIT_MS = 1000

Body = dict[str, Any]

host, concern = sys.argv[1:]
mongo = pymongo.MongoClient(
    host,
    directConnection=True,
    w=int(concern) if concern.isdigit() else concern,
    readConcernLevel="linearizable",
    # Whitewater must know the outcome of each attempt.
    retryWrites=False,
    retryReads=False,
    serverSelectionTimeoutMS=500,
)
documents = mongo.test.documents


class Failure(Exception):
    def __init__(self, code: int, text: object) -> None:
        self.code, self.text = code, str(text).partition(", full error")[0]


def read(key: Body) -> object:
    return (documents.find_one(key, max_time_ms=READ_LIMIT_MS) or {}).get("value")


def execute(request: Body) -> Body:
    """Executes a request, and returns the fields of the answer."""
    key = {"_id": request.get("key")}
    # An update that changes nothing is not replicated, so even a former primary would acknowledge it.
    change = {"$inc": {"version": 1}}
    match request["type"]:
        case "init":
            pass
        case "leader":
            primary = mongo.admin.command("hello").get("primary")
            return {"leader": primary and primary.partition(":")[0]}
        case "read":
            return {"value": read(key)}
        case "write":
            documents.update_one(key, change | {"$set": {"value": request["value"]}}, upsert=True)
        case "add":
            documents.update_one(key, {"$push": {"value": request["element"]}}, upsert=True)
        case "cas":
            done = documents.update_one(key | {"value": request["from"]}, change | {"$set": {"value": request["to"]}})
            if not done.matched_count:
                # A former primary may have compared with an old value. Only a linearizable read proves a mismatch.
                is_mismatch = read(key) != request["from"]
                raise Failure(MISMATCH if is_mismatch else CONFLICT, "no document matches")
        case other:
            raise Failure(NOT_SUPPORTED, other)
    return {}


def perform(request: Body) -> Body:
    """Makes one attempt to execute a request."""
    try:
        return execute(request)
    except pymongo.errors.PyMongoError as error:
        is_unsent = isinstance(error, pymongo.errors.ServerSelectionTimeoutError)
        # A node says this before it begins a write. Other errors of this class can come after the write.
        is_refused = isinstance(error, pymongo.errors.NotPrimaryError) and error.details.get("errmsg") == "not primary"
        is_read = request["type"] in ("read", "leader")
        raise Failure(UNAVAILABLE if is_unsent or is_refused or is_read else UNKNOWN, error) from error


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", "node": message["dest"], **perform(request)}
    except Failure as failure:
        body = {"type": "error", "code": failure.code, "text": failure.text}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
