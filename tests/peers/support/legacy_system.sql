-- An old payment system with :subscribers subscribers and as many ports, and the files that it writes for `mpss data import`.
-- The tables `telecom` and `mobile` hold the province's blocks of numbers. Subscriber i has the password password_of(i).
CREATE EXTENSION pgcrypto;

CREATE FUNCTION password_of(i bigint) RETURNS text LANGUAGE sql AS $$ SELECT lpad((i * 7919 % 1000000)::text, 6, '0') $$;
CREATE FUNCTION with_check_digit(digits text) RETURNS text LANGUAGE sql AS $$
    SELECT digits || substr('10X98765432', (sum(substr(digits, at, 1)::int * ((1 << (18 - at)) % 11)) % 11)::int + 1, 1)
    FROM generate_series(1, 17) at $$;

CREATE UNLOGGED TABLE port AS
SELECT i, prefix * 10000 + i % 10000 AS msisdn, CASE WHEN i % 10 = 9 THEN 'china-telecom' ELSE 'china-unicom' END AS operator,
       date '2020-01-01' + (i % 1000)::int AS date
FROM generate_series(0, :subscribers::bigint - 1) i JOIN mobile ON position = i / 10000;

-- Every tenth subscriber has come from another operator. In each hundred, the numbers 1 and 2 belong to one person.
CREATE UNLOGGED TABLE subscriber AS
SELECT i, CASE WHEN i % 10 = 9 THEN port.msisdn ELSE prefix * 10000 + i % 10000 END AS msisdn,
       (ARRAY['md5', 'sha256', 'sm3'])[i % 3 + 1] AS algorithm, i % 2 = 0 AS is_salt_first, left(md5(i::text), 8) AS salt,
       CASE WHEN i % 100 = 2 THEN i - 1 ELSE i END AS person
FROM port JOIN telecom ON position = i / 10000;

CREATE UNLOGGED TABLE account AS
SELECT left(kind, 1) || i AS legacy_id, msisdn, kind,
       CASE WHEN i % 100 IN (50, 51) THEN 'frozen' ELSE 'active' END AS status,
       CASE i % 100 WHEN 50 THEN 'subscriber' WHEN 51 THEN 'back_office' END AS frozen_by,
       kind = 'virtual' AS is_default,
       CASE WHEN kind <> 'virtual' THEN 0 WHEN i = 77 THEN 90000000 ELSE 1000 + i % 5000 END AS balance_fen,
       CASE WHEN kind <> 'virtual' THEN 0 WHEN i % 4 = 0 THEN 500 ELSE 1000 + i % 5000 END AS cash_fen,
       CASE WHEN i % 20 = 7 THEN 5000 END AS daily_limit_fen,
       date '2015-01-01' + (i % 3000)::int AS opened_on,
       CASE kind WHEN 'communication' THEN 'postpaid' WHEN 'bank' THEN 'real_time' END AS funding,
       CASE kind WHEN 'bank' THEN '01020000' END AS bank,
       CASE kind WHEN 'bank' THEN (9000000000000000 + i)::text END AS card_token,
       CASE kind WHEN 'bank' THEN lpad((i % 10000)::text, 4, '0') END AS card_last_four
FROM subscriber, unnest(ARRAY['virtual', 'communication', 'bank']) kind
WHERE kind <> 'bank' OR i % 2 = 0;

CREATE TABLE sp AS
SELECT 'S' || i AS legacy_id, '旧商户' || i AS name, 'https://sp.example/' || i AS webhook_url, 'b' AS grade,
       'old:ed25519:d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a' AS public_keys,
       '旧商户有限公司' AS payout_name, '102100099996' AS payout_bank, (6222000000000000 + i)::text AS payout_number,
       6000 AS fee_ppm, CASE WHEN i = 1 THEN -2500 ELSE 10000 * i END AS owed_fen, 100 * (i - 1) AS reserve_fen
FROM generate_series(1, 3) i;

COPY (SELECT msisdn, operator, date FROM port ORDER BY msisdn) TO STDOUT (FORMAT csv, HEADER) \g ported.csv
COPY (
    SELECT msisdn, CASE WHEN person % 5 = 0 THEN 'full' ELSE 'basic' END AS tier, CASE WHEN i % 50 = 3 THEN 'en' ELSE 'zh' END AS language,
           algorithm || CASE WHEN is_salt_first THEN '(salt+password)' ELSE '(password+salt)' END AS password_scheme, salt AS password_salt,
           CASE WHEN i % 100 <> 60 THEN
               encode(digest(CASE WHEN is_salt_first THEN salt || password_of(i) ELSE password_of(i) || salt END, algorithm), 'hex')
           END AS password_hash,
           '欧阳晓岚' AS full_name,
           with_check_digit('440106' || to_char(date '1950-01-01' + (person / 1000)::int, 'YYYYMMDD') || lpad((person % 1000)::text, 3, '0')) AS id_number,
           date '2040-01-31' AS valid_until, i % 100 = 70 AS loss_reported,
           CASE WHEN i % 10 = 4 THEN 700 ELSE 0 END AS spent_fen, CASE WHEN i % 10 = 4 THEN 300 ELSE 0 END AS spent_this_year_fen
    FROM subscriber ORDER BY msisdn
) TO STDOUT (FORMAT csv, HEADER, ENCODING 'GB18030') \g subscribers.csv
COPY (SELECT * FROM account ORDER BY msisdn) TO STDOUT (FORMAT csv, HEADER) \g accounts.csv
COPY sp TO STDOUT (FORMAT csv, HEADER) \g sps.csv

COPY (
    SELECT 'ported', count(*), 0 FROM port UNION ALL SELECT 'subscribers', count(*), 0 FROM subscriber
    UNION ALL SELECT 'accounts', count(*), sum(balance_fen) FROM account UNION ALL SELECT 'sps', count(*), sum(owed_fen + reserve_fen) FROM sp
) TO STDOUT (FORMAT csv) \g totals
COPY (SELECT i, msisdn, password_of(i) FROM subscriber WHERE i < 100) TO STDOUT (FORMAT csv) \g passwords
