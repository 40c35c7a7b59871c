//! Per-module hooks for invariant checks, pruning and timers. The rows themselves are in [`crate::state`].

use std::collections::BTreeMap;

use crate::accounting;
use crate::accounts::{back_office_freeze, cash, default_account, freeze_account, withdrawal};
use crate::base::ids::AccountId;
use crate::base::ids::IssuedId;
use crate::base::time::LogTime;
use crate::cold;
use crate::corporate::{coverage_check, member_notices};
use crate::fulfilment::lottery::{awards, cancellation, draws};
use crate::fulfilment::{bills, payment_codes, pin_cards, shipping, tickets};
use crate::orders::{by_phone_steps, confirmation, held_refund, reservation, reversal};
use crate::products::{codes, reference};
use crate::rails::{bank_top_up, binding, binding_request, corporate_calls, payment_calls, recharge, upp, upp_wallet};
use crate::sms;
use crate::sps::{admission, events, keys};
use crate::staff::requests;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};
use crate::support::disputes;
use crate::support::work_orders;

/// Number of open orders, transfers and top-ups per account, recounted from their rows.
pub(crate) type OpenOrders = BTreeMap<AccountId, u32>;

/// The invariant check and the pruning functions of one module.
pub(crate) struct ModuleHooks {
    /// Checks the module's invariants and adds its open transactions to the count.
    pub(crate) check: fn(&State, &mut OpenOrders) -> Result<(), String>,
    /// Returns the log time at which a row can next be pruned, if known, given the retention in ms.
    pub(crate) prune_due: fn(&State, u64) -> Option<LogTime>,
    /// Prunes rows issued before the given time, up to the given number.
    pub(crate) prune: fn(&mut State, LogTime, usize),
}

/// Default hooks: no invariants and no pruning.
const NO_HOOKS: ModuleHooks = ModuleHooks { check: |_, _| Ok(()), prune_due: |_, _| None, prune: |_, _, _| {} };

/// The hooks of all modules, in pruning order. The order affects the replicated state.
pub(crate) const MODULE_HOOKS: &[ModuleHooks] = &[
    ModuleHooks {
        check: recharge::check::check_recharges,
        prune_due: |state, _| recharge::request::prune_failures_due(state),
        prune: |state, _, rows_max| recharge::request::prune_failures(state, rows_max),
    },
    ModuleHooks { check: bank_top_up::check::check_bank_top_ups, ..NO_HOOKS },
    ModuleHooks { check: |state, _| upp_wallet::sweep::check_sweeps(state), ..NO_HOOKS },
    ModuleHooks {
        prune_due: |state, _| corporate_calls::prune_due(state),
        prune: |state, _, rows_max| corporate_calls::prune(state, rows_max),
        ..NO_HOOKS
    },
    ModuleHooks {
        check: |state, _| binding_request::check::check_binding_requests(state),
        prune_due: |state, keep_ms| state.binding_requests().next().map(|row| row.id.issued_at().plus_ms(keep_ms)),
        prune: binding_request::commands::prune_binding_requests,
    },
    ModuleHooks {
        check: |state, _| payment_codes::check::check_codes(state),
        prune_due: |state, _| payment_codes::issue::prune_codes_due(state),
        prune: |state, _, rows_max| payment_codes::issue::prune_codes(state, rows_max),
    },
    ModuleHooks {
        check: |state, _| sms::check::check_sms(state),
        prune_due: |state, _| sms::retention::prune_sms_due(state),
        prune: |state, _, rows_max| sms::retention::prune_sms(state, rows_max),
    },
    ModuleHooks { check: |state, _| admission::check::check_admissions(state), ..NO_HOOKS },
    ModuleHooks {
        check: |state, _| pin_cards::check::check_vault(state),
        prune: |state, _, _| pin_cards::load::prune_batches(state),
        ..NO_HOOKS
    },
    ModuleHooks {
        check: |state, _| state.support.rejections.check(),
        prune_due: |state, _| state.support.rejections.prune_due(),
        prune: |state, _, rows_max| state.support.rejections.prune(state.now, rows_max),
    },
    ModuleHooks { check: |state, _| tickets::check::check_tickets(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| bills::check::check_bills(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| shipping::check::check_shipments(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| draws::check_draws(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| upp::check::check_upp(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| confirmation::check::check_confirmations(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| crate::orders::references::check_references(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| by_phone_steps::check_phone_orders(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| crate::compliance::step_up::hooks::check_activity(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| keys::check::check_sp_keys(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| events::check::check_sp_events(state), ..NO_HOOKS },
    ModuleHooks {
        check: |state, _| reference::check_references(state).and_then(|()| codes::check_codes(state)),
        ..NO_HOOKS
    },
    ModuleHooks { check: |state, _| crate::nation::feed::check_feed(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| work_orders::check::check_work_orders(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| crate::compliance::risk::check::check_risk_cases(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| cash::check_cash(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| held_refund::check_returns(state), ..NO_HOOKS },
    ModuleHooks {
        check: |state, _| crate::compliance::automatic_limits::check::check_automatic_limits(state),
        ..NO_HOOKS
    },
    ModuleHooks { check: |state, _| crate::compliance::blocklist::check::check_blocklist(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| default_account::check_defaults(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| crate::corporate::customer_check::check_customers(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| withdrawal::check::check_withdrawals(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| crate::support::recovery::check::check_recovery(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| back_office_freeze::check_back_office_freezes(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| cancellation::check_cancellations(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| requests::check_approval_requests(state), ..NO_HOOKS },
    ModuleHooks {
        check: |state, _| crate::corporate::bill_check::check_bills(state),
        prune_due: |state, _| crate::corporate::bill_check::prune_bills_due(state),
        prune: |state, _, rows_max| crate::corporate::bill_check::prune_bills(state, rows_max),
    },
    ModuleHooks { check: |state, _| accounting::check::check_accounting(state), ..NO_HOOKS },
    ModuleHooks {
        check: |state, _| cold::check::check_cold(state),
        prune_due: cold::evict::prune_due,
        prune: cold::evict::prune,
    },
    ModuleHooks { check: |state, _| disputes::check::check_disputes(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| crate::corporate::payer_check::check_payers(state), ..NO_HOOKS },
    ModuleHooks {
        check: |state, _| coverage_check::check_coverages(state),
        prune_due: |state, _| coverage_check::prune_coverages_due(state),
        prune: |state, _, rows_max| coverage_check::prune_coverages(state, rows_max),
    },
    ModuleHooks { check: |state, _| crate::compliance::persons::check::check_persons(state), ..NO_HOOKS },
    ModuleHooks {
        check: |state, _| crate::compliance::tills::check::check_tills(state),
        prune_due: |state, _| crate::compliance::tills::terminals::prune_due(state),
        prune: |state, _, rows_max| crate::compliance::tills::terminals::prune(state, rows_max),
    },
    ModuleHooks { check: |state, _| crate::compliance::merchants::check::check_merchants(state), ..NO_HOOKS },
    ModuleHooks { check: |state, _| crate::compliance::disclosures::check::check_agreements(state), ..NO_HOOKS },
];

/// Runs the handler of a timer that is due.
pub(crate) fn fire(state: &mut State, timer: Timer) {
    match timer.kind {
        TimerKind::DeliveryDeadline(order) => reversal::delivery_overdue(state, order),
        TimerKind::PaymentTimeout(order) => reversal::payment_overdue(state, order),
        TimerKind::HoldTimeout(payment) => payment_calls::on_hold_timeout(state, timer, payment),
        TimerKind::BindingExpiry(binding) => binding::expire_binding(state, binding),
        TimerKind::BindingRequestExpiry(binding_request) => {
            binding_request::commands::expire_binding_request(state, binding_request)
        }
        TimerKind::ConfirmationExpiry(payment) => confirmation::reply::expire_confirmation(state, payment),
        TimerKind::PhoneOrderExpiry(key) => by_phone_steps::expire(state, key),
        TimerKind::ReservationExpiry(order) => reservation::expire_reservation(state, order),
        TimerKind::HeldRefunds(sp) => held_refund::on_timer(state, timer, sp),
        TimerKind::PrizeDue(award) => awards::credit::prize_due(state, award),
        TimerKind::ReceiptDue(order) => shipping::steps::receipt_due(state, order),
        TimerKind::CardExpiry(card) => pin_cards::reservation::on_card_timer(state, timer, card),
        TimerKind::DrawCancelled(cancellation) => cancellation::return_bets(state, timer, cancellation),
        TimerKind::ApprovalExpiry(id) => requests::on_approval_timer(state, timer, id),
        TimerKind::Unfreeze(account) => freeze_account::unfreeze_due(state, timer, account),
        TimerKind::Sweep(account) => upp_wallet::sweep::on_timer(state, timer, account),
        TimerKind::WorkOrder(id) => work_orders::rows::on_timer(state, timer, id),
        TimerKind::Dispute(id) => disputes::progress::on_timer(state, timer, id),
        TimerKind::MemberNotices(payer) => member_notices::on_notices_timer(state, timer, payer),
        TimerKind::CoverageReport(customer) => member_notices::on_report_timer(state, timer, customer),
        TimerKind::Person(code) => crate::compliance::persons::review::on_timer(state, timer, code),
        TimerKind::TierLowering => crate::compliance::persons::lowering::on_timer(state, timer),
        TimerKind::PersonScan(first) => crate::compliance::persons::review::on_scan_timer(state, timer, first),
        TimerKind::Chargeback(id) => disputes::chargebacks::on_timer(state, timer, id),
        TimerKind::PayerCycle(payer) => crate::corporate::cycles::on_timer(state, timer, payer),
        TimerKind::Collection(payer, cycle) => crate::corporate::collect::on_timer(state, timer, (payer, cycle)),
        TimerKind::BonusExpiry(payer) => crate::corporate::funds::on_bonus_timer(state, timer, payer),
        TimerKind::CashApplication => accounting::cash::automatic::on_timer(state, timer),
        TimerKind::LimitScan => crate::compliance::automatic_limits::assess::on_timer(state, timer),
        TimerKind::BlocklistEntry(number) => crate::compliance::blocklist::change::on_timer(state, timer, number),
        TimerKind::AfterDayCut(day) => accounting::retention::after_day_cut(state, timer, day),
        TimerKind::ReserveRelease(party) => accounting::settlement::settle::release_reserve(state, timer, party),
        TimerKind::SettlementDraw(party) => accounting::settlement::automatic::draw_one(state, timer, party),
        TimerKind::SettlementScan(first) => accounting::settlement::automatic::draw_from(state, timer, first),
        TimerKind::LicenceScan => crate::compliance::merchants::licence::on_timer(state, timer),
        TimerKind::AgreementNotices => crate::compliance::disclosures::notices::on_timer(state, timer),
    }
}
