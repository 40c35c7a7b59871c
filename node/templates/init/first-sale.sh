#!/bin/sh
# The first sale of a province, in seven lines: a merchant, a product that somebody else approves, a subscriber with money,
# and the purchase. It may run again: the same request id gets the same answer.
set -eu
api() { curl -fsS "{{ url }}/v1/$1" -H "Idempotency-Key: first-sale-$1" -H "Content-Type: application/json" -d "$2" | tee /dev/stderr; echo >&2; }
id() { found=$(grep -o '"[a-z]*_id":"[^"]*"' | head -n 1 | cut -d '"' -f 4); echo "$found"; test -n "$found"; }

shop=$(api sps '{"name":"First shop","notice_url":"http://127.0.0.1:9100/sps/first/notices"}' | id)
tea=$(api products "{\"sp_id\":\"$shop\",\"title\":\"Tea\",\"application\":\"pay_per_use\",\"scope\":\"local\",\"price\":\"3.50\",\"uploaded_by\":\"alice\"}" | id)
api "products/$tea/review" '{"decision":"approve","reviewed_by":"bob"}' | id
api "products/$tea/publish" '{}' | id
wallet=$(api accounts '{"msisdn":"{{ msisdn }}","kind":"virtual","payment_password":"482913"}' | id)
api "accounts/$wallet/top-ups" '{"method":"cash","amount":"20.00","agent_id":"agent-1"}' | id
api orders "{\"msisdn\":\"{{ msisdn }}\",\"product_id\":\"$tea\",\"quantity\":1,\"payment_password\":\"482913\",\"channel\":\"app\"}" | id
