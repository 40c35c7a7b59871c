//! Fuzz targets: every decoder of bytes from disk, network or hand-written files. A decoder may reject its input but
//! must not panic. `mpss-fuzz` runs them under libFuzzer; `tests/repository/decoders.rs` runs them on the committed seeds and
//! random mutations in every build.

use std::path::{Path, PathBuf};

use mpss_routing::{plan_file, wire};

use crate::seeded::SeededRng;

mod files;
mod node;
mod request_seeds;
mod signed;

pub use node::stop_node;

/// The name and content of an input. It must be rejected if the name begins with `bad`, may be rejected if it begins
/// with `any`, and must otherwise be accepted.
pub type Seed = (String, Vec<u8>);

/// A fuzz target.
#[derive(Debug, Clone, Copy)]
pub struct Decoder {
    /// Name of the target and of its seed directory.
    pub name: &'static str,
    /// Returns `true` if the input was decoded. Panics if a decoded value does not survive a round trip.
    pub decode: fn(&[u8]) -> bool,
    /// Number of mutated inputs in an ordinary test run.
    pub rounds: usize,
    /// Returns the seeds that are derived from the code or its golden files, and so follow their changes.
    derived_seeds: fn() -> Vec<Seed>,
}

impl Decoder {
    const fn new(name: &'static str, decode: fn(&[u8]) -> bool) -> Self {
        Self { name, decode, rounds: 4_000, derived_seeds: Vec::new }
    }

    const fn with_rounds(self, rounds: usize) -> Self {
        Self { rounds, ..self }
    }

    const fn with_seeds(self, derived_seeds: fn() -> Vec<Seed>) -> Self {
        Self { derived_seeds, ..self }
    }

    /// Returns the committed and the derived seeds. Those that may be rejected come last, because they may change what
    /// a node accepts.
    ///
    /// # Panics
    /// Panics if they cannot be read.
    #[must_use]
    pub fn seeds(&self) -> Vec<Seed> {
        let mut seeds = [files_in(&seed_dir(self.name)), (self.derived_seeds)()].concat();
        seeds.sort_by_key(|(name, _)| name.starts_with("any"));
        seeds
    }
}

/// All fuzz targets.
pub const ALL: &[Decoder] = &[
    Decoder::new("number_plan", number_plan),
    Decoder::new("portability", portability),
    Decoder::new("peer_messages", peer_messages),
    Decoder::new("settings", settings),
    Decoder::new("log_batch", log_batch),
    Decoder::new("log_segment", log_segment),
    Decoder::new("replica_request", mpss_cluster::fuzz::request),
    Decoder::new("replica_response", mpss_cluster::fuzz::response),
    Decoder::new("iso8583", mpss_gateways::bank::iso8583::fuzz::decodes),
    Decoder::new("message_signature", mpss_secrets::message_signature::fuzz::decodes),
    Decoder::new("isag_message", mpss_channels::isag::fuzz::accepts),
    Decoder::new("smpp", mpss_gateways::smpp::fuzz::decodes),
    Decoder::new("smgp", mpss_gateways::smgp::fuzz::decodes),
    Decoder::new("diameter", mpss_gateways::diameter::fuzz::decodes),
    Decoder::new("sms_command", mpss_core::sms::is_command),
    Decoder::new("snapshot_head", mpss_cluster::fuzz::snapshot_head),
    Decoder::new("snapshot_state", mpss_cluster::fuzz::snapshot_state).with_rounds(200).with_seeds(files::state_seeds),
    Decoder::new("snapshot_chunks", mpss_cluster::fuzz::snapshot_chunks).with_rounds(500),
    Decoder::new("backup_log", mpss_cluster::fuzz::backup_log),
    Decoder::new("metadata", mpss_cluster::fuzz::metadata).with_seeds(files::metadata_seeds),
    Decoder::new("journal", files::journal).with_seeds(files::journal_seeds),
    Decoder::new("replica_frame", replica_frame).with_rounds(200).with_seeds(replica_frame_seeds),
    Decoder::new("canonical_file", files::canonical)
        .with_rounds(100)
        .with_seeds(|| files::golden(&["canonical", "custody"])),
    Decoder::new("table_file", files::table).with_rounds(100).with_seeds(|| files::golden(&files::TABLES)),
    Decoder::new("camt053", files::camt053).with_rounds(100).with_seeds(|| files::golden(&["camt053"])),
    Decoder::new("mt940", files::mt940).with_rounds(100).with_seeds(|| files::golden(&["mt940"])),
    Decoder::new("layout", files::layout).with_rounds(50).with_seeds(files::layout_seeds),
    Decoder::new("voucher_layout", files::voucher_layout).with_rounds(50).with_seeds(files::voucher_layout_seeds),
    Decoder::new("cdr_receipt", files::cdr_receipt),
    Decoder::new("payout_file", files::payout_file).with_rounds(100).with_seeds(|| files::golden(&["pain001"])),
    Decoder::new("spreadsheet", files::spreadsheet).with_rounds(100),
    Decoder::new("x509", signed::x509).with_rounds(200),
    Decoder::new("close_certificate", signed::close_certificate).with_rounds(100).with_seeds(signed::close_seeds),
    Decoder::new("audit_export", signed::audit_export).with_rounds(100).with_seeds(signed::audit_seeds),
    Decoder::new("partner_response", mpss_gateways::fuzz::is_response).with_rounds(500),
    Decoder::new("oidc", mpss_gateways::oidc::fuzz_response).with_rounds(100),
    Decoder::new("province_response", mpss_core::fuzz::is_response).with_rounds(500),
    Decoder::new("api_request", node::api_request).with_rounds(100).with_seeds(request_seeds::of_api),
    Decoder::new("portal_request", node::portal_request).with_rounds(50).with_seeds(request_seeds::of_portal),
    Decoder::new("voice_call", node::voice_call).with_rounds(50),
    Decoder::new("peer_request", node::peer_request).with_rounds(100),
];

/// Returns the decoder that `MPSS_FUZZ_TARGET` names, and writes its seeds to `MPSS_FUZZ_CORPUS` if that is set.
///
/// # Panics
/// Panics if there is no such decoder, or a seed cannot be written.
#[must_use]
pub fn from_environment() -> fn(&[u8]) -> bool {
    let name = std::env::var("MPSS_FUZZ_TARGET").expect("MPSS_FUZZ_TARGET names a decoder");
    let decoder = by_name(&name).unwrap_or_else(|| panic!("there is no decoder {name:?}"));
    if let Some(corpus) = std::env::var_os("MPSS_FUZZ_CORPUS") {
        for (number, (_, bytes)) in decoder.seeds().into_iter().enumerate() {
            std::fs::write(Path::new(&corpus).join(format!("seed-{number}")), bytes).expect("a writable corpus");
        }
    }
    // Some decoders start a node at their first call, which must not count towards libFuzzer's timeout for one input.
    (decoder.decode)(&[]);
    decoder.decode
}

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

/// Returns the files of a directory, sorted by name.
fn files_in(dir: &Path) -> Vec<Seed> {
    let entries = std::fs::read_dir(dir).unwrap_or_else(|error| panic!("{}: {error}", dir.display()));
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
    let mut parser = plan_file::PortParser::new(mpss_domain::BusinessDay(30_000));
    bytes.chunks(50).chain([&[][..]]).all(|piece| parser.parse(piece).is_ok())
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

fn replica_frame(bytes: &[u8]) -> bool {
    mpss_runtime::real::tcp::unframed(bytes.into()).is_ok()
}

fn replica_frame_seeds() -> Vec<Seed> {
    vec![("request".to_owned(), mpss_runtime::real::tcp::framed(&"payload".into()).to_vec())]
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
