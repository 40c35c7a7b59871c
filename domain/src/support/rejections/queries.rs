//! Queries about rejected purchases, and about the rules that would reject one now.

use crate::accounts::password::PasswordCheck;
use crate::accounts::payer::{self, Authorization, DebitContext};
use crate::accounts::{Account, AccountKind, AccountSelector};
use crate::base::ids::{AccountId, IssuedId, Msisdn, OrderId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::debit_facts::Purpose;
use crate::controls::step::Party;
use crate::number_plan::home_check;
use crate::state::State;
use crate::support::rejections::{RETENTION_MS, Rejection};

impl State {
    /// Returns the recent rejections of a number, newest first. Its home province omits those of former owners; another
    /// province does not know them.
    pub fn rejections_of(&self, msisdn: Msisdn) -> impl Iterator<Item = &Rejection> {
        let since = self.owned_since(msisdn);
        // A provider may decline a former owner's order after the number has changed hands.
        let is_current = |row: &&Rejection| {
            row.order.map_or(row.at, IssuedId::issued_at) >= since && self.now < row.at.plus_ms(RETENTION_MS)
        };
        let mut rows: Vec<&Rejection> = self.support.rejections.of(msisdn).filter(is_current).collect();
        rows.reverse();
        rows.into_iter()
    }

    /// Returns the rejection of an order that `msisdn` has placed in any province, while it is kept.
    #[must_use]
    pub fn rejection_of_order(&self, msisdn: Msisdn, order: OrderId) -> Option<&Rejection> {
        self.support.rejections.of(msisdn).find(|row| row.order == Some(order))
    }

    /// Returns the per-payment and daily limit that apply to an account, in fen: the lowest of its own, the maximums of
    /// its subscriber's tier, and the automatic daily limit.
    #[must_use]
    pub fn limits_of(&self, account: &Account) -> (Money, Money) {
        let tier = self.subscriber(account.msisdn).map(|subscriber| subscriber.tier).unwrap_or_default();
        let maximums = self.policy.limits(account.kind, tier);
        let daily = self.automatic_limit(account.msisdn, account.kind).unwrap_or(maximums.daily);
        (account.per_payment_limit.min(maximums.per_payment), account.daily_limit.min(daily))
    }

    /// Returns the name of the bank or staff user that has frozen an account; `None` if it is not frozen or the
    /// subscriber has frozen it.
    #[must_use]
    pub fn account_frozen_by(&self, account: AccountId) -> Option<&str> {
        self.accounts.back_office_freezes.get(&account).map(String::as_str)
    }

    /// Returns the refusal that this province would give at `now` to a payment of `amount` with the correct password
    /// and, if it needs one, the correct SMS code.
    /// A bank, the ISMP or the UPP may still decline a payment that has none.
    #[must_use]
    pub fn would_refuse(&self, msisdn: Msisdn, kind: AccountKind, amount: Money, now: LogTime) -> Option<Refusal> {
        let Some(subscriber) = self.subscriber(msisdn) else { return Some(Refusal::AccountNotFound) };
        let password =
            PasswordCheck { verifier_version: subscriber.credential.version, matches: true, by_owner: false };
        // The checks of a real debit run on a copy, so that the answer cannot differ from theirs.
        let mut copy = self.clone();
        copy.now = self.now.max(now);
        if let Err(refusal) = home_check::check_home_is_here(&copy, msisdn) {
            return Some(refusal);
        }
        let account = AccountSelector::Kind(kind);
        let context = DebitContext::new(Purpose::Purchase, Party::Other);
        let checked =
            payer::check_payer(&mut copy, msisdn, account, Authorization::Password(password), amount, context);
        checked.err().filter(|refusal| *refusal != Refusal::SmsCodeNeeded)
    }
}
