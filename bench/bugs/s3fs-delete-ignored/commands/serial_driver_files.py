#!/usr/bin/env python3
import s3fs
from helper_files import drive

files = s3fs.S3FileSystem(default_block_size=5 << 20, use_listings_cache=False)


def write(key: str, data: bytes) -> None:
    with files.open(f"lake/{key}", "wb") as file:
        file.write(data)


drive(
    write=write,
    read=lambda key: files.open(f"lake/{key}").read(),
    names=lambda prefix: files.ls(f"lake/{prefix}"),
    copy=lambda source, key: files.cp_file(f"lake/{source}", f"lake/{key}"),
    remove=lambda prefix: files.rm(f"lake/{prefix}", recursive=True),
)
