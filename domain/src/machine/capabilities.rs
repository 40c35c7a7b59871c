//! Per-module hooks for invariant checks, pruning and timers. The rows themselves are in [`crate::state`].

use std::collections::BTreeMap;

use crate::accounting;
use crate::accounts::{cash, freeze_account, office_freeze};
use crate::base::ids::AccountId;
use crate::base::time::LogTime;
use crate::cold;
use crate::fulfilment::lottery::{awards, cancellation, draws};
use crate::fulfilment::{bills, payment_codes, pin_cards, shipping, tickets};
use crate::orders::{confirmation, reservation, reversal};
use crate::products::{goods_reference, national_goods};
use crate::rails::{bank_top_up, binding, binding_request, payment_calls, recharge, upp};
use crate::sms;
use crate::sps::{admission, events, keys};
use crate::staff::waiting;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Number of open orders, transfers and top-ups per account, recounted from their rows.
pub(crate) type OpenOrders = BTreeMap<AccountId, u32>;

/// The invariant check and the pruning functions of one module.
pub(crate) struct Capability {
    /// Checks the module's invariants and adds its open transactions to the count.
    pub(crate) check: fn(&State, &mut OpenOrders) -> Result<(), String>,
    /// Returns the log time at which a row can next be pruned, if known, given the retention in ms.
    pub(crate) prune_due: fn(&State, u64) -> Option<LogTime>,
    /// Prunes rows issued before the given time, up to the given number.
    pub(crate) prune: fn(&mut State, LogTime, usize),
}

/// Default hooks: no invariants and no pruning.
const NO_HOOKS: Capability = Capability { check: |_, _| Ok(()), prune_due: |_, _| None, prune: |_, _, _| {} };

/// The hooks of all modules, in pruning order. The order affects the replicated state.
pub(crate) const CAPABILITIES: &[Capability] = &[
    Capability { prune: awards::ask::prune_awards, ..NO_HOOKS },
    Capability {
        check: recharge::check::check_recharges,
        prune_due: recharge::ask::prune_recharges_due,
        prune: recharge::ask::prune_recharges,
    },
    Capability {
        check: bank_top_up::check::check_bank_top_ups,
        prune_due: bank_top_up::ask::prune_bank_top_ups_due,
        prune: bank_top_up::ask::prune_bank_top_ups,
    },
    Capability {
        check: |state, _| binding_request::check::check_binding_requests(state),
        prune: binding_request::ask::prune_binding_requests,
        ..NO_HOOKS
    },
    Capability {
        check: |state, _| payment_codes::check::check_codes(state),
        prune_due: |state, _| payment_codes::issue::prune_codes_due(state),
        prune: |state, _, rows_max| payment_codes::issue::prune_codes(state, rows_max),
    },
    Capability {
        check: |state, _| sms::check::check_texts(state),
        prune_due: |state, _| sms::keep::prune_texts_due(state),
        prune: |state, _, rows_max| sms::keep::prune_texts(state, rows_max),
    },
    Capability {
        check: |state, _| admission::check::check_admissions(state),
        prune: admission::ask::prune_admissions,
        ..NO_HOOKS
    },
    Capability {
        check: |state, _| pin_cards::check::check_vault(state),
        prune: |state, _, _| pin_cards::load::forget_batches(state),
        ..NO_HOOKS
    },
    Capability { check: |state, _| tickets::check::check_tickets(state), ..NO_HOOKS },
    Capability { check: |state, _| bills::check::check_bills(state), ..NO_HOOKS },
    Capability { check: |state, _| shipping::check::check_shipments(state), ..NO_HOOKS },
    Capability { check: |state, _| draws::check_draws(state), ..NO_HOOKS },
    Capability { check: |state, _| upp::check::check_upp(state), ..NO_HOOKS },
    Capability { check: |state, _| confirmation::check::check_confirmations(state), ..NO_HOOKS },
    Capability { check: |state, _| keys::check::check_sp_keys(state), ..NO_HOOKS },
    Capability { check: |state, _| events::check::check_sp_events(state), ..NO_HOOKS },
    Capability { check: |state, _| goods_reference::check_references(state), ..NO_HOOKS },
    Capability { check: |state, _| national_goods::check::check_national_goods(state), ..NO_HOOKS },
    Capability { check: |state, _| cash::check_cash(state), ..NO_HOOKS },
    Capability { check: |state, _| office_freeze::check_office_freezes(state), ..NO_HOOKS },
    Capability {
        check: |state, _| cancellation::check_cancellations(state),
        prune: cancellation::prune_draws,
        ..NO_HOOKS
    },
    Capability {
        check: |state, _| waiting::check_asked(state),
        prune: |state, _, rows_max| waiting::prune_approvals(state, rows_max),
        ..NO_HOOKS
    },
    Capability {
        check: |state, _| accounting::check::check_accounting(state),
        prune: accounting::forget::prune_with_payments,
        ..NO_HOOKS
    },
    Capability {
        check: |state, _| cold::check::check_cold(state),
        prune_due: cold::leave::prune_due,
        prune: cold::leave::prune,
    },
];

/// Runs the handler of a timer that is due.
pub(crate) fn fire(state: &mut State, timer: Timer) {
    match timer.what {
        TimerKind::DeliveryDeadline(order) => reversal::delivery_overdue(state, order),
        TimerKind::PaymentBound(order) => reversal::payment_overdue(state, order),
        TimerKind::HoldBound(payment) => payment_calls::hold_ends(state, timer, payment),
        TimerKind::BindingLapses(binding) => binding::binding_lapses(state, binding),
        TimerKind::BindingRequestLapses(binding_request) => {
            binding_request::ask::binding_request_lapses(state, binding_request)
        }
        TimerKind::ConfirmationLapses(payment) => confirmation::answer::confirmation_lapses(state, payment),
        TimerKind::ReservationLapses(order) => reservation::reservation_lapses(state, order),
        TimerKind::PrizeDue(award) => awards::credit::prize_due(state, award),
        TimerKind::ReceiptDue(order) => shipping::steps::receipt_due(state, order),
        TimerKind::CardEnds(card) => pin_cards::reservation::card_ends(state, timer, card),
        TimerKind::DrawCancelled(cancellation) => cancellation::give_bets_back(state, timer, cancellation),
        TimerKind::ActLapses(act) => waiting::act_lapses(state, timer, act),
        TimerKind::Thaw(account) => freeze_account::thaw_due(state, timer, account),
        TimerKind::DayWasCut(day) => accounting::forget::day_was_cut(state, timer, day),
        TimerKind::ReserveReturns(party) => accounting::settlement::settle::reserve_returns(state, timer, party),
    }
}
