"""The cases of `mpss sp-conformance`."""

# Timeout of one run of all cases, in seconds.
SUITE_TIMEOUT = 1_200

WEBHOOK_CASES = "accepted resent response-lost several cancel unknown-members next-key"
FORGERY_CASES = "unsigned body key unknown-key old target digest-not-covered no-digest replayed"
REQUEST_CASES = "charge response-lost deferred node-crash refund reversal events signed nonces unique-ids"


def cases(group, names):
    return [f"{group}-{name}" for name in names.split()]


ALL_CASES = cases("webhook", WEBHOOK_CASES) + cases("forged", FORGERY_CASES) + cases("request", REQUEST_CASES)
# Cases of level "should": an SP may fail them and still pass the suite.
OPTIONAL_CASES = {"forged-replayed"}
