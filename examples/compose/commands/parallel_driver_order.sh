#!/bin/sh
# An order may fail under faults. The check needs to know those that the shop has accepted.
set -e
order=order-$WHITEWATER_SEED
curl --noproxy '*' -fsS --max-time 5 -X POST "http://shop/$order"
echo "$order" >>"$WHITEWATER_NOTES/accepted"
