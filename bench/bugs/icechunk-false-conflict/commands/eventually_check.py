#!/usr/bin/env python3
import icechunk
from helper_s3 import exactly_once
from helper_storage import STORAGE

exactly_once([commit.message for commit in icechunk.Repository.open(STORAGE).ancestry(branch="main")])
