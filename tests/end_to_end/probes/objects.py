"""Prints the order of a set of objects, which follows their addresses. hashlib loads a library of over 2 MiB."""

import hashlib

objects = {object(): number for number in range(20000)}
order = [objects[each] for each in set(objects)]
print(hashlib.sha256(repr(order).encode()).hexdigest())
