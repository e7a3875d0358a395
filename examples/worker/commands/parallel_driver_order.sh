#!/bin/sh
# An order and its entry in the outbox are committed together.
psql -X "$DATABASE" -c "WITH placed AS (INSERT INTO orders DEFAULT VALUES RETURNING id) INSERT INTO outbox TABLE placed"
