"""The day-end close of provinces that disagree, and certificates that anybody can verify (accounting 9.12)."""

import base64
import hashlib
import json
import re
import subprocess

from accounting.demo import D1, D2, D
from accounting.door import SOON, settles
from accounting.midnight import nets
from play import Wrong, expect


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


def disagreement(demo):
    payments = visits(demo)
    path = f"/v1/accounting/days/{D}"

    def told():
        return [door.ask(f"GET {path}").body for door in demo.provinces.values()] + [demo.national.ask(f"GET /v1/positions/{D}").body]

    seen = settles("the close names every payment", told, lambda seen: all(payment in json.dumps(seen) for payment in payments))
    # Past positions_due, when the others are netted without whoever is not ready.
    demo.move(D1, "07:00:00")
    for code, province in demo.provinces.items():
        expect(f"the certificate of {code}", 400 <= province.ask(f"GET {path}/certificate").status < 500, True)
        expect(f"the day in {code} is certified", province.must(f"GET {path}")["status"] == "certified", False)
    return f"all {len(payments)} payments are named; the days are {[day['status'] for day in seen[:3]]}, nothing is signed"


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


def certificates(demo):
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
        done = subprocess.run([demo.program, "verify-close", *files, "--keys", "keys.json"], cwd=demo.folder, capture_output=True, text=True, timeout=SOON)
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
        raise Wrong(f"mpss verify-close must exit 1 and blame {name} alone: {code} {complaint}")
    return f"{len(files)} certificates, each with two signatures that jwcrypto takes; net sum 0.00; one byte changed: both refuse\n    {blamed[0]}"
