"""`mpss demo` without data and with a controllable clock. It starts on the day before D, so that terms can take effect on D."""

import datetime
import hashlib
import hmac
import json
import os
import re
import time
from pathlib import Path

from accounting.business import PASSWORD, Province
from accounting.client import ApiClient
from support.checks import TIMEOUT, until
from support.processes import DemoProcess

# A Monday.
D = datetime.date(2026, 11, 23)
EVE, D1, D2, D3, D4, D5, D7, D8 = (D + datetime.timedelta(days) for days in (-1, 1, 2, 3, 4, 5, 7, 8))


class Demo(DemoProcess):
    def __init__(self, mpss, parent, *arguments, settings=None):
        settings = {"alarms.interval_ms": 1_000} | (settings or {})
        super().__init__(mpss, parent, *arguments, settings=settings, starts_at=f"{EVE}T09:00:00+08:00")
        simulators = self.ready["simulators"]
        self.provinces = {code: Province(code, urls, simulators["sp"]) for code, urls in self.ready["provinces"].items()}
        self.here, self.away, self.national = self.provinces["44"], self.provinces["51"], ApiClient(*self.ready["national"])
        self.clock, self.sps, self.sms, self.bank, self.recharge = (ApiClient(simulators[name]) for name in ("clock", "sp", "sms", "bank", "recharge"))

    def set_clock(self, day, time_of_day="09:00:00", **province):
        self.clock.request_ok("PUT /simulator/clock", {"at": f"{day}T{time_of_day}+08:00", **province})

    def now(self, province):
        return datetime.datetime.fromisoformat(self.clock.request_ok("GET /simulator/clock")["provinces"][province])

    def sms_text(self, subscriber):
        """Returns all SMS to the subscriber as one string."""
        return json.dumps(self.sms.request(f"GET /simulator/sms/{subscriber.msisdn}").body, ensure_ascii=False, default=str)

    def card_holder(self, mode="real_time"):
        """A new subscriber of 44 with a bound bank card."""
        subscriber = self.here.subscriber()
        card = {"bank": "01020000", "card_token": card_of(subscriber), "card_last_four": subscriber.msisdn[-4:], "mode": mode}
        binding, at = card | {"msisdn": subscriber.msisdn, "holder_checked": True}, int(time.time() * 1000)
        signed = f"{at}\nPOST\n/v1/bank/bindings\nbind-{subscriber.msisdn}\n{json.dumps(binding)}".encode()
        mac = hmac.new(bytes.fromhex(self.ready["inbound_keys"]["bank"]["44"]), signed, hashlib.sha256).hexdigest()
        self.here.request_ok("POST /v1/bank/bindings", binding, idempotency_key=f"bind-{subscriber.msisdn}", mpss_signature=f"t={at},v1={mac}")
        code = until("the SMS with the code arrives", TIMEOUT, lambda: re.search(r"(?<![\d.-])\d{6}(?![\d-])", self.sms_text(subscriber)))[0]
        self.here.request_ok("POST /v1/bindings/confirm", {"msisdn": subscriber.msisdn, "code": code, "payment_password": PASSWORD})
        return subscriber

    def set_card_faults(self, subscriber, faults):
        self.bank.request_ok(f"PUT /simulator/bank/cards/{card_of(subscriber)}/faults", faults)

    def cpu_seconds(self):
        user, system = Path(f"/proc/{self.child.pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def memory_mib(self):
        return int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{self.child.pid}/status").read_text())[1]) / 1024


def card_of(subscriber):
    return f"62000000{subscriber.msisdn}"
