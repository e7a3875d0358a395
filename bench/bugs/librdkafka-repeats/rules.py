"""What a consumer may rely on while it keeps its partitions."""
import json
import os

positions: dict[int, int] = {}

def assigned(*_: object) -> None:
    positions.clear()
    print("assigned", flush=True)

def consumed(partition: int, offset: int) -> None:
    due = positions.get(partition, offset)
    positions[partition] = offset + 1
    if offset != due:
        what = "no offset is repeated" if offset < due else "no offset is skipped"
        line = {"message": what, "condition": False, "details": {"partition": partition, "offset": offset, "due": due}}
        with open(os.environ["ANTITHESIS_OUTPUT_DIR"] + "/sdk.jsonl", "a") as output:
            print(json.dumps({"antithesis_assert": line}), file=output)
