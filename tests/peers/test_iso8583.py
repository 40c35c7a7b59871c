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
    skipped_by_tshark,
    tshark_fields,
    specification,
)

PORT = 8583
SEED = 8583
CODINGS = ["host", "packed", "text"]


class CodecProcess:
    def __init__(self, path):
        self.process = subprocess.Popen([path], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def request(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()
        return self.process.stdout.readline().strip()

    def close(self):
        self.process.stdin.close()
        return self.process.wait()


def value(rng, number):
    """Returns a random field value in pyiso8583's form: characters for text, hexadecimal for binary fields."""
    host = specification("host")[number]
    variable = host["len_type"] > 0
    length = rng.randint(1, host["max_len"]) if variable else host["max_len"]
    if number in BINARY:
        return rng.randbytes(length).hex().upper()
    if number == "28":
        return rng.choice("CD") + "".join(rng.choices("0123456789", k=length - 1))
    if number in DIGITS:
        return "".join(rng.choices("0123456789", k=length))
    if number in TRACKS:
        return "".join(rng.choices("0123456789=", k=length))
    if number in ALPHANUMERIC:
        return "".join(rng.choices("ABCxyz0189", k=length))
    return "".join(rng.choices([chr(c) for c in [*range(0x20, 0x7F), *range(0x80, 0xFF)]], k=length))


def raw(number, text):
    """Converts a field value to the form that `iso8583_lines` uses."""
    return text.lower() if number in BINARY else text.encode("latin-1").hex()


def as_pyiso8583(number, text, coding):
    """Converts a field value for pyiso8583. In packed digits, the track separator is D."""
    return text.replace("=", "D") if coding == "packed" and number in TRACKS else text


def message(rng, coding):
    numbers = [n for n in rng.sample(FIELDS, rng.randint(1, len(FIELDS))) if (coding, n) != ("text", "55")]
    return rng.choice(TYPES), {n: value(rng, n) for n in sorted(numbers, key=int)}


def round_trip(codec, coding, kind, fields):
    spec = specification(coding)
    ours = codec.request(f"encode {coding} {kind}" + "".join(f" {n}={raw(n, v)}" for n, v in fields.items()))
    assert not ours.startswith("error"), f"{coding} {kind}: {ours}"

    # pyiso8583 decodes our encoding.
    read, _ = iso8583.decode(bytes.fromhex(ours), spec)
    expect(f"{coding} {kind}: type", read["t"], kind)
    got = {n: v.upper() if n in BINARY else v for n, v in read.items() if n.isdigit() and n != "1"}
    expect(f"{coding} {kind}: fields", got, {n: as_pyiso8583(n, v, coding) for n, v in fields.items()})

    # Its encoding equals ours byte for byte, and our codec decodes it.
    theirs, _ = iso8583.encode({"t": kind, **{n: as_pyiso8583(n, v, coding) for n, v in fields.items()}}, spec)
    expect(f"{coding} {kind}: bytes", ours, theirs.hex())
    back = codec.request(f"decode {coding} {theirs.hex()}")
    expect(f"{coding} {kind}: read", back, kind + "".join(f" {n}={raw(n, v)}" for n, v in fields.items()))


def dissected(codec, coding, messages):
    """Yields tshark's dissection of these messages, one message per segment."""
    with tempfile.TemporaryDirectory() as directory:
        text, capture = os.path.join(directory, "dump"), os.path.join(directory, "pcap")
        with open(text, "w") as dump:
            for one in messages:
                frame = bytes.fromhex(codec.request(f"frame {one}"))
                for at in range(0, len(frame), 16):
                    dump.write(f"{at:06x} " + " ".join(f"{b:02x}" for b in frame[at : at + 16]) + "\n")
        subprocess.run(["text2pcap", "-q", "-T", f"40000,{PORT}", text, capture], check=True, capture_output=True)
        yield from tshark_fields(capture, PORT, coding)


# Fields that the dissector defines differently from ISO 8583:1987 or UnionPay: it treats tracks and 55 as text or binary, 53 has
# eight digits, and 54 and 104 are shorter.
TSHARK_DIFFERS = {"35", "36", "53", "54", "55", "104"}


def differs(coding, number, text):
    # tshark left-pads an odd number of packed digits even in variable-length fields, and packs the sign of 28 as a digit.
    if coding == "packed" and number == "28":
        return True
    odd = coding == "packed" and number in VARIABLE_DIGITS and len(text) % 2 == 1
    return odd or number in TSHARK_DIFFERS


def ascii_only(number, text):
    """Replaces non-ASCII characters, which would not survive tshark's UTF-8 output."""
    return text if number in BINARY else "".join(c if c.isascii() else "?" for c in text)


@pytest.fixture
def codec(mpss):
    codec = CodecProcess(Path(mpss).parent / "examples" / "iso8583_lines")
    yield codec
    assert codec.close() == 0


@pytest.mark.parametrize("coding", CODINGS)
def test_random_messages_match_pyiso8583_byte_for_byte(codec, coding):
    rng = random.Random(SEED)
    for _ in range(500):
        round_trip(codec, coding, *message(rng, coding))


@pytest.mark.parametrize("coding", CODINGS)
def test_tshark_shows_every_field_as_sent(codec, coding):
    rng = random.Random(SEED)
    sent = []
    for _ in range(100):
        kind, fields = message(rng, coding)
        # The dissector does not recognize shorter messages, and reads past the end of one whose last field is short and packed. Every
        # message therefore has these fields, including a MAC.
        fields |= {n: value(rng, n) for n in ("2", "4", "7", "11", "37", "41", "42", "128")}
        fields = {n: v for n, v in sorted(fields.items(), key=lambda item: int(item[0]))}
        fields = {n: ascii_only(n, v) for n, v in fields.items() if not differs(coding, n, v)}
        line = f"encode {coding} {kind}" + "".join(f" {n}={raw(n, v)}" for n, v in fields.items())
        one = codec.request(line)
        if not skipped_by_tshark(coding, one):
            sent.append((kind, fields, one))
    shown = list(dissected(codec, coding, [one for _, _, one in sent]))
    expect(f"tshark {coding}: messages", len(shown), len(sent))
    for (kind, fields, one), (got_kind, errors, got) in zip(sent, shown):
        expect(f"tshark {coding} {one}: errors", errors, [])
        expect(f"tshark {coding} {one}: type", got_kind, kind)
        expect(f"tshark {coding} {one}: fields", sorted(got), sorted(fields))
        for n, v in fields.items():
            # This version shows a stray character after eight raw bytes.
            shown = got[n][: len(v)] if n in BINARY else got[n]
            expect(f"tshark {coding} {one}: field {n}", shown.strip().upper(), v.strip().upper())
