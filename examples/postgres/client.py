"""A client of PostgreSQL for Whitewater. Each request is one transaction, at the server's default isolation level.

usage: client.py HOST
"""

import json
import sys
from typing import Any

import psycopg2  # type: ignore[import-untyped]

# These errors say that a request was not executed.
NOT_SUPPORTED, UNAVAILABLE, CONFLICT = 10, 11, 30
# This error says that the outcome is unknown.
UNKNOWN = 13

Body = dict[str, Any]
connection: Any = None


class Failure(Exception):
    def __init__(self, code: int, text: object) -> None:
        self.code, self.text = code, str(text).partition("\n")[0]


def step(sql: Any, function: str, key: object, value: object) -> object:
    """Executes one step of a transaction, and returns its value."""
    if function == "r":
        sql.execute("SELECT value FROM pairs WHERE key = %s", [str(key)])
        row = sql.fetchone()
        return row[0] if row else None
    upsert = "INSERT INTO pairs VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = "
    if function == "append":
        sql.execute(upsert + "pairs.value || excluded.value", [str(key), json.dumps([value])])
    else:
        sql.execute(upsert + "excluded.value", [str(key), json.dumps(value)])
    return value


def execute(sql: Any, request: Body) -> Body:
    """Executes the statements of a request, and returns the fields of the answer."""
    upsert = "INSERT INTO accounts VALUES (%s, %s) ON CONFLICT (name) DO "
    match request["type"]:
        case "txn":
            return {"txn": [[f, key, step(sql, f, key, value)] for f, key, value in request["txn"]]}
        case "open":
            sql.execute(upsert + "NOTHING", [request["account"], request["balance"]])
        case "transfer":
            # All transfers lock their rows in the same order, so they cause no deadlock.
            for change in sorted([(request["from"], -request["amount"]), (request["to"], request["amount"])]):
                sql.execute(upsert + "UPDATE SET balance = accounts.balance + excluded.balance", change)
        case "balances":
            sql.execute("SELECT name, balance FROM accounts WHERE name = ANY (%s)", [request["accounts"]])
            return {"value": dict(sql.fetchall())}
        case other:
            raise Failure(NOT_SUPPORTED, other)
    return {}


def perform(request: Body) -> Body:
    """Makes one attempt to commit a request."""
    global connection
    if request["type"] == "init":
        return {}
    code = UNAVAILABLE
    try:
        connection = connection or psycopg2.connect(host=sys.argv[1], user="postgres")
        fields = execute(connection.cursor(), request)
        # Only from here on can the transaction take effect.
        code = UNKNOWN
        connection.commit()
        return fields
    except psycopg2.Error as error:
        # After a serialization failure or a deadlock, the server has aborted the transaction.
        if error.pgcode in ("40001", "40P01"):
            code = CONFLICT
        try:
            if connection:
                connection.rollback()
        except psycopg2.Error:
            connection = None
        raise Failure(code, error) from error


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", **perform(request)}
    except Failure as failure:
        body = {"type": "error", "code": failure.code, "text": failure.text}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
