CREATE TABLE orders (id serial PRIMARY KEY);
CREATE TABLE outbox (order_id integer PRIMARY KEY);
-- This table stands for a payment service, which takes part in no transaction of the shop.
CREATE TABLE charges (order_id integer, idempotency_key text UNIQUE);
