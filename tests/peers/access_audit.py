"""The audit log, verified by hashlib and pyca/cryptography, and tampered with. Used by `access_peer.py`."""

import base64
import hashlib
import itertools
import json
import random
import tomllib
from pathlib import Path

from access_client import SOON, code_of, mpss
from play import expect, until


def root_of(lines):
    """RFC 6962, section 2.1."""
    if len(lines) == 1:
        return hashlib.sha256(b"\0" + lines[0]).digest()
    half = 1 << (len(lines) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + root_of(lines[:half]) + root_of(lines[half:])).digest()


def head_of(lines):
    return f"44.mpss.internal/audit\n{len(lines)}\n{base64.b64encode(root_of(lines)).decode()}\n"


class Audit:
    def __init__(self, demo):
        self.demo = demo
        keys = [self.mpss(f"audit key --config {demo.folder}/{province}-1.toml")[1] for province in ("00", "11", "51")]
        self.witnesses = " ".join(f"--witness {key}" for key in keys)

    def mpss(self, line):
        demo = self.demo
        return mpss(demo.program, line, MPSS_URL=demo.operator.url, MPSS_TOKEN=demo.tokens["nightly"], MPSS_CA=demo.ca)

    def verify(self):
        return self.mpss(f"audit verify {self.folder} {self.witnesses}")

    def export(self):
        tries = itertools.count()

        def cosigned():
            self.folder = Path(f"export-{next(tries)}")
            expect("mpss audit export", self.mpss(f"audit export {self.folder}")[::2], (0, ""))
            return self.verify()[0] == 0

        until("a checkpoint that all witnesses have cosigned", SOON, cosigned)
        self.lines = (self.folder / "lines.jsonl").read_bytes().splitlines()
        read = [json.loads(line) for line in self.lines]
        canonical = [json.dumps(line, sort_keys=True, separators=(",", ":"), ensure_ascii=False).encode() for line in read]
        expect("canonical lines", canonical == self.lines, True)
        expect("lines with a whole number", [line for line in self.lines if b'"1892200' in line], [])
        seen = {(line["act"], line["outcome"]) for line in read}
        wanted = {("subscriber.look", "looked"), ("policy.set", "refused"), ("person.sign_in", "refused"), ("person.role", "done")}
        expect("kinds of lines that are missing", wanted - seen, set())
        code, said, _ = self.mpss(f"audit export part --from {read[40]['at']} --to {read[50]['at']}")
        expect(f"a part: {said}", (code, "(n 1 to" in said), (0, False))
        return said

    def second_history(self):
        from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

        demo = self.demo
        key = Ed25519PrivateKey.from_private_bytes(bytes.fromhex(tomllib.loads((demo.folder / "44-1.toml").read_text())["audit"]["key"]))
        key_id = bytes.fromhex((self.folder / "keys.pem").read_text().split("+")[1])
        witness = demo.door("peer", "00", certificate=demo.stolen_certificate("44"))

        def show(lines, after):
            signature = base64.b64encode(key_id + key.sign(head_of(lines).encode())).decode()
            note, leaves = f"{head_of(lines)}\n— 44.mpss.internal/audit {signature}\n", [root_of([line]).hex() for line in lines[after:]]
            return witness.ask("POST /peer/v1/audit-checkpoints", None, {"checkpoint": note, "after": after, "leaves": leaves})

        other = [b"{}"] + self.lines[1:]
        expect("one line changed", code_of(show(other, len(other))), (422, "another_history"))
        longer = other + [b"{}"] * 200
        # The true log grows meanwhile, so the witness is asked how far it is.
        until("a longer history is refused", SOON, lambda: show(longer, show(longer, len(longer)).body["size"]).status == 422)
        demo.by("an", "POST /v1/witnessed/44/restart", None, "bao", "11")
        metrics = demo.door("metrics", "00").must("GET /metrics").splitlines()
        return "not cosigned by 00; " + next(line for line in metrics if line.startswith("mpss_audit_histories_refused_total{"))

    def without_a_node(self):
        from cryptography.hazmat.primitives.serialization import load_pem_public_key

        self.demo.end()
        head, signatures = (self.folder / "checkpoints").read_text().split("\n\n")
        expect("the head by hashlib", head_of(self.lines), head + "\n")
        blocks = (self.folder / "keys.pem").read_text().split("mpss.internal")[1:]
        for signature, block in zip(signatures.splitlines(), blocks, strict=True):
            load_pem_public_key(block.encode()).verify(base64.b64decode(signature.split()[2])[4:], f"{head}\n".encode())
        code, said, _ = self.verify()
        expect("exit code", code, 0)
        return f"{said}; hashlib reaches the same root"

    def tampered(self, bits):
        lines, dice = self.lines, random.Random(1)
        cases = [(lines[:7] + lines[8:], 7), (lines[:7] + [lines[8], lines[7]] + lines[9:], 7), (lines[:7] + [b"{}"] + lines[7:], 7)]
        cases += [(lines + [b"{}"], len(lines)), (lines[:-10], len(lines) - 10)]
        for place in dice.choices(range(len(lines)), k=bits):
            line = bytearray(lines[place])
            line[dice.randrange(len(line))] ^= 1 << dice.randrange(8)
            cases.append((lines[:place] + [line] + lines[place + 1 :], place))
        for changed, place in cases:
            (self.folder / "lines.jsonl").write_bytes(b"\n".join(changed) + b"\n")
            code, _, said = self.verify()
            expect(said, (code, f"line {place + 1} (" in said), (1, True))
        (self.folder / "proof").write_text("\n".join(["0", *(root_of([line]).hex() for line in changed)]))
        expect("with a proof to match", "do not give the signed root" in self.verify()[2], True)
        return f"{bits} bits turned; lines removed, exchanged, added, cut off: {len(cases)} of {len(cases)} found, each with its line"
