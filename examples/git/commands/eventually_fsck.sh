#!/bin/sh
exec git fsck --no-dangling --no-progress
