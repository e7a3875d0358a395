#!/usr/bin/python3
import asyncio
import random
import sys
import time

import redis.asyncio as redis


async def main() -> str | None:
    db, end = redis.Redis(host="n1", decode_responses=True), time.time() + 8
    while time.time() < end:
        key = f"user{random.randrange(10)}"
        try:
            value = await asyncio.wait_for(db.get(key), 0.5)
            if value is None:
                await asyncio.wait_for(db.set(key, key), 0.5)
            elif value != key:
                return f"asked for {key}, and got {value}"
        except (redis.RedisError, OSError):
            pass
        await asyncio.sleep(0.05)
    return None

sys.exit(asyncio.run(main()))
