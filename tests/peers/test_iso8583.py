"""The ISO 8583 codec against two third-party implementations: pyiso8583 and tshark's dissector.

The codec is driven through the example `iso8583_lines`, which encodes or decodes one line at a time.
"""

import os
import random
import subprocess
import tempfile
from pathlib import Path

import iso8583
import pytest

from support.checks import expect
from support.iso8583_tools import (
    ALPHANUMERIC,
    BINARY,
    DIGITS,
    FIELDS,
    TRACKS,
    TYPES,
    VARIABLE_DIGITS,
    passed_over,
    shown_by_tshark,
    specification,
)

PORT = 8583
SEED = 8583
CODINGS = ["host", "packed", "text"]


class Filter:
    def __init__(self, path):
        self.process = subprocess.Popen([path], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()
        return self.process.stdout.readline().strip()

    def close(self):
        self.process.stdin.close()
        return self.process.wait()


def value(chance, number):
    """Characters for text; hexadecimal for binary fields, as the peer has them."""
    host = specification("host")[number]
    variable = host["len_type"] > 0
    length = chance.randint(1, host["max_len"]) if variable else host["max_len"]
    if number in BINARY:
        return chance.randbytes(length).hex().upper()
    if number == "28":
        return chance.choice("CD") + "".join(chance.choices("0123456789", k=length - 1))
    if number in DIGITS:
        return "".join(chance.choices("0123456789", k=length))
    if number in TRACKS:
        return "".join(chance.choices("0123456789=", k=length))
    if number in ALPHANUMERIC:
        return "".join(chance.choices("ABCxyz0189", k=length))
    return "".join(chance.choices([chr(c) for c in [*range(0x20, 0x7F), *range(0x80, 0xFF)]], k=length))


def raw(number, text):
    """A field's value as the filter has it."""
    return text.lower() if number in BINARY else text.encode("latin-1").hex()


def as_peer(number, text, coding):
    """The separator of tracks is the digit D where digits are packed."""
    return text.replace("=", "D") if coding == "packed" and number in TRACKS else text


def message(chance, coding):
    numbers = [n for n in chance.sample(FIELDS, chance.randint(1, len(FIELDS))) if (coding, n) != ("text", "55")]
    return chance.choice(TYPES), {n: value(chance, n) for n in sorted(numbers, key=int)}


def round_trip(codec, coding, kind, fields):
    spec = specification(coding)
    ours = codec.ask(f"encode {coding} {kind}" + "".join(f" {n}={raw(n, v)}" for n, v in fields.items()))
    assert not ours.startswith("error"), f"{coding} {kind}: {ours}"

    # What we wrote, it reads.
    read, _ = iso8583.decode(bytes.fromhex(ours), spec)
    expect(f"{coding} {kind}: type", read["t"], kind)
    got = {n: v.upper() if n in BINARY else v for n, v in read.items() if n.isdigit() and n != "1"}
    expect(f"{coding} {kind}: fields", got, {n: as_peer(n, v, coding) for n, v in fields.items()})

    # What it writes, we read; and it is the same, byte for byte.
    theirs, _ = iso8583.encode({"t": kind, **{n: as_peer(n, v, coding) for n, v in fields.items()}}, spec)
    expect(f"{coding} {kind}: bytes", ours, theirs.hex())
    back = codec.ask(f"decode {coding} {theirs.hex()}")
    expect(f"{coding} {kind}: read", back, kind + "".join(f" {n}={raw(n, v)}" for n, v in fields.items()))


def dissected(codec, coding, messages):
    """Every field that tshark shows of these messages, one message to a segment."""
    with tempfile.TemporaryDirectory() as folder:
        text, capture = os.path.join(folder, "dump"), os.path.join(folder, "pcap")
        with open(text, "w") as dump:
            for one in messages:
                frame = bytes.fromhex(codec.ask(f"frame {one}"))
                for at in range(0, len(frame), 16):
                    dump.write(f"{at:06x} " + " ".join(f"{b:02x}" for b in frame[at : at + 16]) + "\n")
        subprocess.run(["text2pcap", "-q", "-T", f"40000,{PORT}", text, capture], check=True, capture_output=True)
        yield from shown_by_tshark(capture, PORT, coding)


# What the dissector's table has otherwise than ISO 8583:1987 or UnionPay: tracks and 55 are text or
# binary to it, 53 has eight digits, 54 and 104 are shorter.
TSHARK_DIFFERS = {"35", "36", "53", "54", "55", "104"}


def differs(coding, number, text):
    # It fills an odd number of packed digits up at the left even where the length varies.
    # It also packs the sign of 28 as a digit.
    if coding == "packed" and number == "28":
        return True
    odd = coding == "packed" and number in VARIABLE_DIGITS and len(text) % 2 == 1
    return odd or number in TSHARK_DIFFERS


def told(number, text):
    """tshark prints text as UTF-8, so what is no ASCII would not come back."""
    return text if number in BINARY else "".join(c if c.isascii() else "?" for c in text)


@pytest.fixture
def codec(mpss):
    codec = Filter(Path(mpss).parent / "examples" / "iso8583_lines")
    yield codec
    assert codec.close() == 0


@pytest.mark.parametrize("coding", CODINGS)
def test_random_messages_match_pyiso8583_byte_for_byte(codec, coding):
    chance = random.Random(SEED)
    for _ in range(500):
        round_trip(codec, coding, *message(chance, coding))


@pytest.mark.parametrize("coding", CODINGS)
def test_tshark_shows_every_field_as_sent(codec, coding):
    chance = random.Random(SEED)
    sent = []
    for _ in range(100):
        kind, fields = message(chance, coding)
        # Shorter messages the dissector does not take for ISO 8583 at all, and it looks past the
        # end of one whose last field is short and packed; so there is always a MAC.
        fields |= {n: value(chance, n) for n in ("2", "4", "7", "11", "37", "41", "42", "128")}
        fields = {n: v for n, v in sorted(fields.items(), key=lambda item: int(item[0]))}
        fields = {n: told(n, v) for n, v in fields.items() if not differs(coding, n, v)}
        line = f"encode {coding} {kind}" + "".join(f" {n}={raw(n, v)}" for n, v in fields.items())
        one = codec.ask(line)
        if not passed_over(coding, one):
            sent.append((kind, fields, one))
    shown = list(dissected(codec, coding, [one for _, _, one in sent]))
    expect(f"tshark {coding}: messages", len(shown), len(sent))
    for (kind, fields, one), (got_kind, faults, got) in zip(sent, shown):
        expect(f"tshark {coding} {one}: faults", faults, [])
        expect(f"tshark {coding} {one}: type", got_kind, kind)
        expect(f"tshark {coding} {one}: fields", sorted(got), sorted(fields))
        for n, v in fields.items():
            # This version shows a stray character after eight raw bytes.
            shown = got[n][: len(v)] if n in BINARY else got[n]
            expect(f"tshark {coding} {one}: field {n}", shown.strip().upper(), v.strip().upper())
