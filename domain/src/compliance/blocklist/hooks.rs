//! The alerts of the blocklist, and the changes of a subscriber that its entries follow.

use crate::accounts::Subscriber;
use crate::base::ids::{AccountId, CustomerCode, Msisdn, SpId};
use crate::compliance::blocklist::{BlocklistMode, Party, queries};
use crate::compliance::risk::{RiskSubject, open};
use crate::state::State;

/// Opens or updates a risk case if an entry asks for alerts about an account.
pub(crate) fn alert_account(state: &mut State, account: AccountId) {
    if state.compliance.blocklist.active.is_empty() {
        return;
    }
    // A case about the number would concern its next owner.
    let Some(row) = state.account(account).filter(|_| state.former_owner_of(account).is_none()) else { return };
    if let Some(entry) = alerting_entry(state, &queries::parties_of(state, account)) {
        let subject = state.risk_subject_of(row.msisdn);
        open::raise_blocklist_alert(state, subject, entry);
    }
}

/// Opens or updates a risk case if an entry asks for alerts about an SP.
pub(crate) fn alert_sp(state: &mut State, sp: SpId) {
    if !state.compliance.blocklist.active.is_empty()
        && let Some(entry) = alerting_entry(state, &[Party::Sp(sp)])
    {
        open::raise_blocklist_alert(state, RiskSubject::Sp(sp), entry);
    }
}

fn alerting_entry(state: &State, parties: &[Party]) -> Option<u64> {
    let entries = state.compliance.blocklist.active_of(parties, state.now);
    entries.into_iter().find(|entry| entry.mode == BlocklistMode::Alert).map(|entry| entry.number)
}

/// Extends the entries of a subscriber's old number to the new one.
pub(crate) fn follow_number(state: &mut State, old: Msisdn, new: Msisdn) {
    follow(state, &[Party::Number(old)], Party::Number(new));
}

/// Extends the entries of a subscriber whose line has ended to the wallet that the subscriber can claim.
pub(crate) fn follow_wallet(state: &mut State, former: &Subscriber, wallet: AccountId) {
    let mut parties = vec![Party::Number(former.msisdn)];
    parties.extend(queries::parties_of_person(state, former.customer_code));
    follow(state, &parties, Party::Wallet(wallet));
}

/// Extends the entries of a customer to the code that a verification or an erasure gives one of the numbers.
pub(crate) fn follow_code(state: &mut State, old: CustomerCode, new: CustomerCode) {
    follow(state, &[Party::Customer(old)], Party::Customer(new));
}

fn follow(state: &mut State, from: &[Party], to: Party) {
    let entries = state.compliance.blocklist.active_of(from, state.now);
    for number in entries.into_iter().map(|entry| entry.number).collect::<Vec<_>>() {
        state.entry.digest.feed(&(number, to));
        state.compliance.blocklist.attach(number, to);
    }
}
