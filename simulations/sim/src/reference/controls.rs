//! The decisions that the model takes from the state machine: those of quotas, permissions, compliance, account
//! recovery, exposure limits and admission control. Other properties check them. The model accepts a refusal only from a
//! control that the command has and that is active, compares what follows from it, and reports it as an omission.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{Command, Outcome, Refusal};

use super::step::{Extent, Step, require};

/// The codes of the refusals that the model decides itself.
const DECIDED: &str = "
    duplicate_request request_too_old unknown_number foreign_operator not_home account_not_found account_exists
    account_frozen account_closed account_pending balance_remains open_orders_remain limit_above_maximum
    per_payment_limit_exceeded daily_limit_exceeded insufficient_funds balance_limit_exceeded account_not_frozen
    unfreeze_date_in_past account_kind_unsupported invalid_limit already_frozen wrong_password password_locked
    password_changed sp_not_found sp_suspended product_not_found product_not_published not_visible out_of_stock
    wrong_product_status wrong_platform_for_scope wrong_sp_status product_changed order_not_found payment_not_found
    already_reversed reversal_window_closed refund_exceeds_paid wrong_order_status payment_mismatch
    amount_out_of_range partly_refunded price_changed unresolved reference_used amount_above_price amount_not_open
    open_amount_invalid amount_needed payer_is_payee payee_not_found payee_not_active payee_limit_exceeded
    transfer_not_found plan_not_newer policy_not_newer published_by_platform upgrade_in_progress wrong_code
    award_mismatch not_a_bet already_awarded pool_too_small award_not_found wrong_award_status order_awarded
    not_from_vault batch_size batch_mismatch not_the_buyer card_revealed whole_units_only ticket_not_found ticket_void
    ticket_used bill_needed not_for_bills bill_being_paid bill_paid password_needed upp_order_mismatch
    upp_order_not_found upp_order_not_paid upp_refund_mismatch recipient_needed product_not_shippable not_shipped
    already_shipped draw_closed not_a_lottery draw_in_past draw_cancelled payment_code_unknown payment_code_used
    payment_code_expired amount_above_code payment_codes_open not_pay_per_use product_reference_used
    nothing_to_confirm confirmations_open confirmation_refused confirmation_expired balance_not_cash
    frozen_by_back_office sp_busy province_busy decided_by_maker approval_not_found approval_decided approval_expired
    sms_codes_locked sms_limit_reached sms_code_needed password_from_number own_province terminal_not_found
    terminal_blocked sale_reversed phone_not_proven";

/// Returns `true` for the refusals that are not stored, because a retry may succeed at once.
pub(super) const fn is_transient(refusal: Refusal) -> bool {
    matches!(
        refusal,
        Refusal::PasswordChanged
            | Refusal::NotHome
            | Refusal::UpgradeInProgress
            | Refusal::Quarantined
            | Refusal::ProvinceClosed
            | Refusal::SpBusy
            | Refusal::ProvinceBusy
            | Refusal::QuotaExceeded(_)
            | Refusal::IdentityServiceSilent
    )
}

fn is_of_control(refusal: Refusal) -> bool {
    static CODES: LazyLock<BTreeSet<&str>> = LazyLock::new(|| DECIDED.split_ascii_whitespace().collect());
    !CODES.contains(refusal.code())
}

/// The controls of a command (`docs/reference/controls.md`), besides quotas, permissions and a quarantine.
#[derive(Debug, Clone, Copy)]
pub(super) enum Controls {
    /// It continues or undoes a movement that was accepted, so nothing else may stop it.
    None,
    /// Those of a merchant's refund or reversal.
    Return,
    /// Those of an award in the serving province.
    Award,
    /// Those of an award in the winner's province.
    Prize,
    /// Those of a sale and its payment.
    Purchase,
    /// The model does not know them.
    Any,
}

impl Controls {
    pub(super) const fn of(command: &Command) -> Self {
        match command {
            Command::RecordPayment(_)
            | Command::RecordHold(_)
            | Command::RecordCapture(_)
            | Command::RecordDeliveries(_)
            | Command::AbandonPayment(_)
            | Command::RecordReversal(_)
            | Command::RecordRefund(_)
            | Command::CapturePayment(_)
            | Command::ReversePayment(_)
            | Command::RefundPayment(_)
            | Command::ConfirmUpp(_)
            | Command::ReverseUpp(_)
            | Command::RefundUpp(_)
            | Command::BeginCalls(_)
            | Command::RecordCalls(_)
            | Command::RecordAward(_)
            | Command::RecordTransferCredit(_)
            | Command::Tick => Self::None,
            Command::ReverseOrder(_)
            | Command::RefundOrder(_)
            | Command::ReverseOrRefundOrder(_)
            | Command::ReverseSale(_) => Self::Return,
            Command::RequestAward(_) => Self::Award,
            Command::CreditAward(_) => Self::Prize,
            Command::PlaceOrder(_) | Command::Pay(_) | Command::PayUpp(_) | Command::Confirm(_) => Self::Purchase,
            _ => Self::Any,
        }
    }
}

impl Step<'_> {
    /// Returns `true` if a control of the current command may give `refusal`.
    pub(super) fn may_refuse(&self, refusal: Refusal) -> bool {
        self.may_come_from(self.controls, refusal)
    }

    /// Returns `true` if one of `controls` may give `refusal` in the state before the command.
    pub(super) fn may_come_from(&self, controls: Controls, refusal: Refusal) -> bool {
        use Controls::{Any, Award, Prize, Purchase, Return};
        let state = self.before;
        match (controls, refusal) {
            _ if !is_of_control(refusal) => false,
            (Any, _) | (_, Refusal::QuotaExceeded(_)) => true,
            (_, Refusal::Quarantined) => self.memory.may_park_timers,
            (_, Refusal::ProvinceClosed) => state.closed_at().is_some(),
            (_, Refusal::NotPermitted | Refusal::ConflictOfInterest | Refusal::CorporateNotFound) => {
                self.caller.claims_staff
            }
            (Purchase | Award, Refusal::TransactionNotAllowed) => state.blocklist_from(0).next().is_some(),
            (Purchase | Award | Prize, Refusal::ProvinceDisconnected) => {
                !state.own_disconnections().is_empty() || !state.directory().disconnected.is_empty()
            }
            (Return, Refusal::ChargedBack | Refusal::SpFundsInsufficient | Refusal::ReversalHeld)
            | (Prize, Refusal::ExposureLimitExceeded)
            | (Purchase, _) => true,
            _ => false,
        }
    }

    /// Returns the real refusal if `is_possible` accepts it.
    pub(super) fn follow_refusal(&mut self, is_possible: impl Fn(Refusal) -> bool) -> Result<(), Refusal> {
        let Some(refusal) = self.found.refusal().filter(|refusal| is_possible(*refusal)) else { return Ok(()) };
        self.omit(&format!("the refusal {}", refusal.code()));
        Err(refusal)
    }

    /// Returns the real refusal if it is that of a control.
    pub(super) fn follow_controls(&mut self) -> Result<(), Refusal> {
        let is_possible = self.found.refusal().is_some_and(|found| self.may_refuse(found));
        self.follow_refusal(|_| is_possible)
    }

    /// Like [`require`], for a condition that depends on the model's memory.
    pub(super) fn require_remembered(&mut self, holds: bool, refusal: Refusal) -> Result<(), Refusal> {
        if self.memory.has_gaps { self.follow_refusal(|found| found == refusal) } else { require(holds, refusal) }
    }

    /// Takes the outcome of a command that the model does not implement, and predicts the consequences of its decisions.
    pub(super) fn adopt(&mut self, command: &Command) -> Result<Outcome, Refusal> {
        self.omit(command.name());
        self.limit_to(Extent::Consequences);
        while self.follow_return() || self.follow_prize() || self.follow_revoked_confirmation() {}
        self.found_outcome()
    }

    /// Carries out the next real reversal or refund if a dispute, a checker, an SP's funds or the cancellation of a draw
    /// may have caused it. Returns `false` if there is none.
    pub(super) fn follow_return(&mut self) -> bool {
        let count = self.trade.len();
        match self.found.trade.get(count) {
            Some(&JournalBody::OrderMoved { order, event }) if self.order(order).is_some() => match event {
                OrderEvent::ReversalRequested(_, reason @ ReversalReason::DrawCancelled)
                    if self.is_on_cancelled_draw(order) =>
                {
                    self.reverse(order, reason);
                }
                OrderEvent::RefundRequested(_, amount) if self.check_refundable(order, amount).is_ok() => {
                    self.begin_refund(order, amount);
                }
                OrderEvent::RefundDeclined(refund, _) if self.held_amount(order, refund).is_some() => {
                    self.event(order, event);
                }
                _ => {}
            },
            Some(&JournalBody::Posted { reason: PostingReason::Refund(order, refund), .. }) => {
                if let Some(amount) = self.held_amount(order, refund) {
                    self.send_refund(order, refund, amount);
                }
            }
            _ => {}
        }
        self.trade.len() > count
    }
}
