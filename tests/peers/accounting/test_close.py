"""The day-end close of provinces that disagree, and certificates that anybody can verify (accounting 9.12)."""

import base64
import hashlib
import json
import re
import subprocess

import pytest

from accounting.demo import D1, D2, D, Demo
from accounting.door import becomes, settles
from accounting.steps import nets
from support.checks import TIMEOUT, CheckFailed, expect


def visits(demo):
    """On D, which is then cut, 51 buys at 44 three times and 44 at 11 once; the ids of the payments."""
    here, away, north = demo.here, demo.away, demo.provinces["11"]
    film, book = here.product(here.sp("films"), 8000, scope="roaming"), north.product(north.sp("books"), 1234, scope="roaming")
    visitor, traveller = away.subscriber(50_000), here.subscriber(50_000)
    demo.move(D)
    orders = [(here, here.buy(visitor, film)) for _ in range(3)] + [(north, north.buy(traveller, book))]
    payments = [province.must(f"GET /v1/orders/{order}")["payment_id"] for province, order in orders]
    demo.move(D1, "00:10:00")
    return payments


@pytest.fixture
def faulty_demo(mpss, workdir):
    """A country in which 44 does not book what visitors have paid at home. Needs a build with the feature `mutants`."""
    with Demo(mpss, workdir, "--break", "books") as demo:
        yield demo


def test_disagreeing_provinces_are_not_netted_or_certified(faulty_demo):
    demo = faulty_demo
    here, away, payments, path = demo.here, demo.away, visits(demo)[:3], f"/v1/accounting/days/{D}"
    named = lambda: sorted(set(re.findall(r"P\d{17}-\d\d-\d{5}", json.dumps(here.ask(f"GET {path}").body.get("disagreements")))))
    becomes("the payments that the close names", named, sorted(payments))
    # The totals are asked again and again while they differ; one round is these, and the questions for lines.
    questions = [1 + questions_for_lines(province) for province in (here, away)]
    expect(f"{questions} questions to the two sides are three at most", max(questions) <= 3, True)
    settles("the alarm close_failed", here.alarms, lambda alarms: "close_failed" in alarms)

    # Past positions_due the others are netted without a province that is not ready.
    demo.move(D1, "07:00:00")
    settles("the others are netted", lambda: demo.national.ask(f"GET /v1/positions/{D}").body, lambda seen: seen.get("netted"))
    expect("what is netted", nets(demo, D), {})
    expect("the day in 44, and its certificate", (here.must(f"GET {path}")["status"], here.ask(f"GET {path}/certificate").status // 100), ("cut", 4))


def questions_for_lines(province):
    metrics = "".join(province.once(url, "GET /metrics").body.decode() for url in province.urls)
    return sum(map(int, re.findall(r'^mpss_http_requests_total.*/peer/v1/clearing/[^"]*/buckets/.* (\d+)$', metrics, re.MULTILINE)))


def decoded(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def signers(certificate, keys):
    """The ids of the keys whose signatures jwcrypto finds good."""
    from jwcrypto import jwk, jws

    good = []
    for signature in certificate["signatures"]:
        header = json.loads(decoded(signature["protected"])) | signature.get("header", {})
        public = base64.urlsafe_b64encode(bytes.fromhex(keys[header["kid"]]["public_key"])).rstrip(b"=").decode()
        token = jws.JWS()
        token.deserialize(json.dumps(certificate | {"signatures": [signature]}))
        try:
            token.verify(jwk.JWK(kty="OKP", crv="Ed25519", x=public), alg="EdDSA")
            good.append(header["kid"])
        except jws.InvalidJWSSignature:
            pass
    return good


def test_close_certificates_verify_and_a_changed_one_is_refused(demo):
    visits(demo)
    demo.move(D2, "00:10:00")
    shown = [door.must("GET /v1/keys") for door in (demo.national, *demo.provinces.values())]
    listed = [key for one in shown for key in one["keys"]]
    keys = {key["key_id"]: key for key in listed}
    (demo.folder / "keys.json").write_text(json.dumps({"keys": listed}))
    files = {}
    for code, province in demo.provinces.items():
        for day in (D, D1):
            province.status_of(f"/v1/accounting/days/{day}", "certified")
            certificate = files[f"{code}-{day}.json"] = province.must(f"GET /v1/accounting/days/{day}/certificate")
            expect(f"good signatures of {code} on {day}", len(set(signers(certificate, keys))), 2)
            (demo.folder / f"{code}-{day}.json").write_text(json.dumps(certificate))
        before, after = (decoded(files[f"{code}-{day}.json"]["payload"]) for day in (D, D1))
        expect(f"the second certificate of {code} names the first", hashlib.sha256(before).hexdigest().encode() in after, True)
    expect("the nets", nets(demo, D), {"11": 1234, "44": 24_000 - 1234, "51": -24_000})

    def verify():
        done = subprocess.run([demo.program, "verify-close", *files, "--keys", "keys.json"], cwd=demo.folder, capture_output=True, text=True, timeout=TIMEOUT)
        return done.returncode, (done.stdout + done.stderr).splitlines()

    code, said = verify()
    expect(f"mpss verify-close {said}", code, 0)
    name = f"44-{D1}.json"
    payload = bytearray(decoded(files[name]["payload"]))
    payload[re.search(rb'_fen": ?[1-9]\d', payload).end() - 1] ^= 1
    forged = files[name] | {"payload": base64.urlsafe_b64encode(payload).rstrip(b"=").decode()}
    (demo.folder / name).write_text(json.dumps(forged))
    expect("signatures that jwcrypto finds good on the changed one", signers(forged, keys), [])
    code, complaint = verify()
    blamed = [line for line in complaint if line not in said and any(file in line for file in files)]
    if code != 1 or not blamed or not all(name in line for line in blamed):
        raise CheckFailed(f"mpss verify-close must exit 1 and blame {name} alone: {code} {complaint}")
