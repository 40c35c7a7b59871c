"""The cases of `mpss sp-conformance`."""

# Timeout of one run of all cases, in seconds.
RUN = 1_200

TOLD = "accepted again answer-lost several cancel unknown-members next-key"
FORGED = "unsigned body key unknown-key old target digest-not-covered no-digest replayed"
ASKED = "charge answer-lost not-now over-a-crash refund reversal events signed nonces request-ids"


def cases(group, names):
    return [f"{group}-{name}" for name in names.split()]


EVERY_CASE = cases("told", TOLD) + cases("forged", FORGED) + cases("asked", ASKED)
# The only one whose failure alone is not the SP's failure.
SHOULD = {"forged-replayed"}
