-- The purchase of the benchmark as an operator would write it for PostgreSQL: one call, one commit. It checks the account, its
-- daily limit and the SP, returns the same result for a repeated request id, and credits the SP. It has no HTTP, no password, no
-- webhook, no SMS and no charging record. Amounts are in fen.
CREATE TABLE accounts (
    id bigint PRIMARY KEY,
    is_open boolean NOT NULL DEFAULT true,
    balance bigint NOT NULL CHECK (balance >= 0),
    daily_limit bigint NOT NULL,
    used_on date NOT NULL DEFAULT current_date,
    used bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 70);

CREATE TABLE sps (
    id integer PRIMARY KEY,
    is_suspended boolean NOT NULL DEFAULT false,
    payable bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 30);

CREATE TABLE orders (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    request_id text NOT NULL UNIQUE,
    account bigint NOT NULL,
    sp integer NOT NULL,
    amount bigint NOT NULL,
    is_paid boolean NOT NULL,
    taken_at timestamptz NOT NULL DEFAULT now()
);

INSERT INTO accounts (id, balance, daily_limit) SELECT id, 500000, 500000 FROM generate_series(1, :accounts) AS id;
INSERT INTO sps (id) SELECT generate_series(1, :sps);

CREATE FUNCTION buy(request text, buyer bigint, seller integer, price bigint) RETURNS orders LANGUAGE plpgsql AS $$
DECLARE
    used_today bigint;
    may_pay boolean;
    taken orders;
BEGIN
    SELECT today, is_open AND balance >= price AND today + price <= daily_limit INTO used_today, may_pay
    FROM accounts, LATERAL (SELECT CASE used_on WHEN current_date THEN used ELSE 0 END) AS so_far (today)
    WHERE id = buyer FOR NO KEY UPDATE OF accounts;
    may_pay := coalesce(may_pay, false) AND EXISTS (SELECT FROM sps WHERE id = seller AND NOT is_suspended);

    INSERT INTO orders (request_id, account, sp, amount, is_paid) VALUES (request, buyer, seller, price, may_pay)
    ON CONFLICT (request_id) DO NOTHING RETURNING * INTO taken;
    IF NOT FOUND THEN
        SELECT * INTO taken FROM orders WHERE request_id = request;
    ELSIF may_pay THEN
        UPDATE accounts SET balance = balance - price, used_on = current_date, used = used_today + price WHERE id = buyer;
        -- Last, since its lock is the one that buyers wait for.
        UPDATE sps SET payable = payable + price WHERE id = seller;
    END IF;
    RETURN taken;
END $$;

VACUUM ANALYZE;
