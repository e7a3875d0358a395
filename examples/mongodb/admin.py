"""Founds and changes the replica set. `add` and `remove` also succeed if their change was made before.

usage: admin.py HOST initiate NAME,NAME,... | step-down | add NAME | remove NAME
"""

import sys

import pymongo  # type: ignore[import-not-found]

host, action = sys.argv[1:3]
# Once the replica set exists, the library finds its primary.
admin = pymongo.MongoClient(host, directConnection=action == "initiate", serverSelectionTimeoutMS=10000).admin


def step_down() -> None:
    # The node is no candidate for 3 s, and waits at most 2 s for another one to catch up.
    admin.command("replSetStepDown", 3, secondaryCatchUpPeriodSecs=2)


if action == "initiate":
    members = [{"_id": number, "host": name} for number, name in enumerate(sys.argv[3].split(","))]
    # A fifth of the defaults, so that tests are short.
    settings = {"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 400, "heartbeatTimeoutSecs": 2}
    admin.command("replSetInitiate", {"_id": "rs", "members": members, "settings": settings})
    # This waits for the first election, and until all members have copied what the primary creates after it.
    pymongo.MongoClient(host, w=len(members)).test.create_collection("documents")
elif action == "step-down":
    step_down()
elif action in ("add", "remove"):
    address = f"{sys.argv[3]}:27017"
    # A primary cannot remove itself.
    if action == "remove" and admin.command("hello")["me"] == address:
        step_down()
        sys.exit("the primary has stepped down; repeat this command")
    config = admin.command("replSetGetConfig")["config"]
    members = config["members"]
    if action == "remove":
        config["members"] = [member for member in members if member["host"] != address]
    elif all(member["host"] != address for member in members):
        members.append({"_id": max(member["_id"] for member in members) + 1, "host": address})
    config["version"] += 1
    admin.command("replSetReconfig", config, maxTimeMS=5000)
else:
    sys.exit(__doc__)
