"""A client of MariaDB for Whitewater. Each request is one transaction, at the server's default isolation level.

usage: client.py HOST
"""

import json
import sys
from typing import Any

import pymysql  # type: ignore[import-untyped]

# These errors say that a request was not executed.
NOT_SUPPORTED, UNAVAILABLE, CONFLICT = 10, 11, 30
# This error says that the outcome is unknown.
UNKNOWN = 13
# MariaDB's error for a deadlock, and for a conflict with a transaction of another node.
DEADLOCK = 1213

Body = dict[str, Any]
connection: Any = None


class Failure(Exception):
    def __init__(self, code: int, text: object) -> None:
        self.code, self.text = code, str(text)


def step(sql: Any, function: str, key: object, value: object) -> object:
    """Executes one step of a transaction, and returns its value. A list is stored without its closing bracket."""
    if function == "r":
        sql.execute("SELECT value FROM pairs WHERE name = %s", [str(key)])
        row = sql.fetchone()
        return row and json.loads(row[0] + "]" if row[0].startswith("[") else row[0])
    upsert = "INSERT INTO pairs VALUES (%s, %s) ON DUPLICATE KEY UPDATE value = "
    if function == "append":
        sql.execute(upsert + "CONCAT(value, %s)", [str(key), f"[{value}", f",{value}"])
    else:
        sql.execute(upsert + "VALUES(value)", [str(key), str(value)])
    return value


def execute(sql: Any, request: Body) -> Body:
    """Executes the statements of a request, and returns the fields of the answer."""
    upsert = "INSERT INTO accounts VALUES (%s, %s) ON DUPLICATE KEY UPDATE balance = balance"
    match request["type"]:
        case "txn":
            return {"txn": [[f, key, step(sql, f, key, value)] for f, key, value in request["txn"]]}
        case "open":
            sql.execute(upsert, [request["account"], request["balance"]])
        case "transfer":
            for change in sorted([(request["from"], -request["amount"]), (request["to"], request["amount"])]):
                sql.execute(upsert + " + VALUES(balance)", change)
        case "balances":
            sql.execute("SELECT name, balance FROM accounts WHERE name IN %s", [request["accounts"]])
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
        connection = connection or pymysql.connect(host=sys.argv[1], user="whitewater", database="test")
        fields = execute(connection.cursor(), request)
        # Only from here on can the transaction take effect.
        code = UNKNOWN
        connection.commit()
        return fields
    except pymysql.MySQLError as error:
        if error.args[:1] == (DEADLOCK,):
            code = CONFLICT
        try:
            if connection:
                connection.rollback()
        except pymysql.MySQLError:
            # Without its connection, the server rolls the transaction back.
            connection = None
        raise Failure(code, error) from error


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    try:
        body = {"type": request["type"] + "_ok", "node": message["dest"], **perform(request)}
    except Failure as failure:
        body = {"type": "error", "code": failure.code, "text": failure.text}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
