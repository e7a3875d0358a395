"""Charges each order in the outbox, and then removes it from there."""

import sys
import time

import psycopg2  # type: ignore[import-untyped]

shop = psycopg2.connect(host=sys.argv[1], user="postgres", keepalives_idle=5)
payments = psycopg2.connect(host=sys.argv[1], user="postgres", keepalives_idle=5)
payments.autocommit = True


def charge(order: int) -> None:
    payments.cursor().execute("INSERT INTO charges VALUES (%s)", [order])


def work() -> bool:
    """Handles one order in one transaction, and returns whether there was one."""
    with shop, shop.cursor() as cursor:
        cursor.execute("SELECT order_id FROM outbox LIMIT 1 FOR UPDATE SKIP LOCKED")
        row = cursor.fetchone()
        if row:
            charge(row[0])
            cursor.execute("DELETE FROM outbox WHERE order_id = %s", row)
        return row is not None


print("connected", flush=True)
while True:
    if not work():
        time.sleep(0.5)
