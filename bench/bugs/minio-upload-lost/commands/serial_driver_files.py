#!/usr/bin/env python3
import io

from helper_files import drive
from helper_s3 import HOST, KEY, REGION
from minio import Minio
from minio.commonconfig import CopySource
from minio.deleteobjects import DeleteObject

client = Minio(HOST, access_key=KEY, secret_key=KEY, secure=False, region=REGION)


def names(prefix: str) -> list[str]:
    return [entry.object_name for entry in client.list_objects("lake", prefix)]


def remove(prefix: str) -> None:
    for error in client.remove_objects("lake", [DeleteObject(name) for name in names(prefix)]):
        raise OSError(error)


drive(
    write=lambda key, data: client.put_object("lake", key, io.BytesIO(data), len(data)),
    read=lambda key: client.get_object("lake", key).read(),
    names=names,
    copy=lambda source, key: client.copy_object("lake", key, CopySource("lake", source)),
    remove=remove,
)
