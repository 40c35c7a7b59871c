//! The books of a simulated counterparty: a line for each thing that it really did, and its own reconciliation file of a
//! day (accounting 3.1, 3.2). They are never made from the platform's, so that reconciling the two proves something.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{BusinessDay, CallId, LogTime, Money, ProvinceId};
use mpss_formats::{CanonicalWriter, Line};
use mpss_runtime::Clock;
use serde::Deserialize;

/// Where every simulator serves its file of a day.
pub(crate) const PATH: &str = "/simulator/books/{day}";
/// Lines that one party keeps; beyond them its oldest days are lost.
const LINES_MAX: usize = 2_000_000;
/// The province whose file is given when none is named.
const USUAL_PROVINCE: &str = "44";

/// One thing that a party did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BookLine {
    /// Whose file it is in: a province's two digits, or an SP's id. In everybody's when the party can not tell.
    pub customer: Option<String>,
    /// Its kind, in the words of accounting 3.1.
    pub kind: &'static str,
    /// The platform's id of it; empty when the party was not told one.
    pub our_id: String,
    /// The party's own reference; empty when it has none.
    pub their_id: String,
    /// The amount, never negative.
    pub amount: Money,
    /// When it was done.
    pub at: LogTime,
    /// The party's day that it is booked on.
    pub day: BusinessDay,
}

/// What a party is about to book.
#[derive(Debug, Clone)]
pub(crate) struct Deed {
    pub(crate) customer: Option<String>,
    pub(crate) kind: &'static str,
    pub(crate) our_id: String,
    pub(crate) their_id: String,
    pub(crate) amount: Money,
}

impl Deed {
    /// What a rail did for the call with this key, which names the province that called.
    pub(crate) fn of_call(kind: &'static str, key: &str, reference: &str, amount_fen: i64) -> Self {
        Self {
            customer: province_of::<CallId>(key),
            kind,
            our_id: key.to_owned(),
            their_id: reference.to_owned(),
            amount: Money::fen(amount_fen),
        }
    }
}

/// The two digits of the province that issued an id.
pub(crate) fn province_of<I: IssuedId + std::str::FromStr>(id: &str) -> Option<String> {
    Some(id.parse::<I>().ok()?.province()?.to_string())
}

/// A party's books. Without a clock their time stands at 0, so that a deterministic run reads none by accident.
#[derive(Default)]
pub struct Books {
    clock: Option<Arc<dyn Clock>>,
    lines: VecDeque<BookLine>,
    /// The day of the last booking, or the one that the last cut opened.
    open: Option<BusinessDay>,
    /// The last day of which a line was dropped.
    lost_to: Option<BusinessDay>,
}

impl Books {
    /// Dates lines by this clock from now on.
    pub fn follow(&mut self, clock: Arc<dyn Clock>) {
        self.clock = Some(clock);
    }

    /// Every line, in the order of booking.
    pub fn lines(&self) -> impl Iterator<Item = &BookLine> {
        self.lines.iter()
    }

    /// The lines of one customer's file of a day, oldest first.
    #[must_use]
    pub fn of_day(&self, customer: &str, day: BusinessDay) -> Vec<BookLine> {
        let is_in =
            |line: &&BookLine| line.day == day && line.customer.as_deref().is_none_or(|whose| whose == customer);
        let mut lines: Vec<_> = self.lines.iter().filter(is_in).cloned().collect();
        lines.sort_by_key(|line| line.at);
        lines
    }

    /// The day that is booked on now: the calendar day in China time, or a later one after a cut.
    #[must_use]
    pub fn day(&self) -> BusinessDay {
        let calendar = self.now().business_day();
        self.open.map_or(calendar, |open| open.max(calendar))
    }

    /// The party's time.
    #[must_use]
    pub fn now(&self) -> LogTime {
        LogTime(self.clock.as_ref().map_or(0, |clock| clock.wall_ms()))
    }

    /// True when its days are those of a calendar.
    pub(crate) const fn has_clock(&self) -> bool {
        self.clock.is_some()
    }

    /// Closes the day that was last booked on. A cut that comes after midnight has done so skips no day.
    pub(crate) fn cut(&mut self) {
        let calendar = self.now().business_day();
        self.open = Some(self.open.unwrap_or(calendar).next().max(calendar));
    }

    /// Books something that is done now; returns the day that it is booked on.
    pub(crate) fn book(&mut self, deed: Deed) -> BusinessDay {
        let day = self.day();
        self.open = Some(day);
        self.push(deed, self.now(), day);
        day
    }

    /// Books something that the party learns of later.
    pub(crate) fn book_as_of(&mut self, deed: Deed, at: LogTime) {
        self.push(deed, at, at.business_day());
    }

    /// Puts the lines of a customer under the name by which it is known from now on.
    pub(crate) fn rename(&mut self, from: &str, to: &str) {
        let theirs = self.lines.iter_mut().filter(|line| line.customer.as_deref() == Some(from));
        theirs.for_each(|line| line.customer = Some(to.to_owned()));
    }

    fn push(&mut self, Deed { customer, kind, our_id, their_id, amount }: Deed, at: LogTime, day: BusinessDay) {
        if self.lines.len() >= LINES_MAX {
            self.lost_to = self.lost_to.max(self.lines.pop_front().map(|line| line.day));
        }
        self.lines.push_back(BookLine { customer, kind, our_id, their_id, amount, at, day });
    }

    /// One customer's file of a day in the canonical CSV; its total line names `counterparty`.
    ///
    /// # Errors
    /// A sentence, when lines of that day are no longer kept.
    pub fn file(&self, counterparty: &str, customer: &str, day: BusinessDay) -> Result<Vec<u8>, String> {
        if self.lost_to >= Some(day) {
            return Err(format!("only the last {LINES_MAX} lines are kept, and some of {day} are not among them"));
        }
        let mut writer = CanonicalWriter::default();
        for line in self.of_day(customer, day) {
            writer.line(&Line {
                kind: line.kind,
                our_id: &line.our_id,
                their_id: &line.their_id,
                time: Some(line.at),
                amount_fen: line.amount.as_fen().unsigned_abs(),
                day,
                ..Line::default()
            });
        }
        // Dated by the day, not by the request: the same books give the same bytes.
        Ok(writer.finish(counterparty, day, day.next().start()))
    }

    /// The same as the answer to a tester.
    pub(crate) fn served(&self, counterparty: &str, customer: &str, day: BusinessDay) -> Response {
        match self.file(counterparty, customer, day) {
            Ok(file) => ([(header::CONTENT_TYPE, "text/csv; charset=utf-8")], file).into_response(),
            Err(why) => (StatusCode::CONFLICT, why).into_response(),
        }
    }
}

impl std::fmt::Debug for Books {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Books").field("lines", &self.lines.len()).field("open", &self.open).finish_non_exhaustive()
    }
}

/// Why a tester's request is refused.
pub(crate) type Refused = (StatusCode, String);

/// The day in the path.
pub(crate) struct AskedDay(pub(crate) BusinessDay);

impl<S: Send + Sync> FromRequestParts<S> for AskedDay {
    type Rejection = Refused;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Refused> {
        let day = Path::<String>::from_request_parts(parts, state).await.ok().and_then(|day| day.parse().ok());
        day.map(Self).ok_or_else(|| invalid("day: a date looks like 2026-11-23"))
    }
}

/// `?province=`, or the usual one.
pub(crate) struct AskedProvince(pub(crate) ProvinceId);

impl<S: Send + Sync> FromRequestParts<S> for AskedProvince {
    type Rejection = Refused;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Refused> {
        #[derive(Deserialize)]
        struct Asked {
            province: Option<String>,
        }
        let asked = Query::<Asked>::try_from_uri(&parts.uri).ok();
        let province = asked.and_then(|asked| asked.province.as_deref().unwrap_or(USUAL_PROVINCE).parse().ok());
        province.map(Self).ok_or_else(|| invalid("province: two digits, such as 44"))
    }
}

/// A refusal of form.
pub(crate) fn invalid(what: impl Into<String>) -> Refused {
    (StatusCode::BAD_REQUEST, what.into())
}

#[cfg(test)]
mod tests;
