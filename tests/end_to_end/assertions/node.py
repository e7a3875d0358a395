"""A node with the SDK for Python. Only its first life fails assertions, and only its second one reaches the others."""

import os
import sys
import time

from antithesis.assertions import (
    always,
    always_or_unreachable,
    reachable,
    sometimes,
    unreachable,
)

is_second = os.path.exists(sys.argv[1])
open(sys.argv[1], "w").close()
always(is_second, "always", {"answer": 42})
always_or_unreachable(is_second, "optional", {})
sometimes(is_second, "sometimes", {})
sometimes(False, "never true", {})
if is_second:
    reachable("reachable", {})
else:
    unreachable("unreachable", {})
print("is up", flush=True)
time.sleep(999)
