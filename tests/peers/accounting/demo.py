"""`mpss demo` as an empty country whose clock is moved. It begins on the eve of the day D, on which terms are set that count from D."""

import datetime
import hashlib
import hmac
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from accounting.business import PASSWORD, Province
from accounting.door import SOON, Door
from play import Wrong, dies_with_its_parent, until

# A Monday.
D = datetime.date(2026, 11, 23)
EVE, D1, D2, D3, D4, D5 = (D + datetime.timedelta(days) for days in (-1, 1, 2, 3, 4, 5))
# All callers have one address here, and all nodes one machine, which may stall.
SETTINGS = [
    "replication.election_min_ms = 800",
    "replication.election_max_ms = 1200",
    "door.address_requests_per_second = 100000",
    "door.subscriber_requests_per_second = 100000",
    "door.address_connections_max = 1024",
    "door.request_deadline_ms = 60000",
    "dispatch.try_deadline_ms = 20000",
    "dispatch.payment_deadline_ms = 50000",
]


class Demo:
    def __init__(self, program, folder, *words):
        self.program, self.folder = program, Path(tempfile.mkdtemp(dir=folder))
        words = [program, "demo", "--starts-at", f"{EVE}T09:00:00+08:00", "--ready-file", "r.json", "--data-dir", self.folder / "nation", *words]
        with open(self.folder / "demo.log", "w") as log:
            words += [f"--set={line}" for line in SETTINGS]
            self.process = subprocess.Popen(words, stdout=log, stderr=log, cwd=self.folder, preexec_fn=dies_with_its_parent)

    def __enter__(self):
        try:
            until("the demo is ready", SOON, lambda: (self.folder / "r.json").exists() or self.process.poll() is not None)
            if self.process.poll() is not None:
                raise Wrong((self.folder / "demo.log").read_text())
        except BaseException:
            self.__exit__()
            raise
        self.ready = json.loads((self.folder / "r.json").read_text())
        simulators = self.ready["simulators"]
        self.provinces = {code: Province(code, urls, simulators["sp"]) for code, urls in self.ready["provinces"].items()}
        self.here, self.away, self.national = self.provinces["44"], self.provinces["51"], Door(*self.ready["national"])
        self.clock, self.sps, self.sms, self.bank, self.recharge = (Door(simulators[name]) for name in ("clock", "sp", "sms", "bank", "recharge"))
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def move(self, day, time_of_day="09:00:00", **province):
        self.clock.must("PUT /simulator/clock", {"at": f"{day}T{time_of_day}+08:00", **province})

    def now(self, province):
        return datetime.datetime.fromisoformat(self.clock.must("GET /simulator/clock")["provinces"][province])

    def texts(self, subscriber):
        """All that the subscriber was told, as one text."""
        return json.dumps(self.sms.ask(f"GET /simulator/sms/{subscriber.msisdn}").body, ensure_ascii=False, default=str)

    def card_holder(self, mode="real_time"):
        """A new subscriber of 44 with a bound bank card."""
        subscriber = self.here.subscriber()
        card = {"bank": "01020000", "card_token": card_of(subscriber), "card_last_four": subscriber.msisdn[-4:], "mode": mode}
        binding, at = card | {"msisdn": subscriber.msisdn, "holder_checked": True}, int(time.time() * 1000)
        signed = f"{at}\nPOST\n/v1/bank/bindings\n{json.dumps(binding)}".encode()
        mac = hmac.new(bytes.fromhex(self.ready["door_keys"]["bank"]), signed, hashlib.sha256).hexdigest()
        self.here.must("POST /v1/bank/bindings", binding, mpss_signature=f"t={at},v1={mac}")
        code = until("the code is texted", SOON, lambda: re.search(r"(?<![\d.-])\d{6}(?![\d-])", self.texts(subscriber)))[0]
        self.here.must("POST /v1/bindings/confirm", {"msisdn": subscriber.msisdn, "code": code, "payment_password": PASSWORD})
        return subscriber

    def card_manner(self, subscriber, manner):
        self.bank.must(f"PUT /simulator/bank/cards/{card_of(subscriber)}/manner", manner)

    def cpu_seconds(self):
        user, system = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def memory_mib(self):
        return int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[1]) / 1024


def card_of(subscriber):
    return f"62000000{subscriber.msisdn}"
