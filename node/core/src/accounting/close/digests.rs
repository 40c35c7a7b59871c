//! Digests of clearing entries between provinces (accounting 3.6), served by the responding province to the requesting
//! one.

use std::collections::BTreeSet;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::{ClearingKind, Detail, Tally, clearing_digest};
use mpss_domain::base::ids::AnyId;
use mpss_domain::{BusinessDay, Money, ProvinceId, Refusal, State};
use serde::{Deserialize, Serialize};

use crate::accounting::journal::EntryReader;
use crate::context::Context;
use crate::request_error::RequestError;

/// Header with the requester's digest. If the responder's digest is equal, it omits the buckets and skips the journal.
pub const KNOWN_HEADER: &str = "mpss-known-digest";
/// Number of buckets in a day: one for each value of the first byte of an entry's digest.
pub(super) const BUCKETS: usize = 256;
/// Maximum entries in one response, chosen to fit the response size limit.
pub(super) const LINES_MAX: u64 = 64_000;

/// Count, sum and digest of a set of clearing entries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TallyMessage {
    /// Number of entries.
    pub count: u64,
    /// Sum of their amounts regardless of kind, in fen.
    pub sum_fen: i64,
    /// Sum of their digests modulo 2¹²⁸, as 32 hexadecimal digits.
    pub digest: String,
}

impl From<Tally> for TallyMessage {
    fn from(tally: Tally) -> Self {
        Self { count: tally.count, sum_fen: tally.sum.as_fen(), digest: format!("{:032x}", tally.digest) }
    }
}

/// The response to `GET /peer/v1/clearing/{day}`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DayDigests {
    /// Tally of all entries of the day.
    pub total: TallyMessage,
    /// Tallies of the 256 buckets. Empty if the digest in [`KNOWN_HEADER`] matched.
    pub buckets: Vec<TallyMessage>,
    /// `true` around an upgrade or after a loss of entries, when the two sides can only compare sums.
    pub by_sums: bool,
    /// Earlier days that have such entries and whose position is not posted.
    pub open_days: Vec<String>,
}

/// The response to `GET /peer/v1/clearing/{day}/buckets/{n}`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BucketEntries {
    /// The entries, each in the form that is hashed: `kind|id|amount_fen`.
    pub lines: Vec<String>,
}

/// The fields of a clearing entry that its digest covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Event {
    pub(super) kind: ClearingKind,
    pub(super) id: AnyId,
    pub(super) amount: Money,
}

impl Event {
    /// Parses an element of [`BucketEntries::lines`].
    pub(crate) fn parse(text: &str) -> Option<Self> {
        use ClearingKind::{Prize, Purchase, Refund, Reversal, Transfer};
        let mut fields = text.splitn(3, '|');
        let kind = ClearingKind::from_name(fields.next()?)?;
        let (id, fen) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
        let is_valid = matches!(kind, Purchase | Reversal | Refund | Transfer | Prize)
            && (0..=Money::REQUEST_MAX.as_fen()).contains(&fen);
        is_valid.then(|| Self { kind, id, amount: Money::fen(fen) })
    }

    pub(super) fn tally(self) -> Tally {
        Tally { count: 1, sum: self.amount, digest: clearing_digest(self.kind, Some(self.id), self.amount) }
    }

    pub(super) fn bucket(self) -> u8 {
        self.tally().digest.to_be_bytes()[0]
    }
}

impl std::fmt::Display for Event {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}|{}|{}", self.kind.name(), self.id, self.amount.as_fen())
    }
}

/// The tallies of a day's entries, in total and by bucket.
pub(super) struct Buckets {
    pub(super) total: Tally,
    pub(super) each: Vec<Tally>,
}

impl Buckets {
    pub(super) fn new() -> Self {
        Self { total: Tally::default(), each: vec![Tally::default(); BUCKETS] }
    }

    pub(super) fn add(&mut self, event: Event) {
        let tally = event.tally();
        self.total.add(tally);
        self.each[usize::from(tally.digest.to_be_bytes()[0])].add(tally);
    }
}

/// This province's role in an event: responder or requester.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Responder,
    Requester,
}

/// Calls `each` for the journal's entries of `day` with `peer` in which this province had `role`. Returns
/// `false` if some may be in an accepted loss.
pub(super) async fn for_each_event(
    context: &Context,
    (peer, day): (ProvinceId, BusinessDay),
    role: Role,
    mut each: impl FnMut(Event) + Send,
) -> Result<bool, RequestError> {
    let mut lines = EntryReader::of_days(context, &Counterparty::Province(peer), day..=day).await?;
    while let Some(part) = lines.next_part().await? {
        for (_, line) in part {
            if let (Detail::Province { is_responder, .. }, Some(id)) = (line.detail, line.ours)
                && is_responder == (role == Role::Responder)
            {
                each(Event { kind: line.kind, id, amount: line.amount });
            }
        }
    }
    Ok(lines.lost == 0)
}

/// Returns `true` while `peer` may have some entry under a different day. Comparing by day would then post it twice.
pub(super) fn is_by_sums(state: &State, peer: ProvinceId) -> bool {
    state.pair_days().any(|(of, _, sums)| of == peer && sums.by_sums)
}

/// Returns the digests of the entries of `day` that province `requester` requested. `known` is that province's own
/// digest.
///
/// # Errors
/// [`Refusal::DayOpen`] until the day is cut here; [`RequestError::Unavailable`] while the journal lacks an entry.
pub async fn of_day(
    context: &Context,
    requester: ProvinceId,
    day: BusinessDay,
    known: Option<&str>,
) -> Result<DayDigests, RequestError> {
    let state = after_cut(context, day).await?;
    let earlier =
        state.pair_days().filter(|(of, earlier, sums)| *of == requester && *earlier < day && sums.inbound.count > 0);
    let mut digests = DayDigests {
        total: state.pair_day(requester, day).map_or_else(Tally::default, |sums| sums.inbound).into(),
        buckets: Vec::new(),
        // A day that predates this province's clearing entries says nothing about the peer's.
        by_sums: is_by_sums(&state, requester) || state.day(day).is_none(),
        open_days: earlier.map(|(_, earlier, _)| earlier.to_string()).collect(),
    };
    if known != Some(&digests.total.digest) {
        // The sums of a posted day are pruned from the state, but the journal still has its entries.
        let mut buckets = Buckets::new();
        if !for_each_event(context, (requester, day), Role::Responder, |event| buckets.add(event)).await? {
            // The requester would reverse every event that the buckets lack.
            return Ok(DayDigests { by_sums: true, ..digests });
        }
        (digests.total, digests.buckets) = (buckets.total.into(), buckets.each.into_iter().map(Into::into).collect());
    }
    Ok(digests)
}

/// Returns those entries of [`of_day`] that fall into `buckets`.
///
/// # Errors
/// Same as [`of_day`]; [`RequestError::Malformed`] if the entries do not fit into one response.
pub async fn of_buckets(
    context: &Context,
    requester: ProvinceId,
    day: BusinessDay,
    buckets: &BTreeSet<u8>,
) -> Result<BucketEntries, RequestError> {
    after_cut(context, day).await?;
    let mut lines = Vec::new();
    let collect_entry = |event: Event| {
        if lines.len() as u64 <= LINES_MAX && buckets.contains(&event.bucket()) {
            lines.push(event.to_string());
        }
    };
    if !for_each_event(context, (requester, day), Role::Responder, collect_entry).await? {
        return Err(RequestError::RecordLost);
    }
    if lines.len() as u64 > LINES_MAX {
        let detail = format!("these buckets have more than {LINES_MAX} entries; request fewer buckets");
        return Err(RequestError::Malformed { code: "out_of_range", field: "n", detail });
    }
    Ok(BucketEntries { lines })
}

/// Returns a state in which the responding side's entries of `day` are final.
async fn after_cut(context: &Context, day: BusinessDay) -> Result<Box<State>, RequestError> {
    let state = context.replica.read_linearizable(|state| Box::new(state.clone())).await?;
    if day < state.open_day() { Ok(state) } else { Err(RequestError::refused(Refusal::DayOpen)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_digests_match_the_specification() {
        let mut buckets = Buckets::new();
        for text in ["purchase|P20261123074210120-44-00000|8000", "refund|R20261123080000000-44-00000|1000"] {
            let event = Event::parse(text).expect("a line");
            assert_eq!((event.to_string(), event.bucket()), (text.to_owned(), 0x31));
            buckets.add(event);
        }
        let both = TallyMessage { count: 2, sum_fen: 9_000, digest: "6337588eac8e3464e63e759ad15e2a16".to_owned() };
        assert_eq!((buckets.total.into(), buckets.each[0x31].into()), (both.clone(), both));
    }

    #[test]
    fn invalid_entry_is_rejected() {
        let id = "P20261123074210120-44-00000";
        for text in [format!("sale|{id}|1"), format!("purchase|{id}|-1"), format!("purchase|{id}|{}", i64::MAX)] {
            assert_eq!(Event::parse(&text), None, "{text}");
        }
    }
}
