//! Tests of the codec, of the rail over a scripted link, and of the link against scripted peers on sockets.

#![allow(clippy::unwrap_used, reason = "tests")]

mod link;
mod message;
mod rail;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::rails::call::{Call, CallKeys, CallStep, OriginalCall, Phase, Subject};
use mpss_domain::{AccountId, CallId, EffectId, LogTime, Money, PaymentId, ProvinceId, RailName};

use super::codes::{avp, result};
use super::message::{Avp, Message};
use super::money::service_unit;
use super::request::Dialect;
use crate::rail::RailRequest;

const AT: LogTime = LogTime(1_795_399_200_000);
const AMOUNT: Money = Money::fen(1_230);
const OCS: &str = "ocs.ocs.example";

fn dialect(node: u8) -> Dialect {
    Dialect {
        origin_host: "gd.mpss.example".into(),
        node_host: format!("node{node}.gd.mpss.example"),
        origin_realm: "mpss.example".into(),
        destination_realm: "ocs.example".into(),
        service_context_id: "payment@mpss.example".into(),
        units_in_mscc: true,
        extra_avps: Vec::new(),
    }
}

fn call_id(serial: u64) -> CallId {
    CallId::issue(AT.plus_ms(serial), ProvinceId::new(44).unwrap(), 1)
}

/// Returns the first attempt of a call. Any step but a hold refers to the hold with serial number 1.
fn call(step: CallStep, serial: u64) -> RailRequest {
    let hold = OriginalCall {
        call: call_id(1),
        step: CallStep::Hold,
        amount: AMOUNT,
        keys: CallKeys { serial: 1, at: AT },
        reference: OCS.into(),
    };
    let call = Call {
        id: call_id(serial),
        rail: RailName::Ocs,
        step,
        subject: Subject::Payment(PaymentId::from_bits(1)),
        msisdn: "18912345678".parse().unwrap(),
        account: AccountId::from_bits(1),
        card: None,
        amount: AMOUNT,
        keys: CallKeys { serial, at: AT },
        original: (step != CallStep::Hold).then_some(hold),
        reference: String::new(),
        phase: Phase::Sent,
        sent: 1,
        queries: 0,
        first_sent_at: AT,
        next_at: AT,
        deadline: AT,
        pending_effect: EffectId(0),
        late_approval: None,
    };
    RailRequest { call, pin: None, corporate: None, covered: None, sale: None }
}

fn answer(request: &Message, code: u32, more: impl IntoIterator<Item = Avp>) -> Message {
    let mut answer = request.answer(code, OCS, "ocs.example");
    answer.avps.0.extend(more);
    answer
}

fn grant(request: &Message) -> Message {
    answer(request, result::SUCCESS, [service_unit(avp::GRANTED_SERVICE_UNIT, AMOUNT)])
}

/// Returns a Granted-Service-Unit of `digits` × 10^`exponent`.
fn granted(digits: i64, exponent: Option<i32>, currency: Option<u32>) -> Avp {
    let mut value = vec![Avp::bytes(avp::VALUE_DIGITS, digits.to_be_bytes())];
    value.extend(exponent.map(|exponent| Avp::bytes(avp::EXPONENT, exponent.to_be_bytes())));
    let mut money = vec![Avp::group(avp::UNIT_VALUE, value)];
    money.extend(currency.map(|currency| Avp::u32(avp::CURRENCY_CODE, currency)));
    Avp::group(avp::GRANTED_SERVICE_UNIT, [Avp::group(avp::CC_MONEY, money)])
}
