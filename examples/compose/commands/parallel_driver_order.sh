#!/bin/sh
# An order may fail under faults. The check needs to know those that the shop has accepted.
order=order-$WHITEWATER_SEED
if curl --noproxy '*' -fsS --max-time 5 -X POST "http://shop/$order"; then
  echo "$order" >>"$WHITEWATER_NOTES/accepted"
fi
