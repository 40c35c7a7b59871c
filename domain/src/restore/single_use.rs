//! Invalidates the PIN cards and one-time codes that the lost group may have used.

use crate::base::table::Table;
use crate::fulfilment::pin_cards::reservation;
use crate::staff::sign_in;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};
use crate::support::recovery::line_changes;

/// Withdraws the cards in stock, and makes staff, opening, reset and payment codes and purchase confirmations expire now.
pub(super) fn invalidate(state: &mut State) {
    sign_in::invalidate_codes(state, state.restore.started_at);
    state.restore.last_card = state.pin_cards.last_card;
    for serial in state.pin_cards.available.iter().map(|(key, ())| key.2).collect::<Vec<_>>() {
        reservation::withdraw_card(state, serial);
    }

    state.accounts.sms_codes = Table::default();
    line_changes::withdraw_all(state);

    let now = state.now;
    let codes = &mut state.payment_codes;
    for (until, code) in codes.by_expiry.iter().map(|(key, ())| *key).filter(|key| key.0 > now).collect::<Vec<_>>() {
        codes.by_expiry.remove(&(until, code));
        codes.by_expiry.insert((now, code), ());
        codes.rows.get_mut(&code).expect("an indexed code has a row").until = now;
    }

    let rows = &mut state.orders.confirmations.rows;
    for payment in rows.iter().filter(|(_, row)| row.until > now).map(|(id, _)| *id).collect::<Vec<_>>() {
        let until = std::mem::replace(&mut rows.get_mut(&payment).expect("just found").until, now);
        state.timers.remove(&Timer::new(until, TimerKind::ConfirmationExpiry(payment)));
        state.timers.insert(Timer::new(now, TimerKind::ConfirmationExpiry(payment)), ());
    }
}
