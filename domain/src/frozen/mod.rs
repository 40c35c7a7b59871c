//! Whatever is written by its position, held by one list that only grows at its end: `places.txt`.
//!
//! Logs, snapshots and messages between replicas say "variant 57, then its fields in order", without names. So a
//! variant that moves, or a field that is put between two others, changes the meaning of what is on disk already.
//!
//! ```text
//!  Verb 58 | 3 | RecordReceipt {order:1 buyer:2} | 3a0102
//!  │    │    │   │                                 └─ its bytes, when every field has a value of its own
//!  │    │    │   └─ its name, and the values in words
//!  │    │    └─ the state version it came with, where there is one
//!  └────┴─ the enum, and the place in it
//! ```

use std::fmt::Write;

use serde::Serialize;
use serde::de::DeserializeOwned;

use self::sampler::{Enums, sample};
use crate::cold::ColdRecord;
use crate::cold::rows::Piece;
use crate::state::journal::{JournalBody, JournalRecord, PostingReason};
use crate::state::timer::TimerKind;
use crate::{Batch, Effect, Outcome, Refusal, Reply, SmsText, State, Verb};

mod sampler;

const PLACES: &str = include_str!("places.txt");

fn hex(value: &impl Serialize) -> String {
    let bytes = bincode::serde::encode_to_vec(value, bincode::config::standard()).expect("memory takes all");
    bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// One line for each variant of an enum, with bytes.
fn variants<T: Serialize + DeserializeOwned>(
    name: &str,
    enums: &mut Enums,
    since: impl Fn(&T) -> String,
    lines: &mut Vec<String>,
) {
    let _ = sample::<T>(None, enums);
    let count = u32::try_from(enums[name].len()).expect("few");
    for place in 0..count {
        let (value, words) = sample::<T>(Some(place), enums);
        let bytes = hex(&value);
        lines.push(format!("{name} {place} | {} | {words} | {bytes}", since(&value)));
    }
}

/// One line for a struct.
fn whole<T: Serialize + DeserializeOwned>(name: &str, enums: &mut Enums, lines: &mut Vec<String>) -> T {
    let (value, words) = sample::<T>(None, enums);
    lines.push(format!("{name} - | - | {words} | {}", hex(&value)));
    value
}

/// All of it as the program has it.
fn places() -> Vec<String> {
    let (mut lines, mut enums) = (Vec::new(), Enums::new());
    let unknown = |_: &_| "-".to_owned();
    variants::<Verb>("Verb", &mut enums, |verb| verb.since().to_string(), &mut lines);
    variants::<Outcome>("Outcome", &mut enums, unknown, &mut lines);
    variants::<Refusal>("Refusal", &mut enums, |_| "-".to_owned(), &mut lines);
    variants::<Effect>("Effect", &mut enums, |_| "-".to_owned(), &mut lines);
    variants::<SmsText>("SmsText", &mut enums, |_| "-".to_owned(), &mut lines);
    variants::<TimerKind>("TimerKind", &mut enums, |_| "-".to_owned(), &mut lines);
    variants::<PostingReason>("PostingReason", &mut enums, |_| "-".to_owned(), &mut lines);
    variants::<JournalBody>("JournalBody", &mut enums, |_| "-".to_owned(), &mut lines);
    variants::<Piece>("Piece", &mut enums, |_| "-".to_owned(), &mut lines);
    variants::<ColdRecord>("ColdRecord", &mut enums, |_| "-".to_owned(), &mut lines);
    whole::<Batch>("Batch", &mut enums, &mut lines);
    whole::<Reply>("Reply", &mut enums, &mut lines);
    whole::<JournalRecord>("JournalRecord", &mut enums, &mut lines);
    whole::<State>("State", &mut enums, &mut lines);
    // Enums inside of all these: their bytes are their places.
    for (name, variants) in &enums {
        if !lines.iter().any(|line| line.starts_with(&format!("{name} 0 |"))) {
            let places = variants.iter().enumerate();
            lines.extend(places.map(|(place, variant)| format!("{name} {place} | - | {variant}")));
        }
    }
    lines
}

#[test]
fn wire_tags_equal_the_golden_file() {
    let now = places();
    #[expect(clippy::disallowed_methods, reason = "the test rewrites its own golden file on request")]
    if std::env::var_os("MPSS_UPDATE_GOLDEN").is_some() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/frozen/places.txt");
        return std::fs::write(path, now.join("\n") + "\n").expect("the source tree is writable");
    }
    let frozen: Vec<_> = PLACES.lines().collect();
    let key = |line: &str| line.split(" | ").next().unwrap_or_default().to_owned();
    for line in &frozen {
        let same = now.iter().find(|now| key(now) == key(line));
        assert_eq!(
            same.map(String::as_str),
            Some(*line),
            "\n{} is written differently now: logs and snapshots would be read wrongly. New variants stand at the end \
             of their enum, new rows with a new state version",
            key(line)
        );
    }
    let missing: Vec<_> = now.iter().filter(|line| !frozen.contains(&line.as_str())).cloned().collect();
    assert!(missing.is_empty(), "new; add at the end of domain/src/frozen/places.txt:\n{}", missing.join("\n"));
}
