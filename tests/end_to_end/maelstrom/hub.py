"""A server with one set and many logs, for `serve` of the small store. It acknowledges `lost`, and does not keep it."""

import collections


def hub(lost=None):
    elements, logs, commits = [], collections.defaultdict(list), {}

    def answer(request):
        kind = request["type"]
        if kind == "broadcast":
            elements.append(request["message"])
        if kind == "send":
            logs[request["key"]].append(request["msg"])
            return {"offset": len(logs[request["key"]])}
        if kind == "poll":
            return {
                "msgs": {
                    key: [entry for entry in enumerate(logs[key], 1) if entry[0] >= start and entry[1] != lost]
                    for key, start in request["offsets"].items()
                }
            }
        if kind == "commit_offsets":
            commits.update(request["offsets"])
        return {"messages": [it for it in elements if it != lost], "offsets": commits}

    return answer
