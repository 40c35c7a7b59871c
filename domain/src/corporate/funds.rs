//! The funds of a payer account. Deciding a bill reserves them, and the result of its credit spends or releases them.
//!
//! Reserved funds stay in their balances until they are spent, so a release needs no record of the bonuses it came from.

use crate::base::ids::PayerId;
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::time::{BusinessDay, LogTime};
use crate::corporate::payers::{Bonus, Funding, Payer, PayerStatus};
use crate::corporate::postings;
use crate::sms::notify;
use crate::sms::payers::{PayerEvent, PayerSms};
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Number of months for which a bonus is valid.
const BONUS_MONTHS: u32 = 12;

/// Changes a payer account and feeds its balances to the entry digest.
pub(crate) fn change_payer<R>(state: &mut State, id: PayerId, change: impl FnOnce(&mut Payer) -> R) -> R {
    let row = state.corporate.payers.rows.get_mut(&id).expect("a payer account is never removed");
    let result = change(row);
    state.entry.digest.feed(&(id, row.status, row.prepaid, row.bonus(), row.reserved, row.next_cycle));
    result
}

/// Sends an SMS about a payer account to its customer's contact.
pub(crate) fn notify_contact(state: &mut State, id: PayerId, amount: Money, event: PayerEvent) {
    let payer = state.payer(id).expect("a payer account is never removed");
    let contact = state.corporate_customer(payer.customer).expect("a customer is never removed").contact;
    let sms = PayerSms { account: payer.name.clone(), amount, event };
    notify::notify_number(state, contact, SmsContent::Payer(Box::new(sms)));
}

/// Returns the most that the monthly limit and the funds allow for a bill of `period`; zero while coverage is paused.
pub(crate) fn headroom(state: &mut State, payer: PayerId, period: Month) -> Money {
    if !state.is_covering(payer) {
        return Money::ZERO;
    }
    // The timer of an expired bonus may not have fired yet.
    expire_bonuses(state, payer, state.now);
    let row = state.payer(payer).expect("it is covering");
    state.available_funds(row).total().min(row.monthly_limit - row.used_in(period)).max(Money::ZERO)
}

/// Reserves `amount`, which is within the [`headroom`], for a bill of `period`: bonuses first, then prepaid money, then
/// credit.
pub(crate) fn reserve(state: &mut State, payer: PayerId, period: Month, amount: Money) -> Funding {
    let available = state.available_funds(state.payer(payer).expect("it is covering"));
    change_payer(state, payer, |row| {
        let mut rest = amount;
        let bonus = take(&mut rest, available.bonus);
        let prepaid = take(&mut rest, available.prepaid);
        let funding = Funding { bonus, prepaid, credit: rest };
        row.reserved += funding;
        use_limit(row, period, amount);
        funding
    })
}

/// Releases the reservation of a bill whose credit was declined.
pub(crate) fn release(state: &mut State, payer: PayerId, period: Month, funding: Funding) {
    change_payer(state, payer, |row| {
        row.reserved += -funding;
        use_limit(row, period, -funding.total());
    });
    expire_bonuses(state, payer, state.now);
}

/// Spends the reservation of a bill for which the company is charged. Its postings turn the credit part into debt.
pub(crate) fn confirm(state: &mut State, payer: PayerId, funding: Funding) {
    change_payer(state, payer, |row| {
        row.reserved += -funding;
        let mut rest = funding.bonus;
        row.bonuses.retain_mut(|bonus| {
            bonus.amount -= take(&mut rest, bonus.amount);
            bonus.amount.is_positive()
        });
        row.bonus_spent += funding.bonus;
        row.prepaid -= funding.prepaid;
    });
}

/// Returns the sources of the last `amount` fen of `funding`. What remains is what a smaller bill would have used.
pub(crate) fn last_part(funding: Funding, mut amount: Money) -> Funding {
    let credit = take(&mut amount, funding.credit);
    let prepaid = take(&mut amount, funding.prepaid);
    Funding { bonus: amount, prepaid, credit }
}

/// Gives spent funds back after a correction, and returns the parts to post. A closed account holds no funds, so its
/// prepaid money is paid out with the next statement, and its bonus lapses.
pub(crate) fn give_back(state: &mut State, payer: PayerId, period: Month, funding: Funding) -> Funding {
    let is_closed = change_payer(state, payer, |row| {
        use_limit(row, period, -funding.total());
        row.bonus_spent -= funding.bonus;
        row.status == PayerStatus::Closed
    });
    if is_closed {
        postings::bonus_lapsed(state, payer, funding.bonus);
        return Funding { prepaid: Money::ZERO, credit: funding.credit + funding.prepaid, ..funding };
    }
    change_payer(state, payer, |row| row.prepaid += funding.prepaid);
    if funding.bonus.is_positive() {
        add_bonus(state, payer, funding.bonus);
    }
    funding
}

/// Counts `amount`, which may be negative, towards the monthly limit of `period`.
pub(crate) fn use_limit(row: &mut Payer, period: Month, amount: Money) {
    match row.used.iter_mut().find(|(month, _)| *month == period) {
        Some((_, used)) => *used += amount,
        None => row.used.push((period, amount)),
    }
}

/// Subtracts at most `most` from `rest`, and returns the amount subtracted.
fn take(rest: &mut Money, most: Money) -> Money {
    let part = most.min(*rest);
    *rest -= part;
    part
}

/// Adds and posts the bonus of a prepayment.
pub(crate) fn grant_bonus(state: &mut State, payer: PayerId, amount: Money) {
    add_bonus(state, payer, amount);
    postings::bonus_granted(state, payer, amount);
}

/// Adds a bonus that expires on the same day of the month, [`BONUS_MONTHS`] from today.
fn add_bonus(state: &mut State, payer: PayerId, amount: Money) {
    let today = state.now.business_day();
    let month = Month::of(today);
    let last_month = (0..BONUS_MONTHS).fold(month, |month, _| month.next());
    let expires_at = BusinessDay(last_month.first_day().0 + (today.0 - month.first_day().0)).start();
    change_payer(state, payer, |row| match row.bonuses.last_mut() {
        Some(last) if last.expires_at == expires_at => last.amount += amount,
        _ => row.bonuses.push(Bonus { amount, expires_at }),
    });
    state.timers.insert(Timer::new(expires_at, TimerKind::BonusExpiry(payer)), ());
}

/// Ends the bonuses that expire by `until`. A reserved part stays until its bill's credit is answered.
pub(crate) fn expire_bonuses(state: &mut State, payer: PayerId, until: LogTime) {
    let first = state.payer(payer).and_then(|row| row.bonuses.first());
    if first.is_none_or(|bonus| bonus.expires_at > until) {
        return;
    }
    let expired = change_payer(state, payer, |row| {
        let (before, mut reserved) = (row.bonus(), row.reserved.bonus);
        row.bonuses.retain_mut(|bonus| {
            if bonus.expires_at <= until {
                bonus.amount = take(&mut reserved, bonus.amount);
            }
            bonus.amount.is_positive()
        });
        before - row.bonus()
    });
    if expired.is_positive() {
        postings::bonus_lapsed(state, payer, expired);
    }
}

/// Handles the timer of a bonus.
pub(crate) fn on_bonus_timer(state: &mut State, timer: Timer, payer: PayerId) {
    state.timers.remove(&timer);
    expire_bonuses(state, payer, state.now);
}
