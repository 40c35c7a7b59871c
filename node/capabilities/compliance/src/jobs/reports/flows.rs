//! Sums the movements that are not sales, and finds the large amounts (大额交易) among them, from a month's CDRs.

use std::collections::BTreeMap;

use mpss_core::accounting::journal;
use mpss_core::context::Context;
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::cdrs::{Cdr, CdrKind, Source};
use mpss_domain::compliance::disclosures::policy::ReportingPolicy;
use mpss_domain::{BusinessDay, LogTime, Money, Month, Msisdn, State};

/// Number of CDRs that one read covers.
const CHUNK_CDRS: u64 = 16_384;

/// A kind of movement that the business statistics do not cover.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Flow {
    CashIn,
    CashOut,
    TransfersSent,
    TransfersReceived,
    TransfersReturned,
    OtherTopUps,
    OtherPayOuts,
    UppPayments,
    UppReturns,
}

impl Flow {
    /// The names in the report, in declaration order.
    pub(super) const NAMES: [&'static str; 9] = [
        "cash_in",
        "cash_out",
        "transfers_sent",
        "transfers_received",
        "transfers_returned",
        "other_top_ups",
        "other_pay_outs",
        "upp_payments",
        "upp_returns",
    ];

    fn of(cdr: &Cdr) -> Option<Self> {
        let is_cash = cdr.source == Source::Agent;
        Some(match cdr.kind {
            CdrKind::TopUp if is_cash => Self::CashIn,
            CdrKind::TopUp => Self::OtherTopUps,
            CdrKind::PayOut if is_cash => Self::CashOut,
            CdrKind::PayOut => Self::OtherPayOuts,
            CdrKind::TransferOut => Self::TransfersSent,
            CdrKind::TransferIn => Self::TransfersReceived,
            CdrKind::TransferReturned => Self::TransfersReturned,
            CdrKind::Charge if cdr.is_upp => Self::UppPayments,
            CdrKind::Reversal | CdrKind::Refund if cdr.is_upp => Self::UppReturns,
            _ => return None,
        })
    }

    const fn threshold(self, policy: &ReportingPolicy) -> Option<Money> {
        match self {
            Self::CashIn | Self::CashOut => Some(policy.cash_daily),
            Self::TransfersSent | Self::TransfersReceived => Some(policy.transfers_daily),
            _ => None,
        }
    }
}

/// A number of movements and their amount, in fen.
#[derive(Clone, Copy, Default)]
pub(super) struct Sum {
    pub(super) count: u64,
    pub(super) fen: i64,
}

impl Sum {
    pub(super) const fn add(&mut self, count: u64, fen: i64) {
        (self.count, self.fen) = (self.count + count, self.fen.saturating_add(fen));
    }
}

/// The movements of a month.
#[derive(Default)]
pub(super) struct Flows {
    /// The sum of each [`Flow`].
    pub(super) totals: [Sum; 9],
    /// Each customer's sum of one day and direction that reaches its threshold.
    pub(super) large: Vec<(BusinessDay, Flow, String, Sum)>,
    /// The number of CDRs that are in an accepted loss.
    pub(super) lost: u64,
}

/// Returns the customer code of the subscriber who had `msisdn` at `at`, which a person's numbers share. A former owner
/// has no code, and is named by the id of the wallet.
fn customer(state: &State, msisdn: Msisdn, at: LogTime) -> String {
    let current = match state.former_owners(msisdn).iter().find(|owner| at <= owner.until) {
        Some(owner) if state.former_owner_of(owner.wallet).is_some() => return owner.wallet.to_string(),
        // The subscriber has moved to a new number.
        Some(owner) => state.account(owner.wallet).map_or(msisdn, |wallet| wallet.msisdn),
        None => msisdn,
    };
    state
        .subscriber(current)
        .map_or_else(|| msisdn.masked(), |subscriber| state.public_code(subscriber.customer_code).to_string())
}

/// Reads the CDRs of `month`. It holds the sums of one day's customers in memory.
pub(super) async fn read(
    context: &Context,
    state: &State,
    month: Month,
    policy: &ReportingPolicy,
) -> Result<Flows, RequestError> {
    let (mut flows, skipped) = (Flows::default(), state.skipped_cdrs());
    for day in (month.first_day().0..=month.last_day().0).map(BusinessDay) {
        let Some((first, last)) = state.day(day).map(|row| row.cut.cdrs) else { continue };
        let (mut sums, mut next) = (BTreeMap::<(Flow, String), Sum>::new(), skipped.first_from(first));
        while next <= last {
            // A restore skips numbers, and a read must not include them.
            let limit = last.min(next + CHUNK_CDRS - 1);
            let end = (next..limit).find(|number| skipped.contains(number + 1)).unwrap_or(limit);
            let chunk = journal::read_at(context, state.index(), move |store| {
                let mut found = Vec::new();
                let lost = journal::for_each_cdr(store, next..=end, |at, cdr| {
                    found.extend(
                        Flow::of(&cdr).map(|flow| (flow, at, cdr.requested_at, cdr.msisdn, cdr.amount.as_fen())),
                    );
                })?;
                Ok((found, lost))
            });
            let (found, lost) = chunk.await?;
            flows.lost += lost;
            for (flow, at, requested_at, msisdn, fen) in found {
                flows.totals[flow as usize].add(1, fen);
                if flow.threshold(policy).is_some() {
                    sums.entry((flow, customer(state, msisdn, at))).or_default().add(1, fen);
                } else if flow == Flow::TransfersReturned
                    && requested_at.business_day() == day
                    && let Some(sent) = sums.get_mut(&(Flow::TransfersSent, customer(state, msisdn, requested_at)))
                {
                    *sent = Sum { count: sent.count.saturating_sub(1), fen: sent.fen - fen };
                }
            }
            next = skipped.first_from(end + 1);
        }
        sums.retain(|(flow, _), sum| flow.threshold(policy).is_some_and(|from| sum.fen >= from.as_fen()));
        flows.large.extend(sums.into_iter().map(|((flow, customer), sum)| (day, flow, customer, sum)));
    }
    Ok(flows)
}
