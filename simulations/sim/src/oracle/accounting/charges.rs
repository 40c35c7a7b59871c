//! Each event has one charging record (accounting 1.1). Every movement of a subscriber's money, in a wallet or on a
//! rail, has its record in the same entry, and nothing else has one. Records are unique nationwide, numbered without
//! gaps, and present in the files of every node.

use std::collections::{BTreeMap, BTreeSet};

use mpss_cluster::AppliedEntry;
use mpss_domain::accounting::cdrs::{Cdr, CdrKind};
use mpss_domain::rails::call::{CallStep, Phase, Subject};
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{AnyId, CallId, LedgerAccount, Money, Msisdn, ProvinceId};

use super::cdr_files::CdrFiles;
use super::record_sums::is_of_wallet;
use super::{Pairing, accounted, in_entry};
use crate::oracle::{FinalState, Observation, Property};

#[derive(Default)]
pub(super) struct Charges {
    files: BTreeMap<ProvinceId, CdrFiles>,
    /// Events that have a record. The uncharged remainder of a payment is identified by the payment.
    events: BTreeSet<(CdrKind, AnyId)>,
    /// Calls that have been approved.
    approved: BTreeSet<CallId>,
}

/// Type, subscriber and amount of a record, and the call if the account is external.
type Charge = (CdrKind, Msisdn, Money, Option<CallId>);

/// Returns the record type for a wallet posting. A negative `debit` is a credit.
fn kind_of_posting(reason: &PostingReason, debit: Money) -> Option<CdrKind> {
    Some(match (reason, debit.is_positive()) {
        (PostingReason::Purchase(_), true) => CdrKind::Charge,
        (PostingReason::Reversal(_), false) => CdrKind::Reversal,
        (PostingReason::Refund(..), false) => CdrKind::Refund,
        (PostingReason::Award(_), false) => CdrKind::Prize,
        (PostingReason::Transfer(_), true) => CdrKind::TransferOut,
        (PostingReason::Transfer(_), false) => CdrKind::TransferIn,
        (PostingReason::TransferReturned(_), false) => CdrKind::TransferReturned,
        (PostingReason::TopUp(_), false) => CdrKind::TopUp,
        (PostingReason::OpeningBalance(_), false) => CdrKind::OpeningBalance,
        (PostingReason::PayOut(_), true) => CdrKind::PayOut,
        // A withdrawal that was declined.
        (PostingReason::PayOut(_), false) => CdrKind::CorrectionCredit,
        (PostingReason::Settled(_), true) => CdrKind::SweptToUpp,
        (PostingReason::Settled(_), false) => CdrKind::SweptFromUpp,
        (PostingReason::Adjustment(_), true) => CdrKind::CorrectionDebit,
        (PostingReason::Adjustment(_), false) => CdrKind::CorrectionCredit,
        _ => return None,
    })
}

/// Returns the record type for a completed call, or `None` if the call moves no money or only a wallet's.
fn kind_of_call(entry: &AppliedEntry<'_>, id: CallId) -> Option<Charge> {
    let call = entry.state.call(id)?;
    let kind = match (call.step, entry.state.purpose_of(call)) {
        (CallStep::Hold | CallStep::Release | CallStep::Undo, _) => return None,
        (_, (_, true)) => CdrKind::CorrectionCredit,
        (_, (Subject::Sweep(_), _)) => return None,
        (CallStep::Debit | CallStep::Capture, (Subject::Payment(_), _)) => CdrKind::Charge,
        (_, (Subject::Payment(_) | Subject::Remainder(_), _)) => CdrKind::Reversal,
        (_, (Subject::Refund(..), _)) => CdrKind::Refund,
        (_, (Subject::Award(_), _)) => CdrKind::Prize,
        (
            _,
            (
                Subject::Recharge(_)
                | Subject::BankTopUp(_)
                | Subject::Withdrawal(_)
                | Subject::AdjustmentRefund(_)
                | Subject::Payout(_)
                | Subject::Mandate(_)
                | Subject::Collection(_)
                | Subject::Prepayment(_)
                | Subject::BillCredit(_),
                _,
            ),
        ) => {
            return None;
        }
    };
    Some((kind, call.msisdn, call.amount, Some(id)))
}

impl Charges {
    /// Matches the entry's movements of subscribers' money with its records.
    fn pair(&mut self, entry: &AppliedEntry<'_>) -> Vec<String> {
        let (mut charges, mut violations) = (Pairing::<Charge>::new(), Vec::new());
        let adjusts = entry.journal.iter().any(|record| matches!(record.body, JournalBody::Adjusted(_)));
        for record in entry.journal {
            match &record.body {
                // Money that moves from a closed account to the subscriber's next one is not a charge.
                JournalBody::Posted { reason: PostingReason::PayOut(_), postings, .. }
                    if postings.iter().all(|(account, _)| matches!(account, LedgerAccount::Wallet(_))) => {}
                JournalBody::Posted { reason, postings, .. } => {
                    for (account, debit) in postings {
                        let LedgerAccount::Wallet(id) = account else { continue };
                        match kind_of_posting(reason, *debit).zip(entry.state.account(*id)) {
                            Some((kind, account)) => charges.expected((kind, account.msisdn, debit.abs(), None)),
                            None => {
                                violations.push(format!("no record type for {reason:?}, which moves {id} by {debit}"))
                            }
                        }
                    }
                }
                JournalBody::CallMoved { call, phase: Phase::Approved, .. } if self.approved.insert(*call) => {
                    kind_of_call(entry, *call).into_iter().for_each(|charge| charges.expected(charge));
                }
                // A free order has a record, but moves nothing.
                JournalBody::Charged(cdr) if cdr.amount == Money::ZERO => {}
                JournalBody::Charged(cdr) if is_of_wallet(cdr) => {
                    charges.found((cdr.kind, cdr.msisdn, cdr.amount, None))
                }
                JournalBody::Charged(cdr) => {
                    let call = cdr.call.and_then(|id| entry.state.call(id));
                    // A late record: a reconciliation file has confirmed a call that was in doubt.
                    let is_late = adjusts && call.is_some_and(|call| call.phase == Phase::Abandoned);
                    if !is_late {
                        charges.found((cdr.kind, cdr.msisdn, cdr.amount, cdr.call));
                    }
                }
                _ => {}
            }
        }
        violations.extend(charges.unpaired("record"));
        violations
    }

    fn is_first_of_its_event(&mut self, cdr: &Cdr) -> bool {
        let is_correction = matches!(cdr.kind, CdrKind::CorrectionCredit | CdrKind::CorrectionDebit);
        let event = cdr.event.or(cdr.payment.map(AnyId::of)).filter(|_| !is_correction);
        event.is_none_or(|event| self.events.insert((cdr.kind, event)))
    }
}

impl Property for Charges {
    fn name(&self) -> &'static str {
        "each charge has one CDR"
    }

    fn clause(&self) -> &'static str {
        "accounting 1.1 to 1.5: one event, one record, and the same files on every node"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Some((province, entry)) = accounted(seen) else { return Vec::new() };
        // Commands that precede the version change in the same entry have no records.
        let mut violations = if self.files.contains_key(&province) { self.pair(entry) } else { Vec::new() };
        let files = self.files.entry(province).or_default();
        violations.extend(entry.journal.iter().filter_map(|record| files.follow(record)));
        for record in entry.journal {
            if let JournalBody::Charged(cdr) = &record.body
                && !self.is_first_of_its_event(cdr)
            {
                violations.push(format!("duplicate record of an event: {cdr:?}"));
            }
        }
        in_entry(province, entry, violations)
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        self.files.iter().flat_map(|(province, files)| files.compare(rest.country, *province)).collect()
    }
}
