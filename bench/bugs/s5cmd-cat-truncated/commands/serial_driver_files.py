#!/usr/bin/env python3
from pathlib import Path

from helper_files import drive
from helper_s3 import ENDPOINT, run


def s5cmd(*words: str) -> bytes:
    output: bytes = run("s5cmd", "--endpoint-url", ENDPOINT, *words)
    return output


def write(key: str, data: bytes) -> None:
    Path("file").write_bytes(data)
    s5cmd("cp", "--part-size", "5", "file", f"s3://lake/{key}")


drive(
    write=write,
    read=lambda key: s5cmd("cat", f"s3://lake/{key}"),
    names=lambda prefix: [line.split()[-1] for line in s5cmd("ls", f"s3://lake/{prefix}").decode().splitlines()],
    copy=lambda source, key: s5cmd("cp", f"s3://lake/{source}", f"s3://lake/{key}"),
    remove=lambda prefix: s5cmd("rm", f"s3://lake/{prefix}*"),
)
