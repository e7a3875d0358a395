#!/usr/bin/env python3
from helper_files import SMALL, SOURCES
from helper_s3 import ask

for name in SOURCES:
    ask("PUT", f"in/{name}", SMALL)
