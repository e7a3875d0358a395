#!/bin/sh -e
git init --quiet --initial-branch main --template= .
git config core.fsync "$FSYNC"
git config user.name test
git config user.email test@example.com
git config maintenance.auto false
git commit --quiet --allow-empty --message first
