#!/bin/sh
# The first sale of a province, as the built-in users of development mode: a merchant and a product, each approved by a second user,
# a subscriber with money, and the purchase. It is safe to run again: every request is idempotent.
set -eu
# api TOKEN PATH BODY
api() { curl -fsS "{{ url }}/v1/$2" ${1:+-H "Authorization: Bearer $1"} -H "Idempotency-Key: first-sale-$2" -H "Content-Type: application/json" -d "$3" | tee /dev/stderr; echo >&2; }
id() { found=$(grep -o '"[a-z]*_id":"[^"]*"' | head -n 1 | cut -d '"' -f 4); echo "$found"; test -n "$found"; }

merchant='{"name":"First shop","webhook_url":"http://127.0.0.1:9100/sps/first/webhooks"}'
# A new merchant waits for approval (202, approval_id). After that the same request returns the merchant.
shop=$(api dev-reviewer sps "$merchant" | id)
case $shop in M*)
    api dev-reviewer-2 "approvals/$shop/decision" '{"approved":true}' >/dev/null
    shop=$(api dev-reviewer sps "$merchant" | id)
esac
tea=$(api dev-reviewer products "{\"sp_id\":\"$shop\",\"title\":\"Tea\",\"application\":\"pay_per_use\",\"scope\":\"local\",\"price\":\"3.50\"}" | id)
api dev-reviewer-2 "products/$tea/review" '{"decision":"approve"}' | id
api dev-reviewer "products/$tea/publish" '{}' | id
wallet=$(api dev-channel accounts '{"msisdn":"{{ msisdn }}","kind":"virtual","payment_password":"482913"}' | id)
api dev-agent "accounts/$wallet/top-ups" '{"method":"cash","amount":"20.00"}' | id
api '' orders "{\"msisdn\":\"{{ msisdn }}\",\"product_id\":\"$tea\",\"quantity\":1,\"payment_password\":\"482913\",\"channel\":\"app\"}" | id
