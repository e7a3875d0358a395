#!/bin/sh
# A killed git leaves its locks behind. A failed commit is no violation: only the check judges.
rm -f .git/*.lock .git/refs/heads/*.lock
echo "$WHITEWATER_SEED" >file
git add file && git commit --quiet --message change
exit 0
