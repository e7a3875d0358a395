#!/usr/bin/env python3
import sys
from pathlib import Path

from helper_s3 import ask, rounds, run, step

for name in rounds():
    with step(name):
        # A run that could not reach S3 at its end may rightly leave its lock.
        ask("DELETE", "state.tflock")
        try:
            run("tofu", "apply", "-no-color", "-auto-approve", f"-var=value={name}")
        except OSError as error:
            if "Error acquiring the state lock" in str(error) and "PreconditionFailed" in str(error):
                sys.exit("the only user was told that the state is locked")
            raise
        Path("last").write_text(name)
