use mpss_domain::Money;

use super::{AMOUNT, OCS, granted};
use crate::diameter::codes::avp;
use crate::diameter::message::{Avp, AvpData, Avps, DEPTH_MAX, DecodeError, MESSAGE_BYTES_MAX, Message};
use crate::diameter::money::amount_of;

/// A grant of 123 × 10^-1 yuan inside an MSCC, as python-diameter 0.9.0 encodes it.
const GRANT: &str = "010000e040000110000000040000000700000009000001074000000d733b313b320000000000010c4000000c000007d1\
    00000108000000176f63732e6f63732e6578616d706c650000000128000000136f63732e6578616d706c6500000001024000000c00000004\
    000001a04000000c000000010000019f4000000c00000000000001c840000060000001af400000400000019d40000038000001bd40000024\
    000001bf40000010000000000000007b000001ad4000000cffffffff000001a94000000c0000009c000001c04000000c000002580000010c\
    4000000c000007d1";

fn with(avp: Avp) -> Vec<u8> {
    Message { avps: Avps(vec![avp]), ..Message::default() }.encode()
}

#[test]
fn message_of_another_stack_is_decoded_and_encoded_to_the_same_bytes() {
    let bytes = hex::decode(GRANT).unwrap();
    let (message, length) = Message::decode(&[&bytes[..], &[1, 0]].concat()).unwrap().unwrap();
    assert_eq!((message.command, message.application, message.hop_by_hop, message.end_to_end), (272, 4, 7, 9));
    assert!(message.is_proxiable && !message.is_request && !message.is_error && !message.is_retransmitted);
    assert_eq!(message.avps.text(avp::ORIGIN_HOST), Some(OCS));
    assert_eq!(amount_of(&message.avps, avp::GRANTED_SERVICE_UNIT), Some(AMOUNT));
    assert_eq!((message.encode(), length), (bytes.clone(), bytes.len()));
    for cut in 0..bytes.len() {
        assert_eq!(Message::decode(&bytes[..cut]), Ok(None), "{cut} bytes");
    }
}

#[test]
fn vendor_avp_has_its_own_codes() {
    let bytes = with(Avp { vendor: 81_000, is_mandatory: false, ..Avp::text(avp::CC_MONEY, "a") });
    assert_eq!(hex::encode(&bytes[20..]), "0000019d8000000d00013c6861000000");
    let (message, _) = Message::decode(&bytes).unwrap().unwrap();
    assert!(!message.avps.has(avp::CC_MONEY));
    assert_eq!(message.avps.0[0].data, AvpData::Bytes(b"a".to_vec()));
}

#[test]
fn wrong_version_or_length_is_an_error() {
    assert_eq!(Message::decode(&[2, 0, 0, 20]), Err(DecodeError::Version(2)));
    for length in [0, 16, 22, MESSAGE_BYTES_MAX + 4] {
        let start = (1 << 24 | u32::try_from(length).unwrap()).to_be_bytes();
        assert_eq!(Message::decode(&start), Err(DecodeError::MessageLength(length)));
    }
    assert!(Message::decode(&with(Avp::bytes(1, vec![0; MESSAGE_BYTES_MAX - 28]))).unwrap().is_some());

    let group = with(Avp::group(avp::CC_MONEY, [Avp::u32(1, 1)]));
    // The group's length is at 27, and its member's flags and length are at 32 and 35.
    for changes in [&[(27, 0)][..], &[(27, 7)], &[(27, 24)], &[(27, 12)], &[(35, 13)], &[(32, 0x80), (35, 8)]] {
        let mut bytes = group.clone();
        changes.iter().for_each(|&(offset, byte)| bytes[offset] = byte);
        assert_eq!(Message::decode(&bytes), Err(DecodeError::AvpLength), "{changes:?}");
    }
}

#[test]
fn nesting_beyond_the_limit_is_an_error() {
    let nested = |depth| with((1..depth).fold(Avp::u32(1, 1), |inner, _| Avp::group(avp::CC_MONEY, [inner])));
    assert!(Message::decode(&nested(DEPTH_MAX)).is_ok());
    assert_eq!(Message::decode(&nested(DEPTH_MAX + 1)), Err(DecodeError::TooDeep));
}

#[test]
fn amount_with_any_exponent_is_read_exactly() {
    for (digits, exponent, currency, fen) in [
        (1_230, Some(-2), Some(156), Some(1_230)),
        (12, None, None, Some(1_200)),
        (2, Some(3), Some(156), Some(200_000)),
        (12_299_999_999, Some(-9), Some(156), Some(1_229)),
        (i64::MAX, Some(-20), Some(156), Some(9)),
        (i64::MAX, Some(i32::MIN), Some(156), Some(0)),
        (1, Some(i32::MAX), Some(156), Some(i64::MAX)),
        (0, Some(i32::MAX), Some(156), Some(0)),
        (-1_230, Some(-2), Some(156), None),
        (1_230, Some(-2), Some(840), None),
    ] {
        let read = amount_of(&Avps(vec![granted(digits, exponent, currency)]), avp::GRANTED_SERVICE_UNIT);
        assert_eq!(read, fen.map(Money::fen), "{digits} {exponent:?} {currency:?}");
    }
}
