"""Prints the lines of a JUnit report in which a test says that it has repeated or skipped something."""

import sys
from xml.etree import ElementTree

for output in ElementTree.parse(sys.argv[1]).iter("system-err"):
    for line in (output.text or "").splitlines():
        if line.startswith(("RETRIED ", "SKIPPED ")):
            print(line)
