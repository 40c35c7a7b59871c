//! The home province's side of a dispute: the work order that follows it, and the buyer's SMS.

use crate::accounting::balancing::chargebacks;
use crate::base::ids::OrderId;
use crate::base::ids::{DisputeId, IssuedId, Msisdn};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::cold::status::Status;
use crate::sms::disputes::DisputeSms;
use crate::sms::notify::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::retention::Expiring;
use crate::support::disputes::{DisputeNotice, DisputeOutcome, DisputeStatus, Followed, PER_ORDER_MAX, VERSION_MAX};
use crate::support::notes::SystemNote;
use crate::support::work_orders::{EscalationReason, WorkOrderKind, WorkOrderStatus, automatic};

/// Extra retention, in ms, of an open dispute without a work order. A restored province may never report its end.
const UNATTENDED_MS: u64 = 365 * 86_400_000;

/// Records another province's notice about a dispute of a subscriber. Idempotent.
///
/// # Errors
/// [`Refusal::PaymentNotFound`]; [`Refusal::PaymentMismatch`] unless the dispute's province has received that payment
/// for that order; [`Refusal::DisputeLimitReached`] for more disputes or versions than an order can have.
pub(crate) fn record_notice(state: &mut State, notice: &DisputeNotice) -> Result<Outcome, Refusal> {
    let payment = state.payment(notice.payment).ok_or(Refusal::PaymentNotFound)?;
    let is_consistent = payment.order == Some(notice.order)
        && payment.account.is_some()
        && payment.serving != state.province
        && notice.dispute.province() == Some(payment.serving)
        && notice.amount.max(notice.awarded) <= payment.amount;
    let msisdn = payment.msisdn.filter(|_| is_consistent).ok_or(Refusal::PaymentMismatch)?;
    let rows = state.support.disputes.followed.iter_from((notice.order, DisputeId::from_bits(0)));
    let of_order = rows.take_while(|((order, _), _)| *order == notice.order);
    let others = of_order.filter(|((_, id), _)| *id != notice.dispute).count();
    if others >= 2 * PER_ORDER_MAX || notice.version > VERSION_MAX {
        return Err(Refusal::DisputeLimitReached);
    }
    follow(state, msisdn, notice);
    Ok(Outcome::Done)
}

/// Brings the work order of a dispute up to date, and opens it if need be.
pub(super) fn follow(state: &mut State, msisdn: Msisdn, notice: &DisputeNotice) {
    let key = (notice.order, notice.dispute);
    let known = state.support.disputes.followed.get(&key).copied();
    // The number's next owner must not learn of the order.
    let buyer = state.current_number(msisdn, notice.order);
    if known.is_some_and(|known| known.version >= notice.version) {
        return;
    }
    let work_order = if let Some(known) = known {
        known.work_order
    } else {
        buyer.map(|_| {
            automatic::open(
                state,
                WorkOrderKind::Dispute,
                msisdn,
                Some(notice.order),
                Some(notice.sp),
                Some(notice.dispute),
                opening_note(notice),
            )
        })
    };
    let row = Followed { msisdn, work_order, version: notice.version, status: notice.status, at: state.now };
    state.entry.digest.feed(&(key, row));
    if state.support.disputes.followed.insert(key, row).is_none() {
        state.retention.schedule(state.now, Expiring::FollowedDispute(key.0, key.1));
    }
    let is_roaming = notice.dispute.province() != Some(state.province);
    if is_roaming && notice.is_chargeback && notice.status == DisputeStatus::Closed {
        // The serving province takes one chargeback of an order at a time.
        chargebacks::report_again(state, notice.payment);
    }

    let Some(work_order) = work_order else { return };
    // The mere end of the time for an appeal or a late answer is no news to the buyer.
    let has_only_expired = !notice.is_chargeback
        && matches!(notice.outcome, Some(DisputeOutcome::Decided | DisputeOutcome::Unanswered))
        && known.is_some_and(|known| {
            known.version + 1 == notice.version
                && matches!(known.status, DisputeStatus::Decided | DisputeStatus::Unanswered)
        });
    if has_only_expired {
        return;
    }
    let sms = sms_of(notice);
    let status = match notice.status {
        DisputeStatus::AwaitingMerchant => WorkOrderStatus::WaitingMerchant,
        DisputeStatus::Unanswered | DisputeStatus::Decided if notice.is_chargeback => WorkOrderStatus::WaitingMerchant,
        DisputeStatus::UnderReview | DisputeStatus::Appealed => WorkOrderStatus::InProgress,
        DisputeStatus::Unanswered | DisputeStatus::Decided | DisputeStatus::Closed => WorkOrderStatus::Solved,
    };
    automatic::set_status(state, work_order, status, note_of(notice, &sms));
    if let Some(reason) = escalation(state, notice) {
        automatic::escalate(state, work_order, reason);
    }
    // A cardholder deals with the bank.
    if let Some(buyer) = buyer
        && !notice.is_chargeback
    {
        notify(state, buyer, SmsContent::Dispute(sms));
    }
}

fn escalation(state: &State, notice: &DisputeNotice) -> Option<EscalationReason> {
    let is_large = notice.amount >= state.service_policy().dispute_checker_from;
    match notice.status {
        DisputeStatus::Unanswered | DisputeStatus::Decided | DisputeStatus::Closed => None,
        _ if is_large => Some(EscalationReason::LargeDispute),
        DisputeStatus::AwaitingMerchant => None,
        _ if notice.is_chargeback => Some(EscalationReason::MoneyInSuspense),
        _ if notice.dispute.province() != Some(state.province) => Some(EscalationReason::SpOfOtherProvince),
        DisputeStatus::Appealed => Some(EscalationReason::CustomerAskedAgain),
        DisputeStatus::UnderReview => None,
    }
}

fn sms_of(notice: &DisputeNotice) -> DisputeSms {
    let &DisputeNotice { order, amount, awarded, deadline, .. } = notice;
    match (notice.status, notice.outcome) {
        (DisputeStatus::AwaitingMerchant, _) => DisputeSms::Opened { order, amount, decide_by: deadline },
        (DisputeStatus::UnderReview | DisputeStatus::Appealed, _) => {
            DisputeSms::UnderReview { order, decide_by: deadline }
        }
        (DisputeStatus::Decided, _) => {
            DisputeSms::Decided { order, awarded, appeal_by: (awarded < amount).then_some(deadline) }
        }
        (DisputeStatus::Unanswered, _) | (_, Some(DisputeOutcome::Unanswered)) => {
            DisputeSms::Unanswered { order, awarded }
        }
        (_, Some(DisputeOutcome::Decided) | None) => DisputeSms::Decided { order, awarded, appeal_by: None },
        (_, Some(DisputeOutcome::Accepted)) => DisputeSms::Accepted { order, awarded },
        (_, Some(DisputeOutcome::Withdrawn)) => DisputeSms::Withdrawn { order },
        (_, Some(DisputeOutcome::NotRefundable)) => DisputeSms::NotRefundable { order },
        (_, Some(DisputeOutcome::Returned | DisputeOutcome::ChargebackResolved)) => DisputeSms::Returned { order },
    }
}

fn opening_note(&DisputeNotice { dispute, order, amount, is_chargeback, .. }: &DisputeNotice) -> SystemNote {
    let (zh, en) = if is_chargeback { ("银行退单", "Chargeback") } else { ("争议", "Dispute") };
    SystemNote {
        zh: format!("{zh}{dispute}：订单{order}，金额{amount}元。"),
        en: format!("{en} {dispute}: order {order}, {amount} yuan."),
    }
}

fn note_of(notice: &DisputeNotice, sms: &DisputeSms) -> SystemNote {
    if notice.is_chargeback {
        let (zh, en) = match notice.status {
            DisputeStatus::AwaitingMerchant => ("已通知商户举证。", "The merchant was asked for evidence."),
            DisputeStatus::Unanswered => ("商户未按期答复。", "The merchant has not answered in time."),
            DisputeStatus::UnderReview | DisputeStatus::Appealed => {
                ("退单正在审核。", "The chargeback is under review.")
            }
            DisputeStatus::Decided => ("已裁定，商户可以申诉。", "There is a decision, and the merchant may appeal."),
            DisputeStatus::Closed => (
                "退单已办结，款项以发卡行的通知为准。",
                "The chargeback is closed. Your bank will tell you its result.",
            ),
        };
        return SystemNote { zh: zh.to_owned(), en: en.to_owned() };
    }
    let zh = sms.chinese();
    let en = sms.english();
    let reason = &notice.reason;
    match sms {
        DisputeSms::Decided { .. } => {
            SystemNote { zh: format!("{zh}理由：{reason}"), en: format!("{en} Reason: {reason}") }
        }
        _ => SystemNote { zh, en },
    }
}

/// Forgets a dispute without a notice since `before` that is closed or has lost its work order. Returns the status of
/// its row afterwards.
pub(crate) fn prune_followed(state: &mut State, key: (OrderId, DisputeId), before: LogTime) -> Status {
    let Some(row) = state.support.disputes.followed.get(&key) else { return Status::Absent };
    if row.at >= before {
        return Status::Finished(row.at);
    }
    let is_unattended =
        row.work_order.map_or(row.at.plus_ms(UNATTENDED_MS) < before, |id| state.work_order(id).is_none());
    if row.status != DisputeStatus::Closed && !is_unattended {
        return Status::InUse;
    }
    state.support.disputes.followed.remove(&key);
    Status::Absent
}
