//! Line digests between provinces (accounting 3.6): what the asked province tells of the lines that another one asked for.

use std::collections::BTreeSet;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::lines::{Detail, LineKind, Tally, line_digest};
use mpss_domain::base::ids::AnyId;
use mpss_domain::{BusinessDay, Money, ProvinceId, Refusal, State};
use serde::{Deserialize, Serialize};

use crate::accounting::journal::Lines;
use crate::context::Context;
use crate::request_error::RequestError;

/// The digest that the asking side has. When it is the asked side's too, the answer has no buckets and reads no journal.
pub const KNOWN_HEADER: &str = "mpss-known-digest";
/// Buckets of a day: one for each first byte of a line's digest.
pub(super) const BUCKETS: usize = 256;
/// Most lines in one answer; they fit the largest reply that is read.
pub(super) const LINES_MAX: u64 = 64_000;

/// Count, sum and digest of some lines.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TallyMessage {
    /// Number of lines.
    pub count: u64,
    /// Plain sum of their amounts.
    pub sum_fen: i64,
    /// Sum of their digests modulo 2¹²⁸, as 32 hexadecimal digits.
    pub digest: String,
}

impl From<Tally> for TallyMessage {
    fn from(tally: Tally) -> Self {
        Self { count: tally.count, sum_fen: tally.sum.as_fen(), digest: format!("{:032x}", tally.digest) }
    }
}

/// The answer to `GET /peer/v1/clearing/{day}`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DayDigests {
    /// All lines of the day.
    pub total: TallyMessage,
    /// 256, or none: see [`KNOWN_HEADER`].
    pub buckets: Vec<TallyMessage>,
    /// True around an upgrade, when the two sides can agree on sums only.
    pub by_sums: bool,
    /// Earlier days with such lines whose position is not posted.
    pub open_days: Vec<String>,
}

/// The answer to `GET /peer/v1/clearing/{day}/buckets/{n}`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BucketLines {
    /// Each as the text that its digest is taken of: `kind|id|amount_fen`.
    pub lines: Vec<String>,
}

/// What the digest of a line covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Event {
    pub(super) kind: LineKind,
    pub(super) id: AnyId,
    pub(super) amount: Money,
}

impl Event {
    /// Reads one of [`BucketLines::lines`].
    pub(super) fn parse(text: &str) -> Option<Self> {
        use LineKind::{Prize, Purchase, Refund, Reversal, Transfer};
        let mut fields = text.splitn(3, '|');
        let kind = LineKind::named(fields.next()?)?;
        let (id, fen) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
        let is_sound = matches!(kind, Purchase | Reversal | Refund | Transfer | Prize)
            && (0..=Money::REQUEST_MAX.as_fen()).contains(&fen);
        is_sound.then(|| Self { kind, id, amount: Money::fen(fen) })
    }

    pub(super) fn tally(self) -> Tally {
        Tally { count: 1, sum: self.amount, digest: line_digest(self.kind, Some(self.id), self.amount) }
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

/// The tallies of a day's lines, in all and by bucket.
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

/// This province's part in an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Asked,
    Asking,
}

/// Hands over the journal's lines of `day` with `peer` in which this province had `role`.
pub(super) async fn each_event(
    context: &Context,
    (peer, day): (ProvinceId, BusinessDay),
    role: Role,
    mut each: impl FnMut(Event) + Send,
) -> Result<(), RequestError> {
    let mut lines = Lines::of_days(context, &Counterparty::Province(peer), day..=day).await?;
    while let Some(part) = lines.next_part().await? {
        for (_, line) in part {
            if let (Detail::Province { asked, .. }, Some(id)) = (line.detail, line.ours)
                && asked == (role == Role::Asked)
            {
                each(Event { kind: line.kind, id, amount: line.amount });
            }
        }
    }
    Ok(())
}

/// True while some line with `peer` may stand under another day there: comparing day by day would book it twice.
pub(super) fn is_by_sums(state: &State, peer: ProvinceId) -> bool {
    state.pair_days().any(|(of, _, sums)| of == peer && sums.by_sums)
}

/// The digests of the lines of `day` that `asking` asked for; `known` is its own digest of them.
///
/// # Errors
/// [`Refusal::DayOpen`] until the day is cut here; [`RequestError::Unavailable`] while the journal lacks a line.
pub async fn of_day(
    context: &Context,
    asking: ProvinceId,
    day: BusinessDay,
    known: Option<&str>,
) -> Result<DayDigests, RequestError> {
    let state = after_cut(context, day).await?;
    let earlier =
        state.pair_days().filter(|(of, earlier, sums)| *of == asking && *earlier < day && sums.asked.count > 0);
    let mut digests = DayDigests {
        total: state.pair_day(asking, day).map_or_else(Tally::default, |sums| sums.asked).into(),
        buckets: Vec::new(),
        // A day from before this province kept lines says nothing about the other's.
        by_sums: is_by_sums(&state, asking) || state.day(day).is_none(),
        open_days: earlier.map(|(_, earlier, _)| earlier.to_string()).collect(),
    };
    if known != Some(&digests.total.digest) {
        // The state has forgotten the sums of a day that is posted; the journal has its lines.
        let mut buckets = Buckets::new();
        each_event(context, (asking, day), Role::Asked, |event| buckets.add(event)).await?;
        (digests.total, digests.buckets) = (buckets.total.into(), buckets.each.into_iter().map(Into::into).collect());
    }
    Ok(digests)
}

/// Of the same lines, those in `buckets`.
///
/// # Errors
/// As [`of_day`]; [`RequestError::Malformed`] when they are more than one answer holds.
pub async fn of_buckets(
    context: &Context,
    asking: ProvinceId,
    day: BusinessDay,
    buckets: &BTreeSet<u8>,
) -> Result<BucketLines, RequestError> {
    after_cut(context, day).await?;
    let mut lines = Vec::new();
    let take = |event: Event| {
        if lines.len() as u64 <= LINES_MAX && buckets.contains(&event.bucket()) {
            lines.push(event.to_string());
        }
    };
    each_event(context, (asking, day), Role::Asked, take).await?;
    if lines.len() as u64 > LINES_MAX {
        let what = format!("these buckets have more than {LINES_MAX} lines; ask for fewer");
        return Err(RequestError::Malformed { code: "out_of_range", field: "n", what });
    }
    Ok(BucketLines { lines })
}

/// A state in which the asked side's lines of `day` are final.
async fn after_cut(context: &Context, day: BusinessDay) -> Result<State, RequestError> {
    let state = context.replica.read_linearizable(State::clone).await?;
    if day < state.open_day() { Ok(state) } else { Err(RequestError::refused(Refusal::DayOpen)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_have_the_digests_of_the_specification() {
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
    fn a_line_that_no_province_can_have_is_not_read() {
        let id = "P20261123074210120-44-00000";
        for text in [format!("sale|{id}|1"), format!("purchase|{id}|-1"), format!("purchase|{id}|{}", i64::MAX)] {
            assert_eq!(Event::parse(&text), None, "{text}");
        }
    }
}
