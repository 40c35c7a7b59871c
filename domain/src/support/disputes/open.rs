//! The opening of a dispute.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::{DisputeId, IssuedId, Msisdn, OrderId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::cold::keys;
use crate::fulfilment::lottery::draws;
use crate::orders::Order;
use crate::quotas::{Owner, Quota};
use crate::sms::disputes::DisputeSms;
use crate::sms::notify::notify_number;
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::disputes::{
    Dispute, DisputeEvent, DisputeParty, DisputeReason, DisputeStatus, PER_ORDER_MAX, amounts, progress,
};

/// Command of a buyer, or of staff on the buyer's behalf, to dispute an order. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenDispute {
    /// The order.
    pub order: OrderId,
    /// The amount claimed, in fen; `None` for all that can be refunded.
    pub amount: Option<Money>,
    /// The ground; not [`DisputeReason::Chargeback`].
    pub reason: DisputeReason,
    /// The buyer's statement.
    pub text: String,
}

impl StaffCommand for OpenDispute {
    fn case(&self, state: &State) -> Case {
        let claim = json!({ "amount": self.amount.map(|amount| amount.to_string()), "reason": self.reason.name() });
        Case::of_order(state, Permission::DisputeOpen, self.order).after(claim)
    }
}

impl State {
    /// Returns the highest amount that the buyer of an order can dispute now, in fen.
    ///
    /// # Errors
    /// In this order: [`Refusal::OrderNotFound`]; [`Refusal::DisputeExists`] unless the earlier disputes have ended
    /// without a decision or a refund; the refusal of a refund for an order that is undelivered, reversed, used, refunded
    /// or charged back; [`Refusal::RequestTooOld`] if the payment is past retention.
    pub fn disputable(&self, id: OrderId) -> Result<Money, Refusal> {
        let missing =
            || if keys::is_past_retention(self, id) { Refusal::RequestTooOld } else { Refusal::OrderNotFound };
        let order = self.order(id).ok_or_else(missing)?;
        let earlier: Vec<_> = self.disputes_of_order(id).filter(|row| row.chargeback.is_none()).collect();
        let is_binding = |row: &&Dispute| row.is_open() || row.appeal_by.is_some() || row.refunded.is_positive();
        if earlier.len() >= PER_ORDER_MAX || earlier.iter().any(is_binding) {
            return Err(Refusal::DisputeExists);
        }
        let amount = amounts::refundable(self, order)?;
        // The overdue refund of a part does not make the rest of a lost bet refundable.
        draws::check_not_at_stake(self, id, self.now)?;
        let is_too_old = order.paid_at().is_none_or(|at| self.now.ms_since(at) > self.policy.retention_ms);
        if is_too_old { Err(Refusal::RequestTooOld) } else { Ok(amount) }
    }
}

/// Opens a dispute, tells the SP, and starts its deadline.
///
/// # Errors
/// In this order: [`Refusal::NotPermitted`] for a chargeback; those of [`State::disputable`];
/// [`Refusal::AmountOutOfRange`], [`Refusal::RefundExceedsPaid`], [`Refusal::WholeUnitsOnly`],
/// [`Refusal::QuotaExceeded`].
pub(crate) fn open_dispute(state: &mut State, command: &OpenDispute) -> Result<Outcome, Refusal> {
    if command.reason == DisputeReason::Chargeback {
        return Err(Refusal::NotPermitted);
    }
    let most = state.disputable(command.order)?;
    let (order, amount) = (state.order(command.order).expect("just found"), command.amount.unwrap_or(most));
    amount.check_request()?;
    if amount > most {
        return Err(Refusal::RefundExceedsPaid);
    }
    if amounts::in_whole_units(state, order, amount) != amount {
        return Err(Refusal::WholeUnitsOnly);
    }
    let buyer = Owner::Subscriber(order.msisdn);
    let row = draft(state, order, command.reason, amount);
    if state.entry.staff.is_none() {
        Quota::SubscriberDisputes.take(state, buyer, 1)?;
    }
    Ok(begin(state, row, Some(DisputeParty::Customer), &command.text))
}

/// Disputes `amount` fen, which the SP has promised to refund and could not pay, unless the buyer has it by now.
pub(crate) fn open_for_unpaid_refund(state: &mut State, id: OrderId, amount: Money) {
    let order = state.order(id).expect("the caller has found it");
    if let Ok(most) = amounts::refundable(state, order) {
        let row = draft(state, order, DisputeReason::Other, amount.min(most));
        let _ = begin(
            state,
            row,
            None,
            "商户已同意退款，但资金不足 / The merchant has agreed to a refund, but lacks the funds",
        );
    }
}

/// Returns a dispute that has no id and no history yet.
pub(super) fn draft(state: &State, order: &Order, reason: DisputeReason, amount: Money) -> Dispute {
    let (policy, calendar) = (state.service_policy(), state.accounting_policy());
    let last_day = (0..policy.dispute_answer_working_days)
        .fold(state.now.business_day(), |day, _| calendar.first_working_day_from(day.next()));
    let answer_by = last_day.next().start();
    Dispute {
        id: DisputeId::from_bits(0),
        order: order.id,
        payment: order.payment,
        title: state.terms_of(order).map(|terms| terms.title.clone()).unwrap_or_default(),
        msisdn: order.msisdn,
        home: order.home,
        sp: order.sp,
        reason,
        chargeback: None,
        amount,
        awarded: Money::ZERO,
        refunded: Money::ZERO,
        compensated: Money::ZERO,
        refunds: Vec::new(),
        is_refunding: false,
        adjustment: None,
        status: DisputeStatus::AwaitingMerchant,
        outcome: None,
        answer_by,
        decide_by: state.now.plus_ms(policy.dispute_decision_ms).max(answer_by.plus_ms(progress::REVIEW_MIN_MS)),
        appeal_by: None,
        history: Vec::new(),
        evidence: Vec::new(),
        timeline_start: u32::try_from(order.timeline.len()).unwrap_or(u32::MAX),
    }
}

/// Opens a drafted dispute.
pub(super) fn begin(state: &mut State, mut row: Dispute, party: Option<DisputeParty>, text: &str) -> Outcome {
    row.id = state.ids.issue(state.now, state.province);
    progress::record(state, &mut row, DisputeEvent::Opened, party, text);
    // An SP that uses only webhooks or the ISAG does not read its events.
    let contact =
        state.application_of(row.sp).and_then(|application| Msisdn::parse_lenient(&application.contact.phone));
    if let Some(contact) = contact {
        let sms = DisputeSms::AnswerNeeded { order: row.order, amount: row.amount, answer_by: row.answer_by };
        notify_number(state, contact, SmsContent::Dispute(sms));
    }
    progress::store(state, row)
}
