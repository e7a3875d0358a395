import json
import os
import sys
from typing import Any

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)) + "/lib/client")
import greenstalk

link: Any = None
held: dict[str, Any] = {}

def perform(kind: str, request: dict[str, Any]) -> dict[str, Any]:
    tube = request["key"].replace(":", "-")
    if kind == "submit":
        link.use(tube)
        link.put(str(request["value"]), ttr=2)
    elif kind == "take":
        link.watch(tube)
        try:
            job = link.reserve(timeout=0)
        except greenstalk.TimedOutError:
            job = None
        link.ignore(tube)
        if not job:
            return {"value": None}
        held[job.body] = job
        return {"value": int(job.body)}
    else:
        link.delete(held.pop(str(request["value"])))
    return {}

for line in sys.stdin:
    message = json.loads(line)
    request, code = message["body"], 11
    body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    try:
        if request["type"] != "init":
            link = link or greenstalk.Client((sys.argv[1], 11300))
            code = 13
            body.update(perform(request["type"], request))
    except (KeyError, greenstalk.NotFoundError) as error:  # The reservation has ended.
        body.update(type="error", code=14, text=repr(error))
    except (OSError, greenstalk.Error) as error:
        link, held = None, {}
        body.update(type="error", code=code, text=repr(error))
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
