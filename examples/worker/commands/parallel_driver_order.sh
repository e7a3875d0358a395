#!/bin/sh
# An order and its entry in the outbox are committed together.
order=$WHITEWATER_SEED
psql -X "$DATABASE" -c "INSERT INTO orders VALUES ($order); INSERT INTO outbox VALUES ($order)"
