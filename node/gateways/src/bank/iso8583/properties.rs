//! Property tests of the ISO 8583 codec.

use proptest::prelude::*;

use super::codes::MessageType;
use super::fields::{Content, FIELDS, Field, Length};
use super::{Coding, Message, decode, encode, fuzz, golden};

fn value(field: &'static Field) -> BoxedStrategy<Vec<u8>> {
    let lengths = match field.length {
        Length::Fixed(length) => length..=length,
        Length::TwoDigits(max) | Length::ThreeDigits(max) => {
            usize::from(matches!(field.content, Content::Digits | Content::Track))..=max
        }
    };
    let characters = match field.content {
        Content::Digits => prop::sample::select(b"0123456789".to_vec()).boxed(),
        Content::Track => prop::sample::select(b"0123456789=".to_vec()).boxed(),
        Content::Alphanumeric => prop::sample::select(b"09AZaz".to_vec()).boxed(),
        Content::Signed => {
            let digits = prop::collection::vec(b'0'..=b'9', field.max() - 1);
            return (prop::sample::select(b"CD".to_vec()), digits)
                .prop_map(|(sign, digits)| [&[sign][..], &digits].concat())
                .boxed();
        }
        Content::Text => prop_oneof![0x20..=0x7e_u8, 0x80..=0xfe_u8].boxed(),
        Content::Binary => any::<u8>().boxed(),
    };
    prop::collection::vec(characters, lengths).boxed()
}

fn message() -> impl Strategy<Value = Message> {
    let kinds = prop::sample::select(MessageType::ALL.to_vec());
    let fields = prop::sample::subsequence(FIELDS.to_vec(), 0..=FIELDS.len()).prop_flat_map(|fields| {
        let values = |field: Field| {
            let field = super::field(field.number).expect("a row");
            value(field).prop_map(move |value| (field.number, value))
        };
        fields.into_iter().map(values).collect::<Vec<_>>()
    });
    (kinds, fields).prop_map(|(kind, fields)| {
        let mut message = Message::new(kind);
        fields.into_iter().for_each(|(number, value)| message.set(number, value).expect("fits"));
        message
    })
}

/// Generates an encoded message with a few corrupted bytes, so that decoding usually gets past the bitmap.
fn damaged() -> impl Strategy<Value = Vec<u8>> {
    let change = (any::<prop::sample::Index>(), any::<u8>());
    (message(), prop::sample::select(Coding::ALL.to_vec()), prop::collection::vec(change, 1..4)).prop_map(
        |(message, coding, changes)| {
            let mut bytes = encode(&message, coding);
            changes.into_iter().for_each(|(at, to)| *at.get_mut(&mut bytes) = to);
            bytes
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn encode_then_decode_round_trips(message in message()) {
        for coding in Coding::ALL {
            let read = decode(&encode(&message, coding), coding);
            prop_assert_eq!(read.as_ref(), Ok(&message));
        }
    }

    #[test]
    fn decode_then_encode_is_byte_exact(bytes in damaged()) {
        for coding in Coding::ALL {
            if let Ok(message) = decode(&bytes, coding) {
                prop_assert_eq!(&encode(&message, coding), &bytes);
            }
        }
    }

    #[test]
    fn decoders_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..400), damaged in damaged()) {
        let _ = fuzz::decodes(&bytes);
        let _ = fuzz::decodes(&damaged);
    }
}

#[test]
fn fuzz_entry_point_accepts_golden_messages() {
    for message in golden::all() {
        for coding in Coding::ALL {
            assert!(fuzz::decodes(&encode(&message, coding)), "{}", message.kind());
        }
    }
    assert!(!fuzz::decodes(b"") && !fuzz::decodes(b"0200"));
}
