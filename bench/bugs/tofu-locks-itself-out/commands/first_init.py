#!/usr/bin/env python3
import shutil

from helper_s3 import run

shutil.copy("/app/main.tf", ".")
run("tofu", "init")
