#!/usr/bin/env python3
import json
import sys
from pathlib import Path

from helper_s3 import ask, told

if told("success"):
    value, last = json.loads(ask("GET", "state") or "")["outputs"]["value"]["value"], Path("last").read_text()
    if value != last and value not in told("unknown"):
        sys.exit(f"the state {last} was acknowledged, and is lost")
