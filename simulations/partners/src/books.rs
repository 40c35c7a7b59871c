//! Ledger of a simulated counterparty: one entry per executed transaction, and its daily reconciliation file
//! (accounting 3.1, 3.2). It is never derived from the platform's data, so reconciling the two is a real test.

use std::collections::{BTreeMap, VecDeque};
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

/// Path at which every simulator serves its daily file.
pub(crate) const PATH: &str = "/simulator/books/{day}";
/// Maximum entries per party; beyond that the oldest are dropped.
const LINES_MAX: usize = 2_000_000;
/// Default of the `province` query parameter.
const DEFAULT_PROVINCE: &str = "44";

/// One ledger entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LedgerEntry {
    /// The customer whose file lists the entry: a two-digit province code or an SP id. `None` lists it in every file.
    pub customer: Option<String>,
    /// Kind of entry, as in accounting 3.1.
    pub kind: &'static str,
    /// The platform's id; empty if the party did not receive one.
    pub our_id: String,
    /// The party's own reference; empty when it has none.
    pub their_id: String,
    /// The amount, never negative.
    pub amount: Money,
    /// The party's fee: charged on money that it collects, and given back on money that it returns.
    pub fee: Money,
    /// Transaction time.
    pub at: LogTime,
    /// The party's business day for the entry.
    pub day: BusinessDay,
}

impl LedgerEntry {
    /// Returns the entry as a line of a reconciliation file.
    #[must_use]
    pub fn line(&self) -> Line<'_> {
        Line {
            kind: self.kind,
            our_id: &self.our_id,
            their_id: &self.their_id,
            time: Some(self.at),
            amount_fen: self.amount.as_fen().unsigned_abs(),
            fee_fen: self.fee.as_fen().unsigned_abs(),
            day: self.day,
            ..Line::default()
        }
    }

    /// Returns `true` for a chargeback or its reversal.
    #[must_use]
    pub fn is_dispute(&self) -> bool {
        matches!(self.kind, "chargeback" | "chargeback_reversal")
    }

    /// Returns what a rail's provider owes the platform for this entry, after its fee.
    #[must_use]
    pub fn proceeds(&self) -> Money {
        let net = self.amount - self.fee;
        if matches!(self.kind, "debit" | "capture" | "push" | "chargeback_reversal") { net } else { -net }
    }

    pub(crate) fn is_for(&self, customer: &str) -> bool {
        self.customer.as_deref().is_none_or(|owner| owner == customer)
    }
}

/// A ledger entry that is not yet dated.
#[derive(Debug, Clone)]
pub(crate) struct NewEntry {
    pub(crate) customer: Option<String>,
    pub(crate) kind: &'static str,
    pub(crate) our_id: String,
    pub(crate) their_id: String,
    pub(crate) amount: Money,
}

impl NewEntry {
    /// Creates the entry for a rail call. `key` identifies the calling province.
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

/// Returns the two-digit code of the province that issued `id`.
pub(crate) fn province_of<I: IssuedId + std::str::FromStr>(id: &str) -> Option<String> {
    Some(id.parse::<I>().ok()?.province()?.to_string())
}

/// A party's ledger. Without a clock its time stays at 0, so that a deterministic run never reads the system clock.
#[derive(Default)]
pub struct Books {
    clock: Option<Arc<dyn Clock>>,
    lines: VecDeque<LedgerEntry>,
    /// The day of the last entry, or the day opened by the last cut.
    open: Option<BusinessDay>,
    /// The latest day from which an entry was dropped.
    lost_to: Option<BusinessDay>,
    /// Proceeds that have not been passed on for payment. Those of an unknown customer go to [`DEFAULT_PROVINCE`].
    proceeds: BTreeMap<(ProvinceId, BusinessDay), Money>,
}

impl Books {
    /// Uses `clock` to date entries from now on.
    pub fn set_clock(&mut self, clock: Arc<dyn Clock>) {
        self.clock = Some(clock);
    }

    /// Returns all entries in booking order.
    pub fn lines(&self) -> impl Iterator<Item = &LedgerEntry> {
        self.lines.iter()
    }

    /// Returns the entries of one customer's daily file, oldest first.
    #[must_use]
    pub fn of_day(&self, customer: &str, day: BusinessDay) -> Vec<LedgerEntry> {
        let is_in = |line: &&LedgerEntry| line.day == day && line.is_for(customer);
        let mut lines: Vec<_> = self.lines.iter().filter(is_in).cloned().collect();
        lines.sort_by_key(|line| line.at);
        lines
    }

    /// Returns the current business day: the calendar day in China time, or a later one after a cut.
    #[must_use]
    pub fn day(&self) -> BusinessDay {
        let calendar = self.now().business_day();
        self.open.map_or(calendar, |open| open.max(calendar))
    }

    /// Returns the party's current time.
    #[must_use]
    pub fn now(&self) -> LogTime {
        LogTime(self.clock.as_ref().map_or(0, |clock| clock.wall_ms()))
    }

    /// Returns `true` if a clock is set, so that business days follow the calendar.
    pub(crate) const fn has_clock(&self) -> bool {
        self.clock.is_some()
    }

    /// Closes the day of the last entry. A cut after midnight does not skip a day.
    pub(crate) fn cut(&mut self) {
        let calendar = self.now().business_day();
        self.open = Some(self.open.unwrap_or(calendar).next().max(calendar));
    }

    /// Books an entry at the current time and returns its business day.
    pub(crate) fn book(&mut self, entry: NewEntry) -> BusinessDay {
        self.book_with_fee(entry, Money::ZERO)
    }

    /// Like [`Self::book`], for an entry with a fee.
    pub(crate) fn book_with_fee(&mut self, entry: NewEntry, fee: Money) -> BusinessDay {
        let day = self.day();
        self.open = Some(day);
        self.push(entry, fee, self.now(), day);
        day
    }

    /// Books an entry at a past time.
    pub(crate) fn book_as_of(&mut self, entry: NewEntry, at: LogTime) {
        self.push(entry, Money::ZERO, at, at.business_day());
    }

    /// Moves the entries of customer `from` to customer `to`.
    pub(crate) fn rename(&mut self, from: &str, to: &str) {
        let theirs = self.lines.iter_mut().filter(|line| line.customer.as_deref() == Some(from));
        theirs.for_each(|line| line.customer = Some(to.to_owned()));
    }

    /// Returns the proceeds of the entries that were booked since the last call.
    pub(crate) fn take_proceeds(&mut self) -> BTreeMap<(ProvinceId, BusinessDay), Money> {
        std::mem::take(&mut self.proceeds)
    }

    fn push(&mut self, entry: NewEntry, fee: Money, at: LogTime, day: BusinessDay) {
        let NewEntry { customer, kind, our_id, their_id, amount } = entry;
        let line = LedgerEntry { customer, kind, our_id, their_id, amount, fee, at, day };
        if let Ok(province) = line.customer.as_deref().unwrap_or(DEFAULT_PROVINCE).parse::<ProvinceId>() {
            *self.proceeds.entry((province, day)).or_default() += line.proceeds();
        }
        if self.lines.len() >= LINES_MAX {
            self.lost_to = self.lost_to.max(self.lines.pop_front().map(|line| line.day));
        }
        self.lines.push_back(line);
    }

    /// Returns one customer's daily file as canonical CSV, with `counterparty` in the total line.
    ///
    /// # Errors
    /// Fails if entries of that day were dropped.
    pub fn file(&self, counterparty: &str, customer: &str, day: BusinessDay) -> Result<Vec<u8>, String> {
        if self.lost_to >= Some(day) {
            return Err(format!("only the last {LINES_MAX} lines are kept, and some of {day} are not among them"));
        }
        let mut writer = CanonicalWriter::default();
        for entry in self.of_day(customer, day) {
            writer.line(&entry.line());
        }
        // Date the file by its day, not by the request, so that the same ledger yields the same bytes.
        Ok(writer.finish(counterparty, day, day.next().start()))
    }

    /// Returns [`Self::file`] as an HTTP response.
    pub(crate) fn served(&self, counterparty: &str, customer: &str, day: BusinessDay) -> Response {
        match self.file(counterparty, customer, day) {
            Ok(file) => ([(header::CONTENT_TYPE, "text/csv; charset=utf-8")], file).into_response(),
            Err(reason) => (StatusCode::CONFLICT, reason).into_response(),
        }
    }
}

impl std::fmt::Debug for Books {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Books").field("lines", &self.lines.len()).field("open", &self.open).finish_non_exhaustive()
    }
}

/// Error response of a test control endpoint.
pub(crate) type ErrorResponse = (StatusCode, String);

/// Extractor for the day in the path.
pub(crate) struct DayParam(pub(crate) BusinessDay);

impl<S: Send + Sync> FromRequestParts<S> for DayParam {
    type Rejection = ErrorResponse;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ErrorResponse> {
        let day = Path::<String>::from_request_parts(parts, state).await.ok().and_then(|day| day.parse().ok());
        day.map(Self).ok_or_else(|| invalid("day: expected a date such as 2026-11-23"))
    }
}

/// Extractor for `?province=`, which defaults to [`DEFAULT_PROVINCE`].
pub(crate) struct ProvinceParam(pub(crate) ProvinceId);

impl<S: Send + Sync> FromRequestParts<S> for ProvinceParam {
    type Rejection = ErrorResponse;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ErrorResponse> {
        #[derive(Deserialize)]
        struct Params {
            province: Option<String>,
        }
        let params = Query::<Params>::try_from_uri(&parts.uri).ok();
        let province = params.and_then(|params| params.province.as_deref().unwrap_or(DEFAULT_PROVINCE).parse().ok());
        province.map(Self).ok_or_else(|| invalid("province: two digits, such as 44"))
    }
}

/// Returns a 400 response.
pub(crate) fn invalid(what: impl Into<String>) -> ErrorResponse {
    (StatusCode::BAD_REQUEST, what.into())
}

#[cfg(test)]
mod tests;
