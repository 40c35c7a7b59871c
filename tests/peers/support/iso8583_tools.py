"""ISO 8583 as pyiso8583 and tshark's dissector implement it.

The field table is pyiso8583's own for ISO 8583:1987, changed only where UnionPay's profile differs.
"""

import copy
import functools
import subprocess

from iso8583.specs import default

# Field number: (digits of the length prefix, maximum length), for UnionPay's private fields and those that pyiso8583 defines
# differently.
PROFILE = {
    "48": (3, 512),
    "54": (3, 120),
    "55": (3, 255),
    "56": (3, 512),
    "57": (3, 100),
    "59": (3, 600),
    "60": (3, 100),
    "61": (3, 200),
    "62": (3, 200),
    "63": (3, 512),
    "104": (3, 512),
    "113": (3, 512),
    "116": (3, 512),
    "117": (3, 256),
    "121": (3, 100),
    "122": (3, 100),
    "123": (3, 100),
    "125": (3, 256),
    "126": (3, 256),
}

DIGITS = "2 3 4 5 6 7 9 10 11 12 13 14 15 16 18 19 22 23 25 26 32 33 53 70 90 99 100".split()
TRACKS = ["35", "36"]
BINARY = ["52", "55", "64", "96", "128"]
ALPHANUMERIC = ["37", "38", "39", "49", "50", "51"]
TEXT = "41 42 43 44 45 48 54 56 57 59 60 61 62 63 102 103 104 113 116 117 121 122 123 125 126".split()
FIELDS = DIGITS + TRACKS + BINARY + ALPHANUMERIC + TEXT + ["28"]
TYPES = "0100 0110 0200 0210 0220 0221 0230 0420 0421 0430 0800 0810 0820 0830".split()
VARIABLE_DIGITS = {"2", "32", "33", "35", "36", "99", "100"}


@functools.cache
def specification(coding):
    spec = copy.deepcopy(default)
    for number, (digits, longest) in PROFILE.items():
        spec[number].update(len_type=digits, max_len=longest)
    for number in TEXT:
        # GBK passes through as bytes.
        spec[number]["data_enc"] = "latin-1"
    if coding == "text":
        for number in ["p", "1"] + BINARY:
            if number != "55":
                spec[number].update(data_enc="ascii", max_len=2 * spec[number]["max_len"])
    if coding == "packed":
        spec["t"].update(data_enc="b", max_len=2)
        for number in FIELDS:
            field = spec[number]
            if field["len_type"]:
                field.update(len_enc="bcd", len_type=(field["len_type"] + 1) // 2)
            if number in DIGITS + TRACKS:
                side = "right_pad" if number in VARIABLE_DIGITS else "left_pad"
                field.update({"data_enc": "b", "len_count": "nibbles", side: "0"})
    return spec


def tshark_fields(capture, port, coding):
    """Yields the message type, errors and fields that tshark shows for each segment of a capture."""
    charset = "in nibbles" if coding == "packed" else "as ASCII Characters"
    binary = "represented as Hex Ascii characters" if coding == "text" else "not encoded"
    bits = range(2, 129)
    command = ["tshark", "-r", capture, "-d", f"tcp.port=={port},iso8583", "-T", "fields", "-E", "separator=/t"]
    command += ["-o", f"iso8583.charset:Digits represented {charset}", "-o", f"iso8583.binencode:Bin data {binary}"]
    command += ["-o", "iso8583.len_endian:Big endian", "-e", "iso8583.mti"]
    command += ["-e", "iso8583.MALFORMED", "-e", "_ws.malformed", "-e", "_ws.expert.message"]
    command += [word for bit in bits for word in ("-e", f"iso8583.bit{bit}")]
    lines = subprocess.run(command, check=True, capture_output=True, text=True).stdout.removesuffix("\n").split("\n")
    for kind, *values in (line.split("\t") for line in lines):
        faults, values = values[:3], values[3:]
        yield kind, [f for f in faults if f], {str(bit): v for bit, v in zip(bits, values) if v}


def skipped_by_tshark(coding, message):
    """Whether tshark's dissector skips this message.

    Even with binary bitmaps it reads 16 bytes as text, and rejects the message if they happen to decode to 16 bytes of
    UTF-8.
    """
    text = bytes.fromhex(message)[4:20].split(b"\0")[0].decode("ascii", "replace").encode()
    return coding != "text" and len(text) == 16 and not all(c in b"0123456789abcdefABCDEF" for c in text)
