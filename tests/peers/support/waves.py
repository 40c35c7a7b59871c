"""The files of `mpss data import`: their manifest, and millions of invented subscribers, which PostgreSQL would write too slowly."""

import csv
import datetime
import hashlib
from pathlib import Path

from support.compliance import NAME
from support.secure_demo import PASSWORD

# The block in which tests open accounts through the API.
NATIVE_PREFIX = 1892200
ID_WEIGHTS = [pow(2, 17 - at, 11) for at in range(17)]


def prefixes_of(operator):
    """Returns the first seven digits of each block of 10 000 numbers that one operator has in province 44, in order."""
    with open(Path(__file__).parent / "../../../routing/data/number-ranges.csv") as file:
        ranges = [row for row in csv.DictReader(file) if (row["province"], row["operator"]) == ("44", f"china-{operator}")]
    return [prefix for row in ranges for prefix in range(int(row["first_prefix"]), int(row["last_prefix"]) + 1)]


def write_manifest(directory, day, totals, gb18030=()):
    """The cut-off is the start of `day`. `totals` has the rows and the sum of each file."""
    text = f'source = "old"\ncut_off = {day}T00:00:00+08:00\n'
    for name, (rows, sum_fen) in totals.items():
        with open(directory / f"{name}.csv", "rb") as file:
            sha256 = hashlib.file_digest(file, "sha256").hexdigest()
        text += f'[{name}]\nencoding = "{"gb18030" if name in gb18030 else "utf-8"}"\nsha256 = "{sha256}"\nrows = {rows}\nsum_fen = {sum_fen}\n'
    (directory / "manifest.toml").write_text(text)


def weighted_sum(digits, weights):
    return sum(int(digit) * weight for digit, weight in zip(digits, weights))


class FullWave:
    """Subscribers with a verified name and document, the hash of `PASSWORD`, a wallet and a phone-bill account. Half have a card.

    The files are written into a subdirectory of `parent`, unless it has them already.
    """

    def __init__(self, parent, subscribers):
        self.subscribers, self.directory = subscribers, parent / f"full-{subscribers}"
        self.prefixes = [prefix for prefix in prefixes_of("telecom") if prefix != NATIVE_PREFIX]
        # The manifest is written last.
        if not (self.directory / "manifest.toml").exists():
            self.directory.mkdir(parents=True, exist_ok=True)
            self.write()

    def msisdn(self, index):
        return f"{self.prefixes[index // 10_000]}{index % 10_000:04}"

    def write(self):
        sum_fen, serial_sums = 0, [weighted_sum(f"{serial:03}", ID_WEIGHTS[14:]) for serial in range(1000)]
        create = lambda name: open(self.directory / name, "w", encoding="utf-8")
        with create("subscribers.csv") as subscribers, create("accounts.csv") as accounts:
            subscribers.write("msisdn,tier,password_scheme,password_salt,password_hash,full_name,id_number,valid_until\n")
            accounts.write("legacy_id,msisdn,kind,status,balance_fen,opened_on,funding,bank,card_token,card_last_four\n")
            for index in range(self.subscribers):
                # A thousand persons share a district and a date of birth.
                group, serial = divmod(index, 1000)
                if serial == 0:
                    born = f"{440103 + group // 10_000}{datetime.date(1950, 1, 1) + datetime.timedelta(group % 10_000):%Y%m%d}"
                    born_sum = weighted_sum(born, ID_WEIGHTS)
                id_number = f"{born}{serial:03}{'10X98765432'[(born_sum + serial_sums[serial]) % 11]}"
                msisdn, salt, balance_fen = self.msisdn(index), f"{index:08x}", 10_000 + index % 5000
                digest = hashlib.sha256(f"{salt}{PASSWORD}".encode()).hexdigest()
                subscribers.write(f"{msisdn},full,sha256(salt+password),{salt},{digest},{NAME},{id_number},2040-01-31\n")
                accounts.write(f"v{index},{msisdn},virtual,active,{balance_fen},2020-01-01,,,,\nc{index},{msisdn},communication,active,0,2020-01-01,postpaid,,,\n")
                if index % 2 == 0:
                    accounts.write(f"b{index},{msisdn},bank,active,0,2020-01-01,real_time,01020000,9{index:015},{index % 10_000:04}\n")
                sum_fen += balance_fen
        totals = {"subscribers": (self.subscribers, 0), "accounts": (2 * self.subscribers + (self.subscribers + 1) // 2, sum_fen)}
        write_manifest(self.directory, "2024-01-01", totals)
