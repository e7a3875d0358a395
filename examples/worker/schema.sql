CREATE TABLE orders (id bigint PRIMARY KEY);
CREATE TABLE outbox (order_id bigint PRIMARY KEY);
-- This table stands for a payment service, which takes part in no transaction of the shop.
CREATE TABLE charges (order_id bigint, idempotency_key text UNIQUE);
