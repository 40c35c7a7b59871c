//! Uploads a counterparty's books as reconciliation files (accounting 3.4): late, truncated, with errors, repeated and
//! corrected.

use std::time::Duration;

use bytes::Bytes;
use mpss_client::endpoints;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::rails::call::{Call, Phase};
use mpss_domain::{BusinessDay, Money, State};
use mpss_formats::CanonicalWriter;
use mpss_partners::books::LedgerEntry;
use mpss_runtime::{Clock, Random};

use super::FinanceWorkload;
use crate::workload::{ClientRequest, ClientResponse, InjectedError};
use crate::world::{Midnight, SeededRandom};

/// Time after midnight within which a file is sent, and a late one, in ms.
const SOON_MS: u64 = 6_000;
const LATE_MS: u64 = 40_000;

/// One version of a file.
struct File<'a> {
    party: &'a Counterparty,
    day: BusinessDay,
    bytes: Bytes,
    /// The differences that it must cause: injected errors, chargebacks and their reversals.
    injected: Vec<InjectedError>,
}

impl<'a> File<'a> {
    fn of(party: &'a Counterparty, day: BusinessDay, lines: &[LedgerEntry], mut injected: Vec<InjectedError>) -> Self {
        let mut writer = CanonicalWriter::default();
        for entry in lines {
            writer.line(&entry.line());
            if entry.is_dispute() {
                injected.push(InjectedError { class: Class::Chargeback, fen: entry.proceeds() });
            }
        }
        Self { party, day, bytes: writer.finish(&party.to_string(), day, day.next().start()).into(), injected }
    }

    fn errors(&self) -> usize {
        self.injected.iter().filter(|error| error.class != Class::Chargeback).count()
    }
}

impl FinanceWorkload {
    /// Uploads all versions of one counterparty's file for one day.
    pub(super) async fn reconcile(&self, party: &Counterparty, Midnight { day, at }: Midnight) {
        let about = format!("{party} {day}");
        let random = self.random(&about);
        self.country().clock().sleep_until(at + Duration::from_millis(1)).await;
        self.pause(&random, if random.chance(200_000) { LATE_MS } else { SOON_MS }).await;
        let books = self.country().rails().books_of(party, self.province, day);
        let corrupted = self.wait_for(|state| Some(inject_errors(state, &books, &random, (party, day)))).await;
        let Some(first) = corrupted else { return };
        if random.chance(250_000) {
            // A file that lacks only its last line feed would be valid.
            let half = first.bytes.slice(..usize::try_from(random.below(first.bytes.len() as u64 - 1)).unwrap_or(0));
            let response = self.send(&File { bytes: half, injected: Vec::new(), ..first }, "half").await;
            self.expect(&about, "half a file", response, |response| response.text("code") == "file_incomplete");
        }
        self.import_file(&first, "first", 1).await;
        let corrected = async {
            if first.errors() > 0 && random.chance(500_000) {
                self.pause(&random, 1_500).await;
                self.import_file(&File::of(party, day, &books, Vec::new()), "corrected", 2).await;
            }
        };
        tokio::join!(self.decide_differences(party, day), corrected);
        // Even after the correction, which must stay active.
        if random.chance(300_000) {
            let response = self.send(&first, "again").await;
            let is_repeated =
                |response: &ClientResponse| response.body["repeated"] == true && response.body["version"] == 1;
            self.expect(&about, "the same file again", response, is_repeated);
        }
    }

    async fn import_file(&self, file: &File<'_>, which: &str, version: u32) {
        let response = self.send(file, which).await;
        let about = format!("{} {}", file.party, file.day);
        self.expect(&about, "a whole file", response, |response| {
            response.is_success() && response.body["version"] == version
        });
        self.country().tally().add("errors injected into files", file.errors() as u64);
        let run = (self.province, file.party.clone(), file.day);
        self.session.update_log(|reported| drop(reported.files.insert(run, file.injected.clone())));
    }

    async fn send(&self, File { party, day, bytes, .. }: &File<'_>, which: &str) -> Option<ClientResponse> {
        let upload = endpoints::import_reconciliation_file(
            &party.to_string(),
            &day.to_string(),
            Some("canonical"),
            bytes.to_vec(),
        );
        let key = format!("file-{party}-{day}-{which}");
        let request = ClientRequest::new("finance desk", "reconciliation_file", self.province, &key, &upload);
        self.session.send(&request).await
    }

    fn expect(
        &self,
        about: &str,
        what: &str,
        response: Option<ClientResponse>,
        is_right: impl Fn(&ClientResponse) -> bool,
    ) {
        // A restore may have lost the earlier upload.
        if !response.as_ref().is_some_and(is_right) && !self.country().oracles().has_rolled_back() {
            let came =
                response.map_or("not at all".to_owned(), |response| format!("{} {}", response.status, response.body));
            let what = format!("{}, {about}: {what} returned {came}", self.province);
            self.country().oracles().report_violation("a file is imported completely and once", "accounting 3.4", what);
        }
    }
}

/// Builds the file for these books, usually with errors.
fn inject_errors<'a>(
    state: &State,
    books: &[LedgerEntry],
    random: &SeededRandom,
    (party, day): (&'a Counterparty, BusinessDay),
) -> File<'a> {
    let (mut lines, mut planted) = (Vec::new(), Vec::new());
    for line in books {
        let signed = |amount: Money| if matches!(line.kind, "debit" | "capture") { amount } else { -amount };
        // For a pending or abandoned call, the resulting difference would depend on the call's outcome.
        let error = if state.calls().any(|call| is_approved_as(call, line)) { random.below(10) } else { u64::MAX };
        match error {
            0 => planted.push(InjectedError { class: Class::OursOnly, fen: -signed(line.amount) }),
            1 => {
                lines.extend([line.clone(), line.clone()]);
                planted.push(InjectedError { class: Class::RepeatedLine, fen: signed(line.amount) });
            }
            2 => {
                let more = some_fen(random);
                lines.push(LedgerEntry { amount: line.amount + more, ..line.clone() });
                planted.push(InjectedError { class: Class::AmountDiffers, fen: signed(more) });
            }
            _ => lines.push(line.clone()),
        }
    }
    if random.chance(500_000) {
        let (amount, their_id) = (some_fen(random), format!("stranger-{day}"));
        let customer = None;
        let our_id = String::new();
        let fee = Money::ZERO;
        lines.push(LedgerEntry { customer, kind: "debit", our_id, their_id, amount, fee, at: day.start(), day });
        planted.push(InjectedError { class: Class::TheirsOnly, fen: amount });
    }
    File::of(party, day, &lines, planted)
}

fn some_fen(random: &SeededRandom) -> Money {
    Money::fen(i64::try_from(random.between(1, 400)).unwrap_or(1))
}

/// Returns `true` if a counterparty's line refers to this call or to the call that it completes, by id or serial
/// number.
pub(super) fn is_approved_as(call: &Call, line: &LedgerEntry) -> bool {
    let original = call.original.as_ref().map(|original| (original.call, original.keys.serial));
    let mut names = [(call.id, call.keys.serial)].into_iter().chain(original);
    (call.phase, call.step.name(), call.amount) == (Phase::Approved, line.kind, line.amount)
        && names.any(|(id, serial)| line.our_id.parse().ok() == Some(id) || line.our_id.parse() == Ok(serial))
}
