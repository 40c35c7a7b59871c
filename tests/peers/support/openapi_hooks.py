"""Hooks for schemathesis: test data, request signing and response checks.

test_openapi.py starts schemathesis, which loads this module. OPENAPI_PEER_PREPARED names a file with the prepared test
data. Some generated values are replaced by existing ids, because otherwise nearly every response would be a 404.
"""

import base64
import hashlib
import hmac
import itertools
import json
import os
import re
import secrets
import time
import urllib.parse

import requests
import schemathesis
from http_message_signatures import HTTPMessageSigner, HTTPSignatureKeyResolver, algorithms
from schemathesis.core.failures import AcceptedNegativeData

from support import development

with open(os.environ["OPENAPI_PEER_PREPARED"]) as file:
    PREPARED = json.load(file)

NUMBER = re.compile(r"(tel:)?([+]86)?(86)?1[0-9]{10}")
IDENTITY = re.compile(r"[A-Z][0-9]{17}-[0-9]{2}-[0-9]{5}")
DIGITS = re.compile(r"[0-9]{6}")
# Error codes of rules that a schema cannot express, with the fields they apply to (None: any field). Examples: rules between fields,
# allowed characters, the earliest year, issued cursors, check digits, and versions that read from 0 but are set from 1.
NON_SCHEMA_ERRORS = {
    "conflicting_fields": None,
    # `node` must be a current member of the group, and only the national platform has the `area` nation.
    "invalid_choice": {"holder_checked", "fallback", "auto", "node", "area", "booked_in"} | {"bank_name", "mandate.bank_name"},
    "invalid_cursor": None,
    # The document gives no pattern for the query parameters sp_id and order_id.
    "invalid_id": {"account_ids", "difference_ids", "order_ids", "settlement_ids", "sp_id", "order_id"},
    "invalid_number_plan": None,
    "invalid_policy": None,
    "invalid_text": None,
    "invalid_time": None,
    # The form of a key's secret or public key depends on its algorithm. JSON Schema has no format for the IP networks in `from`.
    # A portable pattern cannot exclude the all-zero ids of `traceparent`.
    "invalid_value": {"secret", "public_key", "from", "payment_code", "traceparent", "credit_code"}
    | {"profile.credit_code", "id_number"}
    | {"settle.reserve_ppm", "rules.ppm", "rules.tiers.ppm", "shares.ppm", "channel_fees.ppm"},
    "missing_field": None,
    "nothing_to_change": None,
    "out_of_range": {"version", "bytes_max", "from"},
    "weak_password": None,
}

# Endpoints whose callers sign with a shared key: the bank, the ISMP, the UPP, the SMSC and voice gateways.
SHARED_KEY_PATHS = ("/v1/bank/", "/v1/ismp/", "/v1/upp/", "/v1/sms/", "/v1/ivr/")

keys = (f"openapi-{number}" for number in itertools.count(1))


def existing_value(value):
    """Replaces four in five generated phone numbers and ids by existing ones."""
    if not isinstance(value, str):
        return value
    # The choice depends only on the value, so that a run is reproducible.
    pick = hashlib.sha256(value.encode()).digest()
    if pick[0] < 51:
        return value

    def one_of(known):
        return known[pick[1] % len(known)] if known else value

    if NUMBER.fullmatch(value):
        return one_of(PREPARED["numbers"])
    if IDENTITY.fullmatch(value):
        return one_of(PREPARED["identities"].get(value[0], []))
    return value


def substitute(value, name=""):
    if isinstance(value, dict):
        return {name: substitute(inner, name) for name, inner in value.items()}
    if isinstance(value, list):
        return [substitute(inner) for inner in value]
    if name == "payment_password" and isinstance(value, str) and DIGITS.fullmatch(value):
        return PREPARED["password"]
    return existing_value(value)


@schemathesis.hook
def map_path_parameters(context, path_parameters):
    return substitute(path_parameters)


@schemathesis.hook
def map_query(context, query):
    return substitute(query)


@schemathesis.hook
def map_body(context, body):
    return substitute(body)


@schemathesis.hook
def map_headers(context, headers):
    """Gives each request a unique idempotency key, since a reused key would be refused before anything else is tested."""
    headers = dict(headers or {})
    if re.fullmatch("[!-~]{1,64}", str(headers.get("Idempotency-Key", ""))):
        headers["Idempotency-Key"] = next(keys)
    return headers


class KeyResolver(HTTPSignatureKeyResolver):
    def resolve_private_key(self, key_id):
        return bytes.fromhex(PREPARED["sp_secret"])


class Message:
    """A request in the form that http-message-signatures expects, with its digest already set."""

    def __init__(self, method, url, headers):
        self.method, self.url, self.headers = method, url, headers


class SigningAuth(requests.auth.AuthBase):
    """Signs requests to endpoints that require a signature, and adds a built-in user's token to the others."""

    def __call__(self, request):
        path = urllib.parse.urlsplit(request.url).path
        # Only the fuzzing phase calls `map_headers`, and a replay for a locked password gets 504.
        if isinstance(self.body(request), bytes) and b"payment_password" in self.body(request):
            if re.fullmatch("[!-~]{1,64}", str(request.headers.get("Idempotency-Key", ""))):
                request.headers["Idempotency-Key"] = secrets.token_hex(12)
        # A request with an unprintable header value cannot be signed.
        signable = all(str(value).isprintable() for value in request.headers.values())
        if path.startswith("/v1/sp/") and signable:
            self.sign_rfc9421(request)
        elif path.startswith(SHARED_KEY_PATHS):
            request.headers["mpss-signature"] = self.shared_key_signature(request)
        else:
            request.headers.update(development.bearer(development.default_token(request.method, path, request.body)))
        return request

    @staticmethod
    def body(request):
        body = request.body or b""
        return body.encode() if isinstance(body, str) else body

    def shared_key_signature(self, request):
        """Returns the `mpss-signature` header of the bank, the UPP and the SMSC."""
        url = urllib.parse.urlsplit(request.url)
        target = url.path + (f"?{url.query}" if url.query else "")
        keys = PREPARED["partner_keys"].get(url.path.split("/")[2], PREPARED["partner_keys"]["bank"])
        at = int(time.time() * 1000)
        if "idempotency-key" in request.headers:
            target += "\n" + str(request.headers["idempotency-key"]).strip(" \t")
        content = f"{at}\n{request.method}\n{target}\n".encode() + self.body(request)
        return f"t={at}" + "".join(f",v1={hmac.new(bytes.fromhex(key), content, hashlib.sha256).hexdigest()}" for key in keys)

    def sign_rfc9421(self, request):
        """Signs the request with http-message-signatures."""
        covered = ["@method", "@target-uri"]
        if request.method == "GET":
            request.headers.pop("Content-Digest", None)
        else:
            digest = base64.b64encode(hashlib.sha256(self.body(request)).digest()).decode()
            request.headers["Content-Digest"] = f"sha-256=:{digest}:"
            expected = ("content-type", "content-digest", "idempotency-key")
            covered += [name for name in expected if name in request.headers]
        signer = HTTPMessageSigner(signature_algorithm=algorithms.HMAC_SHA256, key_resolver=KeyResolver())
        message = Message(request.method, request.url, dict(request.headers))
        options = {"key_id": PREPARED["sp_key_id"], "nonce": secrets.token_hex(12), "label": "sig1"}
        options["use_existing_digest"] = "Content-Digest" in request.headers
        signer.sign(message, covered_component_ids=covered, **options)
        request.headers.update(message.headers)


schemathesis.auth.set_from_requests(SigningAuth())


def problem_of(response):
    try:
        return json.loads(response.content)
    except ValueError:
        return {}


def is_absent_province(response):
    """Whether this is the only acceptable 5xx: a 503 for a home province that the demo does not run."""
    problem = problem_of(response)
    named = re.match("province ([0-9]{2}) is not connected: ", str(problem.get("detail")))
    absent = named and named[1] not in PREPARED["provinces"]
    return response.status_code == 503 and problem.get("code") == "unavailable" and bool(absent)


@schemathesis.check
def no_server_error(ctx, response, case):
    """No response is a 5xx, except the 503 for an absent province."""
    if response.status_code >= 500 and not is_absent_province(response):
        raise AssertionError(f"{response.status_code}: {response.content[:300]!r}")


def is_non_schema_error(problem, case):
    """Whether the request was refused by a rule that the OpenAPI document cannot express."""
    code, field = problem.get("code"), problem.get("field")
    if code == "wrong_type":
        # JSON Schema treats 2.0 as an integer, but the API does not.
        whole = str(problem.get("detail")).startswith(("expected u", "expected i", "expected an integer")) or str(field).endswith("ppm")
        return whole and has_fraction(case.body)
    if case.path.endswith("/members/{msisdn}") and code in ("duplicate_field", "invalid_amount"):
        # A coverage rule names each fee item once, and its amounts are more than zero.
        return field in ("amount", "items")
    if case.path.startswith("/v1/corporate-customers/{id}/products") and code == "invalid_id":
        # The number of a corporate product, which is also the cursor of their list, is not a mobile number.
        return field in ("product", "cursor")
    if case.path == "/v1/blocklist" and code == "invalid_id":
        # A customer code has a check digit.
        return field in ("customer_code", "sp_id")
    if case.path.startswith("/v1/persons/{id}") and code == "invalid_id":
        # The id is a customer code.
        return True
    if case.path == "/v1/cluster/reencrypt" and code == "invalid_id":
        # The cursor is a customer code.
        return field == "cursor"
    if code == "invalid_value" and field == "quantity":
        # A charge states an amount or a quantity, not both.
        return isinstance(case.body, dict) and case.body.get("amount") is not None
    if case.media_type == "text/csv":
        # The columns of a CSV body are described only in prose.
        return code in ("unknown_field", "duplicate_field") or code in NON_SCHEMA_ERRORS
    return code in NON_SCHEMA_ERRORS and (NON_SCHEMA_ERRORS[code] is None or field in NON_SCHEMA_ERRORS[code])


def has_fraction(value):
    if isinstance(value, dict):
        return any(map(has_fraction, value.values()))
    if isinstance(value, list):
        return any(map(has_fraction, value))
    return isinstance(value, float)


@schemathesis.check
def valid_request_is_accepted(ctx, response, case):
    """A request that matches the schema gets a 400 only for a rule that the schema cannot express."""
    if not (case.meta and case.meta.generation.mode.is_positive) or response.status_code != 400:
        return
    problem = problem_of(response)
    if not is_non_schema_error(problem, case):
        raise AssertionError(f"a valid request was refused with {problem.get('code')}: {response.content[:300]!r}")


@schemathesis.check
def refusal_has_code(ctx, response, case):
    """Every refusal has a stable code and number, and a message in both languages."""
    if response.status_code < 400:
        return
    problem = problem_of(response)
    missing = [name for name in ("type", "title", "status", "code", "number", "detail_zh") if name not in problem]
    if missing or problem["status"] != response.status_code:
        raise AssertionError(f"{response.status_code} without {missing}: {response.content[:300]!r}")


def lacks_only_a_signature(failure, case):
    """True if the generated request is invalid only for lack of a signature header, which `SigningAuth` then adds."""
    components = set(re.findall(r"(?m)^\s*- (\w+): violates `(\w+)`", failure.message))
    if case.media_type == "application/octet-stream":
        # A body of any type is sent as bytes, and is therefore a valid file.
        components.discard(("body", "type"))
    lacks_header = "in header - violates `required`" in failure.message or components == {("header", "required")}
    if not lacks_header or not case.path.startswith(("/v1/sp/", *SHARED_KEY_PATHS)):
        return False
    required = {parameter.name.lower() for parameter in case.operation.headers if parameter.is_required}
    missing = required - {name.lower() for name in case.headers or {}}
    return missing <= {"mpss-signature", "signature", "signature-input", "content-digest"}


@schemathesis.hook
def filter_failure(context, failure, case, response):
    """Drops false reports of accepted invalid data.

    A file check and a batch return 200 and report the refusal in the body, for the file or for each line.
    Schemathesis does not count status 413 as a rejection.
    """
    if isinstance(failure, AcceptedNegativeData) and (response.status_code == 413 or lacks_only_a_signature(failure, case)):
        return False
    is_about_body = isinstance(failure, AcceptedNegativeData) and "body" in failure.message
    has_bad_line = case.path.endswith("-batches") and re.search(b'"status":4(00|29)', response.content)
    return not (is_about_body and (has_bad_line or b'"refusal":"file_incomplete"' in response.content))


@schemathesis.hook
def before_load_schema(_context, raw_schema):
    """Removes the bearer token requirement, which `test_access.py` checks for every operation."""
    for item in raw_schema["paths"].values():
        for operation in item.values():
            if operation.get("security") == [{"bearer": []}]:
                operation["security"] = []
