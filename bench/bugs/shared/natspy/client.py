import asyncio
import json
import os
import sys
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)) + "/lib/" + sys.argv[1])
import nats
from nats.js.api import ConsumerConfig, DeliverPolicy

link: Any = None
subscription: Any = None
position: int | None = None
arrived: Any = None

async def quiet(error: Exception) -> None:
    pass

async def perform(kind: str, request: dict[str, Any]) -> dict[str, Any]:
    global subscription, position, arrived
    stream = link.jetstream(timeout=0.8)
    if kind != "watch":
        await stream.publish("log", json.dumps([request["key"], request.get("value")]).encode(), timeout=0.8)
        return {}
    if request["after"] != position:
        if subscription:
            await subscription.unsubscribe()
        subscription, position, arrived = None, None, asyncio.Queue()
        start = ConsumerConfig(deliver_policy=DeliverPolicy.BY_START_SEQUENCE, opt_start_seq=request["after"] + 1)
        subscription = await stream.subscribe("log", stream="log", cb=arrived.put, config=start, ordered_consumer=True, idle_heartbeat=1)
        position = request["after"]
    try:
        messages = [await asyncio.wait_for(arrived.get(), request["wait_ms"] / 1000 + 0.001)]
    except TimeoutError:
        return {"changes": []}
    messages += [arrived.get_nowait() for _ in range(arrived.qsize())]
    position = messages[-1].metadata.sequence.stream
    return {"changes": [[each.metadata.sequence.stream, *json.loads(each.data)] for each in messages]}

async def connect() -> Any:
    return await nats.connect(sys.argv[2], max_reconnect_attempts=-1, reconnect_time_wait=0.2, ping_interval=1, error_cb=quiet)

async def main() -> None:
    global link
    if sys.argv[3:]:
        await (await connect()).jetstream().add_stream(name="log", subjects=["log"])
        return
    requests = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(requests), sys.stdin)
    while line := await requests.readline():
        message = json.loads(line)
        request = message["body"]
        body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
        try:
            if request["type"] != "init":
                link = link or await connect()
                body.update(await perform(request["type"], request))
        except (TimeoutError, OSError, nats.errors.Error) as error:
            body.update(type="error", code=13, text=str(error) or repr(error))
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)

asyncio.run(main())
