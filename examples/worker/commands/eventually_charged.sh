#!/bin/sh
# When the workers have emptied the outbox, each order has one charge.
set -e
ask() { psql -XAt "$DATABASE" -c "$1"; }

until [ "$(ask 'SELECT count(*) FROM outbox')" = 0 ]; do sleep 1; done
wrong=$(ask "SELECT format('order %s was charged %s times', id, count(order_id))
  FROM orders LEFT JOIN charges ON order_id = id GROUP BY id HAVING count(order_id) <> 1 ORDER BY id LIMIT 1")
echo "$wrong"
[ -z "$wrong" ]
