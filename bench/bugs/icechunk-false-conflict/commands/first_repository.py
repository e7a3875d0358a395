#!/usr/bin/env python3
import icechunk
from helper_storage import STORAGE

icechunk.Repository.create(STORAGE)
