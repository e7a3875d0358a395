#!/bin/sh
# Each accepted order has a charge, and no order has two.
set -e
cd "$WHITEWATER_NOTES"
touch accepted
until curl --noproxy '*' -fs --max-time 5 http://payments/ >charges; do sleep 1; done

repeated=$(sort charges | uniq -d | head -n 1)
[ -z "$repeated" ] || { echo "$repeated was charged more than once"; exit 1; }
lost=$(grep -vxFf charges accepted | head -n 1)
[ -z "$lost" ] || { echo "$lost was accepted, but not charged"; exit 1; }
