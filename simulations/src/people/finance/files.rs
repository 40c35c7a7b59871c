//! Uploads a counterparty's books as reconciliation files (accounting 3.4): late, truncated, with errors, repeated and
//! corrected.

use std::time::Duration;

use bytes::Bytes;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::rails::call::{Call, Phase};
use mpss_domain::{BusinessDay, Money, State};
use mpss_formats::{CanonicalWriter, Line};
use mpss_runtime::{Clock, Random};
use mpss_simulators::books::BookLine;

use super::FinanceDesk;
use crate::people::{Answer, Body, Planted, Question};
use crate::world::{Midnight, SeededRandom};

/// Time after midnight within which a file is sent, and a late one, in ms.
const SOON_MS: u64 = 6_000;
const LATE_MS: u64 = 40_000;

/// One version of a file.
struct File<'a> {
    party: &'a Counterparty,
    day: BusinessDay,
    bytes: Bytes,
    planted: Vec<Planted>,
}

impl<'a> File<'a> {
    fn of(party: &'a Counterparty, day: BusinessDay, lines: &[BookLine], planted: Vec<Planted>) -> Self {
        let mut writer = CanonicalWriter::default();
        for BookLine { kind, our_id, their_id, amount, at, .. } in lines {
            let (time, amount_fen) = (Some(*at), amount.as_fen().unsigned_abs());
            writer.line(&Line { kind, our_id, their_id, time, amount_fen, day, ..Line::default() });
        }
        Self { party, day, bytes: writer.finish(&party.to_string(), day, day.next().start()).into(), planted }
    }
}

impl FinanceDesk {
    /// Uploads all versions of one counterparty's file for one day.
    pub(super) async fn reconcile(&self, party: &Counterparty, Midnight { day, at }: Midnight) {
        let about = format!("{party} {day}");
        let random = self.random(&about);
        self.country().clock().sleep_until(at + Duration::from_millis(1)).await;
        self.pause(&random, if random.happens(200_000) { LATE_MS } else { SOON_MS }).await;
        let books = self.country().rails().books_of(party, self.province, day);
        let spoiled = self.wait_for(|state| Some(spoil(state, &books, &random, (party, day)))).await;
        let Some(first) = spoiled else { return };
        if random.happens(250_000) {
            // A file that lacks only its last line feed would be valid.
            let half = first.bytes.slice(..usize::try_from(random.below(first.bytes.len() as u64 - 1)).unwrap_or(0));
            let answer = self.send(&File { bytes: half, planted: Vec::new(), ..first }, "half").await;
            self.expect(&about, "half a file", answer, |answer| answer.text("code") == "file_incomplete");
        }
        self.have_taken(&first, "first", 1).await;
        let corrected = async {
            if !first.planted.is_empty() && random.happens(500_000) {
                self.pause(&random, 1_500).await;
                self.have_taken(&File::of(party, day, &books, Vec::new()), "corrected", 2).await;
            }
        };
        tokio::join!(self.decide_differences(party, day), corrected);
        // Even after the correction, which must stay active.
        if random.happens(300_000) {
            let answer = self.send(&first, "again").await;
            let is_repeated = |answer: &Answer| answer.body["repeated"] == true && answer.body["version"] == 1;
            self.expect(&about, "the same file again", answer, is_repeated);
        }
    }

    async fn have_taken(&self, file: &File<'_>, which: &str, version: u32) {
        let answer = self.send(file, which).await;
        let about = format!("{} {}", file.party, file.day);
        self.expect(&about, "a whole file", answer, |answer| answer.is_done() && answer.body["version"] == version);
        self.country().tally().add("errors injected into files", file.planted.len() as u64);
        let run = (self.province, file.party.clone(), file.day);
        self.session.note(|told| drop(told.files.insert(run, file.planted.clone())));
    }

    async fn send(&self, File { party, day, bytes, .. }: &File<'_>, which: &str) -> Option<Answer> {
        let question = Question {
            who: "finance desk".to_owned(),
            flow: "reconciliation_file",
            province: self.province,
            method: "POST",
            path: format!("/v1/reconciliations/{party}/files?day={day}"),
            key: format!("file-{party}-{day}-{which}"),
            body: Body::Other("text/csv", bytes.clone()),
        };
        self.session.ask(&question).await
    }

    fn expect(&self, about: &str, what: &str, answer: Option<Answer>, is_right: impl Fn(&Answer) -> bool) {
        if !answer.as_ref().is_some_and(is_right) {
            let came = answer.map_or("not at all".to_owned(), |answer| format!("{} {}", answer.status, answer.body));
            let what = format!("{}, {about}: {what} returned {came}", self.province);
            self.country().oracles().object("a file is imported completely and once", "accounting 3.4", what);
        }
    }
}

/// Builds the file for these books, usually with errors.
fn spoil<'a>(
    state: &State,
    books: &[BookLine],
    random: &SeededRandom,
    (party, day): (&'a Counterparty, BusinessDay),
) -> File<'a> {
    let (mut lines, mut planted) = (Vec::new(), Vec::new());
    for line in books {
        let signed = |amount: Money| if matches!(line.kind, "take" | "capture") { amount } else { -amount };
        // For a pending or abandoned call, the resulting difference would depend on the call's outcome.
        let error = if state.calls().any(|call| is_approved_as(call, line)) { random.below(10) } else { u64::MAX };
        match error {
            0 => planted.push(Planted { class: Class::OursOnly, fen: -signed(line.amount) }),
            1 => {
                lines.extend([line.clone(), line.clone()]);
                planted.push(Planted { class: Class::RepeatedLine, fen: signed(line.amount) });
            }
            2 => {
                let more = some_fen(random);
                lines.push(BookLine { amount: line.amount + more, ..line.clone() });
                planted.push(Planted { class: Class::AmountDiffers, fen: signed(more) });
            }
            _ => lines.push(line.clone()),
        }
    }
    if random.happens(500_000) {
        let (amount, their_id) = (some_fen(random), format!("stranger-{day}"));
        let (customer, our_id) = (None, String::new());
        lines.push(BookLine { customer, kind: "take", our_id, their_id, amount, at: day.start(), day });
        planted.push(Planted { class: Class::TheirsOnly, fen: amount });
    }
    File::of(party, day, &lines, planted)
}

fn some_fen(random: &SeededRandom) -> Money {
    Money::fen(i64::try_from(random.between(1, 400)).unwrap_or(1))
}

/// Returns `true` if a counterparty's line refers to this call or to the call that it completes, by id or serial
/// number.
fn is_approved_as(call: &Call, line: &BookLine) -> bool {
    let original = call.original.as_ref().map(|original| (original.call, original.keys.serial));
    let mut names = [(call.id, call.keys.serial)].into_iter().chain(original);
    (call.phase, call.step.name(), call.amount) == (Phase::Approved, line.kind, line.amount)
        && names.any(|(id, serial)| line.our_id.parse().ok() == Some(id) || line.our_id.parse() == Ok(serial))
}
