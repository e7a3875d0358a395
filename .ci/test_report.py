"""Prints the slowest tests of a JUnit report, and the lines in which a test has repeated or skipped something."""

import sys
from xml.etree import ElementTree

SLOWEST = 30

times = []
remarks = []
for test in ElementTree.parse(sys.argv[1]).iter("testcase"):
    cpu = 0.0
    for line in test.findtext("system-err", "").splitlines():
        if line.startswith(("RETRIED ", "SKIPPED ")):
            remarks.append(line)
        elif line.startswith("CPU-SECONDS "):
            cpu = sum(map(float, line.replace(",", ".").split()[1:]))
    times.append((cpu, float(test.get("time", 0)), test.attrib["name"]))

print("\n    wall      CPU  the slowest tests")
for cpu, wall, name in sorted(times, reverse=True)[:SLOWEST]:
    print(f"{wall:6.0f} s {cpu:6.0f} s  {name}")
for remark in remarks:
    print(remark)
