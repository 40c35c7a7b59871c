//! Tests that truncated, corrupt or random messages cause errors, never panics.

use proptest::prelude::*;

use super::*;
use crate::types::log_id;

fn envelope(kind: Kind) -> Envelope {
    Envelope { kind, province: ProvinceId::NATIONAL, group: 1, from: 1, from_disk: 2, to: 3, to_disk: 4 }
}

fn append(entries: &[RaftEntry]) -> Bytes {
    let vote = VoteRow { term: 1, node: 1, committed: true };
    encode_append(&envelope(Kind::Append), vote, Some(log_id(1, 1, 4).into()), None, entries)
}

fn entry(index: u64, bytes: usize) -> RaftEntry {
    RaftEntry { log_id: log_id(1, 1, index), payload: RaftPayload::Normal(Payload(vec![7; bytes].into())) }
}

fn body(mut request: Bytes) -> Bytes {
    take_envelope(&mut request).expect("well formed");
    request
}

#[test]
fn append_entries_round_trip() {
    let entries = [entry(5, 0), entry(6, 3_000), entry(7, 1)];
    let (head, decoded) = decode_append(body(append(&entries))).expect("well formed");
    assert_eq!(head.entries.len(), 3);
    assert_eq!(decoded, entries);
}

#[test]
fn non_consecutive_entries_are_rejected() {
    assert!(decode_append(body(append(&[entry(6, 1)]))).is_err(), "not behind the previous one");
    assert!(decode_append(body(append(&[entry(5, 1), entry(7, 1)]))).is_err(), "a hole");
    assert!(decode_append(body(append(&[entry(5, 1), entry(5, 1)]))).is_err(), "twice");
}

#[test]
fn truncated_message_is_rejected() {
    let append = append(&[entry(5, 40), entry(6, 40)]);
    let propose = encode_propose(&envelope(Kind::Propose), 9, &[b"one".as_slice(), b"two"]);
    for request in [append, propose] {
        assert!(fuzz_request(&request));
        for length in 0..request.len() {
            assert!(!fuzz_request(&request[..length]), "cut at {length}");
        }
    }
}

#[test]
fn chunk_with_bad_checksum_or_offset_is_rejected() {
    let chunk = |offset, crc32c| {
        let vote = VoteRow { term: 1, node: 1, committed: true };
        let mut bytes = Vec::new();
        codec::encode_onto(&ChunkHead { vote, transfer: 1, last: None, offset, file_bytes: 10, crc32c }, &mut bytes);
        bytes.extend_from_slice(b"bytes");
        Bytes::from(bytes)
    };
    let crc = crc32c::crc32c(b"bytes");
    assert!(decode_chunk(chunk(5, crc)).is_ok());
    assert!(decode_chunk(chunk(6, crc)).is_err());
    assert!(decode_chunk(chunk(u64::MAX, crc)).is_err());
    assert!(decode_chunk(chunk(5, crc ^ 1)).is_err());
}

#[test]
fn response_round_trips_disk_id_and_refusal() {
    let bytes = encode_response(9, Ok(&ReadIndexResponse::Index(4)));
    assert_eq!(decode_response(&bytes), Ok((9, Ok(ReadIndexResponse::Index(4)))));
    let bytes = encode_response::<()>(9, Err(&Refusal::SuspectLog));
    assert_eq!(decode_response::<ReadIndexResponse>(&bytes), Ok((9, Err(Refusal::SuspectLog))));
}

proptest! {
    #[test]
    fn random_message_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..400), kind in 1_u8..18) {
        let _ = fuzz_request(&bytes);
        let _ = fuzz_response(&bytes);
        // Use a valid envelope to reach the body decoders.
        let mut request = begin_request(&envelope(Kind::Append), bytes.len()).to_vec();
        request[1] = kind;
        request.extend_from_slice(&bytes);
        let _ = fuzz_request(&request);
    }

    #[test]
    fn corrupt_append_never_panics(offset in 0_usize..200, bit in 0_u8..8) {
        let mut request = append(&[entry(5, 40), entry(6, 40)]).to_vec();
        let offset = offset % request.len();
        request[offset] ^= 1 << bit;
        let _ = fuzz_request(&request);
    }
}
