#!/bin/sh
# Each accepted order is shipped, and no order is shipped twice.
cd "$WHITEWATER_NOTES" || exit
# The warehouse keeps the order of the records, so it has seen all others once it has shipped this one.
last=order-$WHITEWATER_SEED
for try in $(seq 60); do
  curl --noproxy '*' -fs --max-time 5 -X POST "http://shop/$last-$try"
  curl --noproxy '*' -fs --max-time 5 http://warehouse/ >shipped && grep -q "^$last-" shipped && break
  [ "$try" -lt 60 ] || { echo "the warehouse ships no further order"; exit 1; }
  sleep 1
done

touch accepted
repeated=$(sort shipped | uniq -d | head -n 1)
[ -z "$repeated" ] || { echo "$repeated was shipped more than once"; exit 1; }
lost=$(grep -vxFf shipped accepted | head -n 1)
[ -z "$lost" ] || { echo "$lost was accepted, but not shipped"; exit 1; }
