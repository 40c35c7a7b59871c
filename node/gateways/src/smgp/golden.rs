//! Golden tests. The valid vectors were encoded by SMSGate 2.1.13.6, a Java implementation of SMGP. They are also the
//! seeds of the fuzzer. All have the sequence number 7.

#![allow(clippy::unwrap_used, reason = "tests")]

use bytes::BytesMut;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::{LogTime, Msisdn};
use zeroize::Zeroizing;

use super::link::{Identity, clock_lag_ms};
use super::wire::{Deliver, MessageId, Pdu, bytes_of, parse_frame};
use crate::sms_link::protocol::{BadLength, Protocol, Request};
use crate::sms_link::reassembly::Position;
use crate::smsc_client::{InboundOrigin, ShortMessage, SmscEvent};

macro_rules! vector {
    ($name:literal) => {
        include_bytes!(concat!("../../../../tests/seeds/smgp/", $name)).as_slice()
    };
}

/// Midnight of 1 March 2026 in China.
const MARCH_1: LogTime = LogTime(1_772_294_400_000);

/// The id of the submitted message. It contains zeros and ends with the code of a space.
const SUBMITTED: &str = "02006103010000000020";
const DELIVERY: MessageId = [0x02, 0x00, 0x61, 0x03, 0x01, 0x00, 0x00, 0x00, 0x00, 0x21];

fn identity() -> Identity {
    Identity {
        client_id: "35100123".into(),
        secret: Zeroizing::new("secret".to_owned()),
        needs_authenticator: true,
        service_id: "MPSS".into(),
        enterprise_code: String::new(),
        validity_s: 86_400,
    }
}

fn subscriber() -> Msisdn {
    Msisdn::new(18_900_000_001).unwrap()
}

fn decoded(bytes: &[u8]) -> Pdu {
    parse_frame(&mut BytesMut::from(bytes)).unwrap().unwrap().pdu.unwrap()
}

fn deliver_of(bytes: &[u8]) -> Deliver {
    let Pdu::Deliver(deliver) = decoded(bytes) else { panic!("{bytes:x?}") };
    deliver
}

fn interpreted(deliver: Deliver) -> Request<MessageId> {
    identity().request(7, Some(&Pdu::Deliver(deliver)))
}

fn receipt_of(deliver: Deliver) -> Option<Receipt> {
    let Request::Delivery(DELIVERY, event) = interpreted(deliver) else { panic!("not this delivery") };
    event.map(|event| match event {
        SmscEvent::Receipt(receipt) => receipt,
        other => panic!("{other:?}"),
    })
}

#[test]
fn session_pdus_match_the_vectors() {
    assert_eq!(identity().login(7, MARCH_1), vector!("login"));
    assert_eq!(Identity::keepalive(7), vector!("active-test"));
    assert_eq!(Identity::logout(7), vector!("exit"));
    assert_eq!(Identity::acknowledgement(7, DELIVERY, true), vector!("deliver-response"));
    assert_eq!(bytes_of(7, &Pdu::ActiveTestResponse), vector!("active-test-response"));
    assert_eq!(bytes_of(7, &Pdu::ExitResponse), vector!("exit-response"));
}

#[test]
fn gateway_pdus_are_encoded_as_they_were_decoded() {
    for bytes in [vector!("login-response"), vector!("submit-response"), vector!("deliver"), vector!("report")] {
        assert_eq!(bytes_of(7, &decoded(bytes)), bytes);
    }
    let Pdu::SubmitResponse(id, 0) = decoded(vector!("submit-response")) else { panic!("not accepted") };
    assert_eq!(hex::encode(id), SUBMITTED);
}

#[test]
fn login_succeeds_only_with_the_gateways_authenticator_for_this_login() {
    let response = decoded(vector!("login-response"));
    assert_eq!(identity().check_login(&response, MARCH_1), Ok(()));
    assert!(identity().check_login(&response, MARCH_1.plus_ms(1_000)).is_err(), "a replay");
    let other = Identity { secret: Zeroizing::new("other".to_owned()), ..identity() };
    assert!(other.check_login(&response, MARCH_1).unwrap_err().contains("authenticator"));
    assert!(identity().check_login(&Pdu::LoginResponse(0, [0; 16]), MARCH_1).is_err(), "an empty authenticator");
    let rejection = decoded(&hex::decode("00000010800000010000000700000015").unwrap());
    assert_eq!(
        identity().check_login(&rejection, MARCH_1).unwrap_err(),
        "status 21; check smgp.client_id and smgp.secret"
    );
}

#[test]
fn trusted_gateway_needs_only_the_status_of_a_login() {
    let trusting = Identity { needs_authenticator: false, ..identity() };
    let constant = *b"authserver\0\0\0\0\0\0";
    assert!(identity().check_login(&Pdu::LoginResponse(0, constant), MARCH_1).unwrap_err().contains("tls://"));
    assert_eq!(trusting.check_login(&Pdu::LoginResponse(0, constant), MARCH_1), Ok(()));
    assert!(trusting.check_login(&Pdu::LoginResponse(21, constant), MARCH_1).is_err());
}

#[test]
fn inbound_sms_has_the_id_and_time_that_are_usable() {
    let origin = |id: MessageId, received_at: &str| match interpreted(Deliver {
        id,
        received_at: received_at.into(),
        ..deliver_of(vector!("deliver"))
    }) {
        Request::Delivery(_, Some(SmscEvent::InboundSms { origin, .. })) => origin,
        _ => panic!("not an inbound SMS"),
    };
    let both = InboundOrigin { id: Some(hex::encode(DELIVERY)), received_at: Some(MARCH_1.plus_ms(3_723_000)) };
    assert_eq!(origin(DELIVERY, "20260301010203"), both);
    for time in ["", "00000000000000", "260301010203", "2603010102", "20260230010203", "2026-03-01 01:"] {
        assert_eq!(origin([0; 10], time), InboundOrigin::default(), "{time}");
    }
}

#[test]
fn clock_lag_is_read_from_a_new_id_if_it_is_plausible() {
    // The id was issued in the first minute of 1 March.
    let lags = [-60, 0, 481, 1_800].map(|minutes: i64| {
        clock_lag_ms(DELIVERY, LogTime(MARCH_1.0.saturating_add_signed(minutes * 60_000))) / 60_000
    });
    assert_eq!(lags, [0, 0, 480, 0]);
    assert_eq!(clock_lag_ms([0xff; 10], MARCH_1), 0);
}

#[test]
fn submissions_match_the_vectors() {
    let submit = |identity: Identity, coding: u8, text: &str, is_part: bool| {
        let (source, bytes) = ("11888".to_owned(), hex::decode(text).unwrap());
        bytes_of(7, &identity.submit(ShortMessage { source, to: subscriber(), coding, bytes, is_part, reference: 0 }))
    };
    assert_eq!(submit(identity(), 15, "d3e0b6ee", false), vector!("submit"));
    assert_eq!(submit(identity(), 8, "0500030902015143", true), vector!("submit-part"));
    // SMSGate appends a zero byte to MsgSrc, which the specification does not have.
    let with_code = submit(Identity { enterprise_code: "12345678".into(), ..identity() }, 15, "d3e0b6ee", false);
    assert_eq!(with_code[4..], [&vector!("submit")[4..], b"\x00\x10\x00\x0812345678".as_slice()].concat());
}

#[test]
fn inbound_sms_is_read_whole_or_as_a_segment() {
    let Request::Delivery(DELIVERY, Some(SmscEvent::InboundSms { from, text, .. })) =
        interpreted(deliver_of(vector!("deliver")))
    else {
        panic!("not an inbound SMS")
    };
    assert_eq!((from, text.as_str()), (subscriber(), "余额"));
    let Request::Segment(_, segment) = interpreted(deliver_of(vector!("deliver-part"))) else { panic!("no segment") };
    assert_eq!((Some(segment.position), segment.coding), (Position::new(9, 2, 1), 8));
    assert_eq!(*segment.bytes, [0x4f, 0x59]);
}

#[test]
fn report_is_parsed_in_all_vendor_variants() {
    let report = deliver_of(vector!("report"));
    let expected = |status| Some(Receipt { to: subscriber(), message: SUBMITTED.into(), reference: None, status });
    let failed = |reason: &str| expected(ReceiptStatus::Failed { reason: reason.into() });
    assert_eq!(receipt_of(report.clone()), failed("UNDELIV 005"));
    let unswapped = Deliver { source: "11888".into(), destination: "8618900000001".into(), ..report.clone() };
    assert_eq!(receipt_of(unswapped), failed("UNDELIV 005"));
    let (binary, digits) = (hex::decode(SUBMITTED).unwrap(), SUBMITTED.as_bytes());
    for (id, rest, receipt) in [
        (digits, " sub:001 stat:DELIVRD err:000 Text:", expected(ReceiptStatus::Delivered)),
        (binary.as_slice(), " Submit_date:2603010000 Stat:DELIVRD Err:000", expected(ReceiptStatus::Delivered)),
        (binary.as_slice(), " stat:EXPIRED err:\0\0\0 Text:123", failed("EXPIRED")),
        (
            binary.as_slice(),
            "sSub:001sDlvrd:001sSubmit_Date:2611231200sDone_Date:2611231200sStat:DELIVRDsErr:000sText:",
            expected(ReceiptStatus::Delivered),
        ),
        (
            binary.as_slice(),
            " sub=001 dlvrd=001 submit date=2611231200 done date=2611231200 stat=MK:0001 err=001 text=",
            failed("MK:0001 001"),
        ),
        (binary.as_slice(), "00100026112312002611231200FAILED\x00006", failed("FAILED 006")),
        (binary.as_slice(), " stat:DELETED err:000", failed("DELETED")),
        (binary.as_slice(), " sub:001 text: stat:DELIVRD", None),
        (&binary[..9], "", None),
    ] {
        let mut variant = report.clone();
        variant.content.bytes = Zeroizing::new([b"id:".as_slice(), id, rest.as_bytes()].concat());
        assert_eq!(receipt_of(variant), receipt, "{rest}");
    }
}

#[test]
fn malformed_pdu_does_not_affect_the_next() {
    let mut received = BytesMut::from([vector!("bad-body"), vector!("exit")].concat().as_slice());
    assert_eq!(parse_frame(&mut received).unwrap().unwrap().pdu, None);
    assert_eq!(parse_frame(&mut received).unwrap().unwrap().pdu, Some(Pdu::Exit));
    assert_eq!(parse_frame(&mut BytesMut::from(vector!("bad-cut"))), Ok(None));
    assert_eq!(parse_frame(&mut BytesMut::from(vector!("bad-length"))), Err(BadLength(11)));
}
