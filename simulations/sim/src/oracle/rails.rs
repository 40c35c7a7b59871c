//! External accounts. At the end of the run, providers have debited each subscriber exactly as the payments state,
//! despite lost, late and duplicated messages. No call was queried beyond its limit, revived after it was abandoned, or
//! sent after its deadline.

use std::collections::BTreeMap;

use mpss_domain::accounts::withdrawal::WithdrawalStatus;
use mpss_domain::fulfilment::lottery::awards::PrizeStatus;
use mpss_domain::rails::bank_top_up::BankTopUpStatus;
use mpss_domain::rails::call::{Call, CallStep, Phase, Subject};
use mpss_domain::rails::funding::FundingSource;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{AccountId, CallId, Money, Msisdn, PaymentStatus, State};
use mpss_partners::ismp::Line;

use super::accounting::doubts::{in_doubt, past_deadline};
use super::{FinalState, Observation, Property};
use crate::tally::{OMITTED_PREFIX, Tally};

/// Maximum number of status queries for one call.
const QUERIES_MAX: u32 = 3;

pub(super) struct Rails {
    tally: Tally,
    /// Final phase of each finished call.
    ended: BTreeMap<CallId, Phase>,
}

impl Rails {
    pub(super) fn new(tally: Tally) -> Self {
        Self { tally, ended: BTreeMap::new() }
    }
}

/// Amounts that a provider has debited and holds for one account.
#[derive(Default, Clone, Copy, PartialEq, Eq, Debug)]
struct ProviderDebits {
    gone: Money,
    held: Money,
}

/// An account at an external system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ExternalAccount {
    PhoneBill(Msisdn),
    Card(Msisdn),
    Upp(Msisdn),
}

fn debits(state: &State) -> BTreeMap<AccountId, ProviderDebits> {
    let mut all = BTreeMap::<AccountId, ProviderDebits>::new();
    for payment in state.payments() {
        let (Some(row), Some(account)) = (state.rail_payment(payment.id), payment.account) else { continue };
        let debits = all.entry(account).or_default();
        match payment.status {
            PaymentStatus::Captured | PaymentStatus::PartlyRefunded | PaymentStatus::Refunded => {
                debits.gone += payment.amount - payment.refunded;
            }
            PaymentStatus::Reserved if row.rail.profile().holds => debits.held += payment.amount,
            PaymentStatus::Reserved => debits.gone += payment.amount,
            _ => {}
        }
    }
    for row in state.bank_top_ups() {
        let debits = all.entry(row.bank).or_default();
        match row.status {
            BankTopUpStatus::Credited => debits.gone += row.amount,
            BankTopUpStatus::Capturing => debits.held += row.amount,
            BankTopUpStatus::Pending | BankTopUpStatus::Refused(_) => {}
        }
    }
    for refund in state.withdrawals().filter(|refund| refund.status == WithdrawalStatus::Paid) {
        all.entry(refund.destination).or_default().gone -= refund.amount;
    }
    for call in state.calls().filter(|call| matches!(call.subject, Subject::Sweep(_)) && call.phase == Phase::Approved)
    {
        match call.step {
            CallStep::Capture => all.entry(call.account).or_default().gone += call.amount,
            CallStep::Credit => all.entry(call.account).or_default().gone -= call.amount,
            _ => {}
        }
    }
    for prize in state.prizes() {
        let PrizeStatus::Paid(account) = prize.status else { continue };
        // A prize that a wallet got before it moved to the UPP is part of a sweep.
        let is_its_call = |call: &Call| call.subject == Subject::Award(prize.id) && call.account == account;
        if !state.is_kept_by_upp(account) || state.calls().any(is_its_call) {
            all.entry(account).or_default().gone -= prize.amount;
        }
    }
    all
}

impl Property for Rails {
    fn name(&self) -> &'static str {
        "provider debits match the payments"
    }

    fn clause(&self) -> &'static str {
        "source §5.3: a timeout is unknown, never failed"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        for record in entry.journal {
            let JournalBody::CallMoved { call, step, phase } = record.body else { continue };
            if let Some(before) = self.ended.get(&call).filter(|before| **before != phase) {
                violations.push(format!("{province}: {call} was {} and is {}", before.name(), phase.name()));
            }
            if phase.is_final() {
                if self.ended.insert(call, phase).is_none() {
                    self.tally.count(&format!("calls: {} {}", step.name(), phase.name()));
                } else if phase == Phase::Superseded {
                    self.tally.count("calls: approved after abandonment");
                }
            }
            // Reconciliation searches for a call only in the files up to its deadline.
            let is_past = |row: &Call| row.sent > 1 && record.at > row.deadline;
            if phase == Phase::Sent && entry.state.call(call).is_some_and(is_past) {
                violations.push(format!("{province}: {call} is resent after its deadline"));
            }
            if phase == Phase::Querying {
                self.tally.count("calls: queried");
            }
            if phase == Phase::Abandoned && step != CallStep::Undo {
                self.tally.count("calls: left to reconciliation");
            }
        }
        violations
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut violations = Vec::new();
        let mut expected = BTreeMap::<ExternalAccount, (ProviderDebits, Money)>::new();
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            let seen = country.read(&leader, |state| {
                let debits = debits(state);
                let accounts = state.accounts().filter_map(|account| {
                    let link = state.link(account.id)?;
                    let debits = debits.get(&account.id).copied().unwrap_or_default();
                    let doubt = in_doubt(state, |call| {
                        call.account == account.id || call.msisdn == account.msisdn && call.card.is_some()
                    });
                    Some((account.msisdn, link.source.clone(), debits, doubt))
                });
                let open = state.bank_top_ups().find(|row| !row.status.is_final()).map(|row| row.id);
                let abandoned =
                    state.calls().filter(|call| call.phase == Phase::Abandoned).count() > past_deadline(state).count();
                (accounts.collect::<Vec<_>>(), abandoned, open)
            });
            let Some((accounts, abandoned, open)) = seen else { continue };
            violations.extend(open.map(|id| format!("{leader}: {id} is not final")));
            if abandoned {
                violations
                    .push(format!("{leader}: a call was left to reconciliation although all systems respond again"));
            }
            for (msisdn, means, debits, doubt) in accounts {
                let external_account = match means {
                    FundingSource::PhoneBill(_) => ExternalAccount::PhoneBill(msisdn),
                    FundingSource::Card(_) => ExternalAccount::Card(msisdn),
                    FundingSource::Upp => ExternalAccount::Upp(msisdn),
                };
                // A subscriber whose home province has changed may also have an account there, with the same phone bill
                // or card.
                let (sum, doubts) = expected.entry(external_account).or_default();
                *doubts += doubt;
                sum.gone += debits.gone;
                sum.held += debits.held;
            }
        }
        if expected.values().any(|(_, doubt)| doubt.is_positive()) {
            self.tally.count(&format!("{OMITTED_PREFIX}money at a partner whose call is left to reconciliation"));
        }
        for (external_account, (expected, doubt)) in expected {
            let found = match external_account {
                ExternalAccount::PhoneBill(msisdn) => country.rails().read_ismp(|book| {
                    let at_ocs = country.rails().with_ocs(|ocs| ocs.account(msisdn));
                    let line = book.line(msisdn);
                    let gone = Line::default().credit_fen - line.credit_fen - line.reserved_fen;
                    let held = Money::fen(line.reserved_fen) + at_ocs.reserved - at_ocs.overtaken;
                    Some((Money::fen(gone) + at_ocs.charged, held))
                }),
                ExternalAccount::Card(msisdn) => Some(country.rails().debited_from_card(msisdn)),
                ExternalAccount::Upp(msisdn) => country.rails().upp().debited_from(msisdn),
            };
            let found = found.map(|(gone, held)| ProviderDebits { gone, held });
            let agrees = |found: ProviderDebits| {
                (found.gone - expected.gone).abs().max((found.held - expected.held).abs()) <= doubt
            };
            if !found.is_some_and(agrees) {
                violations.push(format!("{external_account:?}: {expected:?} was paid, but the provider has {found:?}"));
            }
        }
        country.rails().with_ocs(|ocs| {
            violations
                .extend(ocs.repeated_credits().map(|session| format!("the OCS has repeated the credit {session}")));
        });
        let most = country.rails().read_ismp(mpss_partners::ismp::IsmpBook::max_queries);
        if most > QUERIES_MAX {
            violations.push(format!("the ISMP was queried {most} times about one call"));
        }
        let most = country.rails().upp().max_queries();
        if most > QUERIES_MAX {
            violations.push(format!("the UPP was queried {most} times about one call"));
        }
        violations
    }
}
