#!/usr/bin/env python3
import icechunk
import zarr
from helper_s3 import rounds, step
from helper_storage import STORAGE

for number, name in enumerate(rounds(), start=1):
    with step(f"row-{name}", icechunk.ConflictError):
        session = icechunk.Repository.open(STORAGE).writable_session("main")
        zarr.create_array(session.store, name="a", shape=(200,), dtype="i8", compressors=None, overwrite=True)[:] = number
        session.commit(f"row-{name}")
