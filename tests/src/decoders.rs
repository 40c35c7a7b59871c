//! Fuzz targets: every decoder of bytes from disk, network or hand-written files. A decoder may reject its input but
//! must not panic. `mpss-fuzz` runs them under libFuzzer; `tests/repository/decoders.rs` runs them on the committed seeds and
//! random mutations in every build.

use std::path::{Path, PathBuf};

use mpss_routing::{plan_file, wire};

use crate::seeded::SeededRng;

/// A fuzz target.
#[derive(Debug, Clone, Copy)]
pub struct Decoder {
    /// Name of the target and of its seed directory.
    pub name: &'static str,
    /// Returns `true` if the input was decoded. Panics if a decoded value does not survive a round trip.
    pub decode: fn(&[u8]) -> bool,
}

/// All fuzz targets.
pub const ALL: &[Decoder] = &[
    Decoder { name: "number_plan", decode: number_plan },
    Decoder { name: "portability", decode: portability },
    Decoder { name: "peer_messages", decode: peer_messages },
    Decoder { name: "settings", decode: settings },
    Decoder { name: "log_batch", decode: log_batch },
    Decoder { name: "log_segment", decode: log_segment },
    Decoder { name: "replica_request", decode: mpss_cluster::fuzz::request },
    Decoder { name: "replica_response", decode: mpss_cluster::fuzz::response },
    Decoder { name: "iso8583", decode: mpss_gateways::bank::iso8583::fuzz::decodes },
    Decoder { name: "message_signature", decode: mpss_secrets::message_signature::fuzz::decodes },
    Decoder { name: "isag_message", decode: mpss_channels::isag::fuzz::accepts },
    Decoder { name: "smpp", decode: mpss_gateways::smpp::fuzz::decodes },
    Decoder { name: "sms_command", decode: mpss_core::sms::is_command },
    Decoder { name: "snapshot_head", decode: mpss_cluster::fuzz::snapshot_head },
];

/// Returns the decoder with this name.
#[must_use]
pub fn by_name(name: &str) -> Option<&'static Decoder> {
    ALL.iter().find(|decoder| decoder.name == name)
}

/// Returns the seed directory of a decoder.
#[must_use]
pub fn seed_dir(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("seeds").join(name)
}

/// Returns all seeds of a decoder, sorted by file name.
///
/// # Panics
/// Panics if they cannot be read.
#[must_use]
pub fn seeds(name: &str) -> Vec<(String, Vec<u8>)> {
    let dir = seed_dir(name);
    let entries = std::fs::read_dir(&dir).unwrap_or_else(|error| panic!("{}: {error}", dir.display()));
    let mut seeds: Vec<_> = entries
        .map(|entry| {
            let path = entry.expect("a readable directory").path();
            let bytes = std::fs::read(&path).expect("a readable seed");
            (path.file_name().expect("a name").to_string_lossy().into_owned(), bytes)
        })
        .collect();
    seeds.sort();
    seeds
}

/// Returns `bytes` with a few random mutations: flipped bits, and changed, removed, repeated or inserted bytes.
#[must_use]
pub fn mutate(bytes: &[u8], seeded: &mut SeededRng) -> Vec<u8> {
    const INTERESTING: &[&[u8]] = &[
        b"\0",
        b"\xff\xff\xff\xff",
        b"-1",
        b"1e999",
        b"\"",
        b"{",
        b"]",
        b",",
        b"\r\n",
        b"\xef\xbb\xbf",
        b"9223372036854775808",
    ];
    let mut bytes = bytes.to_vec();
    for _ in 0..=seeded.below(4) {
        let position = seeded.index(bytes.len() + 1);
        match seeded.below(7) {
            0 if position < bytes.len() => bytes[position] ^= 1 << seeded.below(8),
            1 if position < bytes.len() => bytes[position] = seeded.bits().to_le_bytes()[0],
            2 => bytes.truncate(position),
            3 => drop(bytes.drain(position..(position + seeded.index(9)).min(bytes.len()))),
            4 => drop(bytes.splice(position..position, seeded.pick(INTERESTING).iter().copied())),
            5 => {
                let piece = bytes[position..(position + seeded.index(33)).min(bytes.len())].to_vec();
                let other = seeded.index(bytes.len() + 1);
                drop(bytes.splice(other..other, piece));
            }
            _ => drop(bytes.splice(position..position, seeded.bytes(8))),
        }
    }
    bytes
}

fn number_plan(bytes: &[u8]) -> bool {
    let Ok(plan) = plan_file::parse_plan_bytes(bytes, 7) else { return false };
    let again = plan_file::parse_plan(&plan_file::render_plan(&plan), 7);
    assert_eq!(again.as_ref(), Ok(&plan), "the plan survives a round trip");
    true
}

fn portability(bytes: &[u8]) -> bool {
    static PLAN: std::sync::LazyLock<mpss_domain::NumberPlan> = std::sync::LazyLock::new(mpss_routing::national_plan);
    let Ok(ported) = plan_file::parse_portability_bytes(bytes, &PLAN) else { return false };
    let again = plan_file::parse_portability(&plan_file::render_portability(&ported), &PLAN);
    assert_eq!(again.as_ref(), Ok(&ported), "the overrides survive a round trip");
    true
}

fn peer_messages(bytes: &[u8]) -> bool {
    fn round_trips<T>(bytes: &[u8]) -> bool
    where
        T: serde::Serialize + serde::de::DeserializeOwned + PartialEq + std::fmt::Debug,
    {
        let Ok(message) = wire::decode::<T>(bytes) else { return false };
        assert_eq!(
            wire::decode::<T>(&wire::encode(&message)).as_ref(),
            Ok(&message),
            "the message survives a round trip"
        );
        true
    }
    let understood = [
        round_trips::<wire::PaymentMessage>(bytes),
        round_trips::<wire::ReversalMessage>(bytes),
        round_trips::<wire::RefundMessage>(bytes),
        round_trips::<wire::TransferMessage>(bytes),
        round_trips::<wire::PeerResponse>(bytes),
    ];
    if let Ok(wire::PeerResponse { result: wire::PeerResult::Refused { number, detail }, .. }) = wire::decode(bytes)
        && let Some(refusal) = wire::refusal_from_wire(number, detail.as_deref())
    {
        let (number, detail) = wire::refusal_to_wire(refusal);
        assert_eq!(wire::refusal_from_wire(number, detail.as_deref()), Some(refusal));
    }
    understood.contains(&true)
}

fn log_batch(bytes: &[u8]) -> bool {
    mpss_cluster::fuzz::batch(bytes).is_ok()
}

fn log_segment(bytes: &[u8]) -> bool {
    /// The seeds are cut from first segments.
    const EPOCH: u64 = 1;
    mpss_cluster::fuzz::segment(bytes, EPOCH) > 0
}

fn settings(bytes: &[u8]) -> bool {
    let Ok(text) = std::str::from_utf8(bytes) else { return false };
    match mpss_config::Settings::parse(text, "seed", []) {
        Ok(settings) => {
            let shown = format!("{settings:?}");
            for pepper in settings.password.peppers.values() {
                assert!(!shown.contains(pepper.as_str()), "a pepper is shown");
            }
            drop((settings.initial_members_by_number(), settings.other_provinces(), settings.password.pepper_keys()));
            true
        }
        Err(error) => {
            assert!(!error.to_string().is_empty());
            false
        }
    }
}
