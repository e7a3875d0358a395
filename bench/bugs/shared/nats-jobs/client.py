import asyncio
import json
import os
import sys
import time
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)) + "/lib/client")
import nats
from nats.js.api import ConsumerConfig

link: Any = None
consumers: set[str] = set()

async def quiet(error: Exception) -> None:
    pass

async def connect() -> Any:
    return await nats.connect(sys.argv[1], allow_reconnect=False, max_reconnect_attempts=1, reconnect_time_wait=0, error_cb=quiet)

async def perform(kind: str, request: dict[str, Any]) -> dict[str, Any]:
    key = request["key"].replace(":", "-")
    if kind == "submit":
        await link.jetstream().publish(f"jobs.{key}", str(request["value"]).encode())
    elif kind == "take":
        if key not in consumers:
            await link.jetstream().add_consumer("jobs", ConsumerConfig(durable_name=key, filter_subject=f"jobs.{key}", ack_wait=2))
            consumers.add(key)
        inbox = await link.subscribe(link.new_inbox(), max_msgs=1)
        await link.publish(f"$JS.API.CONSUMER.MSG.NEXT.jobs.{key}", b'{"batch":1,"no_wait":true}', reply=inbox.subject)
        job = await inbox.next_msg(5)
        if job.data:
            return {"value": int(job.data), "receipt": job.reply}
        if job.headers["Status"] not in ("404", "408"):
            raise nats.errors.Error(job.headers)
        return {"value": None}
    else:
        await link.request(request["receipt"], b"+ACK", timeout=5)
    return {}

async def main() -> None:
    global link
    if sys.argv[2:]:
        stream = (await connect()).jetstream()
        change = stream.add_stream if sys.argv[2] == "create" else stream.update_stream
        limit = {"max_msgs": int(time.time())} if "limited" in sys.argv else {}
        await change(name="jobs", subjects=["jobs.*"], retention="workqueue", **limit)
        return
    while line := sys.stdin.readline():
        message = json.loads(line)
        request, code = message["body"], 11
        body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
        try:
            if request["type"] != "init":
                link = link if link and link.is_connected else await connect()
                code = 13
                body.update(await perform(request["type"], request))
        except (TimeoutError, OSError, nats.errors.Error) as error:
            body.update(type="error", code=code, text=str(error) or repr(error))
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)

asyncio.run(main())
