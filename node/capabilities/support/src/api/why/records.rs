//! Reads one province's events of an order.

use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;

use axum::body::to_bytes;
use axum::http::Request;
use bytes::Bytes;
use futures::future::{Either, select};
use mpss_api::access::masking::mask_text;
use mpss_api::api_request::ApiRequest;
use mpss_api::api_state::ApiParts;
use mpss_api::delegation::payment_of;
use mpss_api::leader::remote_leader;
use mpss_client::WebhookLogResponse;
use mpss_core::caller::Caller;
use mpss_core::outbox::webhook_log::AttemptResult;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::accounting::settlement::{SettlementKind, SettlementStatus};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::OrderEvent;
use mpss_domain::orders::confirmation::CONFIRM_WITHIN_MS;
use mpss_domain::rails::call::{Call, Phase, Subject};
use mpss_domain::sms::SmsTopic;
use mpss_domain::staff::{ApprovalStatus, Role};
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::support::disputes::{Dispute, DisputeEvent, DisputeStatus};
use mpss_domain::{
    AccountSelector, BusinessDay, DifferenceId, Effect, EffectId, LogTime, Money, Msisdn, Order, OrderId, Payment,
    PaymentId, PaymentStatus, ProvinceId, RailName, Refusal, State,
};
use mpss_gateways::sp::WebhookKind;
use mpss_values::WebhookEvent;

use super::timeline::{
    Audience, CallFacts, Decision, DisputeFacts, Entry, Event, Exchange, OrderFacts, PaymentFacts, SmsState,
};

/// Timeout for the leader's webhook attempts and for the journal. The timeline is useful without either.
const DETAIL_TIMEOUT: Duration = Duration::from_millis(400);
/// Maximum number of outbox rows and of differences that one request reads. Neither has an index by order.
const SCAN_ROWS_MAX: usize = 100_000;
/// Number of records in one read of the journal, and the maximum number of reads for one payment.
const JOURNAL_READS: (usize, usize) = (128, 8);
/// Maximum size of the leader's webhook log, in bytes.
const LOG_BYTES_MAX: usize = 1 << 20;

/// Returns the output of `future`, or `None` if it takes longer than `timeout`.
pub(super) async fn within<T>(api: &ApiParts, timeout: Duration, future: impl Future<Output = T>) -> Option<T> {
    let future = pin!(future);
    match select(future, api.context.env.clock.sleep(timeout)).await {
        Either::Left((output, _)) => Some(output),
        Either::Right(_) => None,
    }
}

/// Returns the serving province's events.
pub(super) async fn of_serving(api: &ApiParts, state: &State, order: &Order, audience: Audience) -> Vec<Entry> {
    let facts = order_facts(state, order);
    let has_webhook = !facts.is_from_stock && time_of(order, OrderEvent::DeliveryRequested).is_some();
    let placed_at = time_of(order, OrderEvent::Created).unwrap_or_default();
    let mut entries = vec![Event::Placed(Box::new(facts)).at(placed_at), Event::Visibility.at(placed_at)];
    let later = order.timeline.iter().filter(|entry| entry.event != OrderEvent::Created);
    entries.extend(later.map(|entry| Event::Order(entry.event).at(entry.at)));
    entries.extend(staff_changes(state, order, audience));
    entries.extend(state.disputes_of_order(order.id).flat_map(dispute_events));
    entries.extend(settlements(state, order));
    if audience == Audience::Staff {
        entries.extend(staff_requests(state, order));
        entries.extend(differences(state, order.id));
        let sold_on = time_of(order, OrderEvent::Delivered).map(LogTime::business_day);
        entries.extend(sold_on.and_then(|day| reconciled(state, &Counterparty::Sp(order.sp), None, day)));
        entries.extend(order.paid_at().and_then(|at| day_close(state, at.business_day(), order.payment)));
    }
    if has_webhook && audience != Audience::Subscriber {
        match within(api, DETAIL_TIMEOUT, webhook_attempts(api, order)).await.flatten() {
            Some(attempts) if !attempts.is_empty() => entries.extend(attempts),
            none => entries.push(Event::NoWebhooks { has_leader_answered: none.is_some() }.at(state.now())),
        }
    }
    entries
}

fn time_of(order: &Order, event: OrderEvent) -> Option<LogTime> {
    order.timeline.iter().find(|entry| entry.event == event).map(|entry| entry.at)
}

fn order_facts(state: &State, order: &Order) -> OrderFacts {
    let terms = state.terms_of(order);
    let index = |event| order.timeline.iter().find(|entry| entry.event == event).map(|entry| entry.index);
    let draw = state.draw_of(order.id).and_then(|draw| state.draw_record(order.product.id, draw.id));
    OrderFacts {
        msisdn: order.msisdn.to_string(),
        home: order.home,
        location: order.location,
        scope: order.scope,
        channel: order.channel,
        title: terms.map(|terms| terms.title.clone()).unwrap_or_default(),
        sp_name: state.sp(order.sp).map(|sp| sp.name.clone()).unwrap_or_default(),
        quantity: order.quantity,
        amount: order.amount,
        refunded: order.refunded,
        refund_pending: order.refund_pending,
        status: order.status,
        kind: if let AccountSelector::Kind(kind) = order.account { Some(kind) } else { None },
        is_bill: state.bill_of(order.id).is_some(),
        // Cards from the vault are delivered by the log entry that requests their delivery.
        is_from_stock: order.was_delivered() && index(OrderEvent::Delivered) == index(OrderEvent::DeliveryRequested),
        is_at_terminal: state.terminal_of(order.id).is_some(),
        needs_shipping: state.shipment_of(order.id).is_some(),
        draw_cancelled_at: draw.and_then(|draw| draw.cancelled.as_ref()).map(|cancelled| cancelled.at),
        delivery_deadline_ms: terms.map_or(0, |terms| terms.delivery_deadline_ms.into()),
        deliver_by: order.deliver_by,
        waits_until: Some(order.wait_deadline).filter(|at| *at > LogTime(0) && !order.status.is_final()),
    }
}

/// Returns the approved changes, each as the cause of the first event of its log entry.
fn staff_changes(state: &State, order: &Order, audience: Audience) -> Vec<Entry> {
    let changes = state.approvals_of(order.id).filter_map(|(_, approval)| {
        let caused = order.timeline.iter().find(|entry| entry.index == approval.index)?;
        let names = (audience == Audience::Staff).then(|| (approval.maker.to_string(), approval.checker.to_string()));
        Some(Event::StaffChange { exchange: Exchange::of(caused.event), names }.at(caused.at))
    });
    changes.collect()
}

/// Returns the recent approval requests about the order, including those that were not approved.
fn staff_requests(state: &State, order: &Order) -> Vec<Entry> {
    let id = order.id.to_string();
    // Reading a request decodes its command, so those of other departments are skipped first.
    let candidates = state.approval_requests().filter(|row| {
        row.id.issued_at() >= order.id.issued_at()
            && row.approvers.iter().any(|role| matches!(role, Role::Service2 | Role::Finance | Role::Operator))
    });
    let requests = candidates.filter_map(|row| {
        let case = Some(row.case(state)).filter(|case| case.about.contains(&id))?;
        let decision = match row.status {
            ApprovalStatus::Pending => Decision::Pending,
            ApprovalStatus::Approved(..) => Decision::Approved,
            ApprovalStatus::Rejected(checker, _) => Decision::Rejected(checker.to_string()),
            ApprovalStatus::Expired => Decision::Expired,
            ApprovalStatus::Failed(_, _, refusal) => Decision::Failed(refusal),
        };
        let (permission, maker) = (case.permission.rule().name.to_owned(), row.maker.to_string());
        let reason = mask_text(&row.reason);
        Some(Event::StaffRequest { permission, maker, reason, decision }.at(row.id.issued_at()))
    });
    requests.collect()
}

fn dispute_events(dispute: &Dispute) -> Vec<Entry> {
    let entries = dispute.history.iter().filter(|entry| entry.event != DisputeEvent::Commented).map(|entry| {
        let deadline = match entry.status {
            _ if entry.status != dispute.status => None,
            DisputeStatus::AwaitingMerchant => Some(dispute.answer_by),
            DisputeStatus::Unanswered | DisputeStatus::UnderReview | DisputeStatus::Appealed => Some(dispute.decide_by),
            DisputeStatus::Decided => dispute.appeal_by,
            DisputeStatus::Closed => None,
        };
        let facts = DisputeFacts {
            event: entry.event,
            party: entry.party,
            reason: dispute.reason,
            status: entry.status,
            outcome: dispute.outcome.filter(|_| entry.status == DisputeStatus::Closed),
            claimed: dispute.amount,
            awarded: entry.amount,
            deadline,
            refunds: dispute.refunds.clone(),
        };
        Event::Dispute(Box::new(facts)).at(entry.at)
    });
    entries.collect()
}

/// Returns the settlement of the day of the sale, and those of the days of its returns.
fn settlements(state: &State, order: &Order) -> Vec<Entry> {
    let days = order.timeline.iter().filter(|_| order.was_delivered() && order.amount.is_positive());
    let days: BTreeSet<(bool, BusinessDay)> = days
        .filter_map(|entry| match entry.event {
            OrderEvent::Delivered => Some((false, entry.at.business_day())),
            OrderEvent::Reversed | OrderEvent::Refunded(..) => Some((true, entry.at.business_day())),
            _ => None,
        })
        .collect();
    let sp = Counterparty::Sp(order.sp);
    let settled_upto = state.party(&sp).and_then(|party| party.settled_upto);
    let entries = days.into_iter().filter_map(|(is_return, day)| {
        let found = state.settlements_of(&sp).find(|row| {
            row.kind == SettlementKind::Period
                && row.status != SettlementStatus::Rejected
                && (row.from_day..=row.upto_day).contains(&day)
        });
        // The settlement of a settled day has been pruned.
        (found.is_some() || settled_upto < Some(day)).then(|| {
            let settled = found.map(|row| (row.status, row.paid_on.unwrap_or(row.due_on)));
            Event::Settlement { day, is_return, state: settled }.at(found.map_or(state.now(), |row| row.at))
        })
    });
    entries.collect()
}

fn differences(state: &State, order: OrderId) -> Vec<Entry> {
    // Another province's clock may be ahead of this one.
    let since = LogTime(order.issued_at().0.saturating_sub(3_600_000));
    let rows = state.differences_after(Some(DifferenceId::issue(since, ProvinceId::NATIONAL, 0)));
    let rows = rows.take(SCAN_ROWS_MAX).filter(|row| row.order == Some(order));
    rows.map(|row| {
        Event::Difference { class: row.class, status: row.status, in_suspense: row.item.abs() }.at(row.since)
    })
    .collect()
}

fn reconciled(state: &State, party: &Counterparty, rail: Option<RailName>, day: BusinessDay) -> Option<Entry> {
    let status = state.run_status(state.run_of(party, day)?);
    Some(Event::Reconciled { rail, day, status }.at(day.next().start().min(state.now())))
}

fn day_close(state: &State, day: BusinessDay, payment: PaymentId) -> Option<Entry> {
    if day >= state.open_day() {
        return Some(Event::DayClose { day, status: DayStatus::Open, have_provinces_disagreed: false }.at(state.now()));
    }
    let (row, payment) = (state.day(day)?, payment.to_string());
    let have_provinces_disagreed = row.disagreements.iter().any(|(_, text)| text.contains(&payment));
    Some(Event::DayClose { day, status: row.status, have_provinces_disagreed }.at(row.cut_at))
}

/// Returns the order's webhook attempts, which only the leader knows, or `None` if it does not answer.
async fn webhook_attempts(api: &ApiParts, order: &Order) -> Option<Vec<Entry>> {
    let status = api.context.replica.watch().borrow().clone();
    let Some(leader) = remote_leader(&status) else {
        let attempts = api.context.webhooks.attempts(order.sp).into_iter().rev().filter(|row| row.order == order.id);
        let entries = attempts.map(|row| {
            let http_status = if let AttemptResult::HttpError(status) = row.result { Some(status) } else { None };
            let is_cancellation = row.kind != WebhookKind::Deliver;
            let result = row.result.into();
            Event::Webhook { is_cancellation, attempt: row.number, result, http_status }.at(row.at)
        });
        return Some(entries.collect());
    };
    let (parts, ()) = Request::get(format!("/v1/sps/{}/webhook-log", order.sp)).body(()).ok()?.into_parts();
    let request = ApiRequest::new(parts, Bytes::new(), Caller::ANONYMOUS);
    let body = api.leader.forward(&request, leader).await.ok()?.into_body();
    let log: WebhookLogResponse = serde_json::from_slice(&to_bytes(body, LOG_BYTES_MAX).await.ok()?).ok()?;
    let id = order.id.into();
    let entries = log.attempts.into_iter().rev().filter(|row| row.order_id == id).map(|row| {
        let at = row.at.0;
        let is_cancellation = row.event != WebhookEvent::Deliver;
        Some(
            Event::Webhook { is_cancellation, attempt: row.attempt, result: row.result, http_status: row.http_status }
                .at(at),
        )
    });
    entries.collect()
}

/// Returns the home province's events; none if it has no record of the payment.
///
/// Unless `is_trusted`, the caller is the serving province, which must learn no figure of the account, and nothing about
/// a number whose owner has not authorized the payment.
pub(super) async fn of_home(api: &ApiParts, state: &State, order: OrderId, is_trusted: bool) -> Vec<Entry> {
    let id = payment_of(order);
    if let Some(open) = state.confirmation(id).filter(|open| open.order == order) {
        let at = LogTime(open.until.0.saturating_sub(CONFIRM_WITHIN_MS));
        let facts = PaymentFacts {
            msisdn: Some(open.msisdn.to_string()),
            amount: open.amount,
            refunded: Money::ZERO,
            charged_back: Money::ZERO,
            status: None,
            refusal: None,
            is_accepted: false,
            kind: None,
            limit: None,
            used: None,
            confirm_by: Some(open.until),
            policy_version: None,
            rule: None,
        };
        let sms = is_trusted.then(|| Event::ConfirmationSms(sms_state(state, open.msisdn, at, SmsTopic::Confirmation)));
        return sms.into_iter().chain([Event::Payment(Box::new(facts))]).map(|event| event.at(at)).collect();
    }
    let Some(payment) = state.payment(id).filter(|row| row.order.is_none_or(|known| known == order)) else {
        return Vec::new();
    };
    let mut entries = decision(state, order, payment, is_trusted);
    entries.extend(confirmation_sms(state, order, payment).filter(|_| is_trusted));
    entries.extend(state.calls_of(id).map(|call| Event::Call(call_facts(state, call)).at(call.keys.at)));
    let debit = state.calls_of(id).find(|call| call.step.is_debit() && call.phase == Phase::Approved);
    entries.extend(debit.and_then(|call| {
        reconciled(state, &Counterparty::of_rail(call.rail), Some(call.rail), call.keys.at.business_day())
    }));
    if payment.serving != state.province() {
        entries.extend(differences(state, order));
        entries.extend(payment.account.and_then(|_| day_close(state, payment.day, id)));
    }
    entries
        .extend(within(api, DETAIL_TIMEOUT, movements(api, state, order, payment)).await.flatten().unwrap_or_default());
    entries
}

/// Returns the checks of the payer, and their result.
fn decision(state: &State, order: OrderId, payment: &Payment, is_trusted: bool) -> Vec<Entry> {
    use Refusal::*;
    let account = payment.account.and_then(|id| state.account(id));
    let rejection = payment.msisdn.and_then(|msisdn| state.rejection_of_order(msisdn, order));
    let refusal = match payment.status {
        PaymentStatus::Declined(refusal) => Some(refusal),
        // A reversal overwrites the status of a declined payment. These two rejections record the reversal itself.
        _ => rejection.map(|row| row.refusal).filter(|refusal| !matches!(refusal, Unresolved | AlreadyReversed)),
    };
    let is_exceeded = account.is_none()
        && matches!(refusal, Some(PerPaymentLimitExceeded | DailyLimitExceeded | AutomaticLimitExceeded));
    let is_within_limits = account.is_some() || refusal == Some(InsufficientFunds);
    let authorization = match refusal {
        _ if is_exceeded || is_within_limits => Some(true),
        Some(AccountNotFound | AccountKindUnsupported | AccountPending | AccountFrozen | AccountClosed) => Some(true),
        Some(RestrictedAfterReset | LimitAfterResetExceeded) => Some(true),
        Some(WrongPassword | PasswordLocked(_) | PaymentCodeUnknown | PaymentCodeUsed | PaymentCodeExpired) => {
            Some(false)
        }
        _ => None,
    };
    let mut events = Vec::from_iter(authorization.map(|is_accepted| Event::Authorization { is_accepted }));
    if is_exceeded || is_within_limits {
        let current = account.filter(|_| is_trusted).map(|account| state.limits_of(&account));
        events.push(Event::Limits { policy_version: payment.policy_version, is_exceeded, current });
    }
    let rejection = rejection.filter(|_| is_trusted);
    // The policy may have been raised since.
    let limit_after_reset = Some(state.service_policy().reset_payment_max)
        .filter(|limit| refusal == Some(LimitAfterResetExceeded) && *limit < payment.amount);
    events.push(Event::Payment(Box::new(PaymentFacts {
        msisdn: payment.msisdn.map(|msisdn| msisdn.to_string()),
        amount: payment.amount,
        refunded: payment.refunded,
        charged_back: state.charged_back_amount(payment.id),
        status: Some(payment.status),
        refusal,
        is_accepted: account.is_some(),
        kind: account.map(|account| account.kind).or(rejection.and_then(|row| row.account_kind)),
        limit: rejection.and_then(|row| row.limit).or(limit_after_reset),
        used: rejection.and_then(|row| row.used),
        confirm_by: None,
        policy_version: Some(payment.policy_version),
        rule: rejection.filter(|_| refusal.is_some()).map(|row| row.rule()),
    })));
    events.into_iter().map(|event| event.at(payment.at)).collect()
}

/// Returns the SMS of a closed confirmation. For another province's order, only an expiry says when it was sent.
fn confirmation_sms(state: &State, order: OrderId, payment: &Payment) -> Option<Entry> {
    let msisdn = payment.msisdn?;
    let at = match state.order(order) {
        Some(order) => time_of(order, OrderEvent::ConfirmationRequested)?,
        None if payment.status == PaymentStatus::Declined(Refusal::ConfirmationExpired) => {
            // The expiry timer fires with the first tick after its time.
            let latest = LogTime(payment.at.0.saturating_sub(CONFIRM_WITHIN_MS));
            let records = state.sms_records_of(msisdn).filter(|row| row.topic == SmsTopic::Confirmation);
            let near = records.filter(|row| row.at <= latest && order.issued_at().ms_since(row.at) < 60_000);
            near.last()?.at
        }
        None => return None,
    };
    Some(Event::ConfirmationSms(sms_state(state, msisdn, at, SmsTopic::Confirmation)).at(at))
}

fn call_facts(state: &State, call: &Call) -> CallFacts {
    let exchange = match call.subject {
        Subject::Refund(_, refund) => Exchange::Refund(refund),
        _ if call.step.is_authorization() => Exchange::Purchase,
        Subject::Payment(_) if !call.step.is_debit() => Exchange::Reversal,
        _ => Exchange::Unrelated,
    };
    CallFacts {
        rail: call.rail,
        step: call.step,
        phase: call.phase,
        exchange,
        amount: call.amount,
        sent: call.sent,
        queries: call.queries,
        is_approved_late: call.late_approval.is_some(),
        is_in_suspense: state.doubt_of(call.id).is_some_and(|row| !row.status.is_final()),
    }
}

/// Returns the credits and the SMS of a payment. The payment's row has no times for them, but the account's statement has.
async fn movements(api: &ApiParts, state: &State, order: OrderId, payment: &Payment) -> Option<Vec<Entry>> {
    let (msisdn, is_wallet) = (payment.msisdn?, state.rail_payment(payment.id).is_none());
    let mut next = state.account(payment.account?)?.last_record;
    let mut entries = Vec::new();
    let mut debited_at = None;
    let (records_max, reads_max) = JOURNAL_READS;
    for _ in 0..reads_max {
        let Some(position) = next.take() else { break };
        for record in api.home.records_back_from(position, records_max).await.ok()? {
            next = record.previous.filter(|_| record.at >= payment.at);
            let JournalBody::Posted { reason, statement: Some(line), .. } = record.body else { continue };
            let exchange = match reason {
                // A hold and its capture are both posted, and only the earlier one sends an SMS.
                PostingReason::Purchase(id) if id == order => {
                    debited_at = Some(record.at);
                    continue;
                }
                PostingReason::Reversal(id) if id == order && payment.reversal.is_some() => Exchange::Reversal,
                PostingReason::Refund(id, refund) if id == order => Exchange::Refund(refund),
                _ => continue,
            };
            entries.extend(is_wallet.then(|| Event::Credited { exchange, amount: line.amount }.at(record.at)));
            let sms = sms_state(state, msisdn, record.at, SmsTopic::Refund);
            entries.push(Event::Sms { exchange, state: sms }.at(record.at));
        }
    }
    entries.extend(debited_at.map(|at| {
        Event::Sms { exchange: Exchange::Purchase, state: sms_state(state, msisdn, at, SmsTopic::Payment) }.at(at)
    }));
    Some(entries)
}

/// Returns the state of the SMS that was queued at `at`. A delivery record names no order, so time and topic identify it.
fn sms_state(state: &State, msisdn: Msisdn, at: LogTime, topic: SmsTopic) -> SmsState {
    if let Some(record) = state.sms_records_of(msisdn).find(|row| (row.at, row.topic) == (at, topic)) {
        return SmsState::Recorded(record.status);
    }
    let first = first_effect_since(at, |id| state.effects_from(id).next().map(|row| row.at));
    let mut rows = state.effects_from(first).take(SCAN_ROWS_MAX).take_while(|row| row.at == at);
    let is_queued = rows
        .any(|row| matches!(&row.effect, Effect::Sms { to, content, .. } if (*to, content.topic()) == (msisdn, topic)));
    if is_queued { SmsState::Queued } else { SmsState::Unrecorded }
}

/// Returns the lowest id from which the outbox has no row older than `at`. `time_from` returns the time of the first row
/// from an id on. Times never fall as ids rise, so a backlog of any size takes 64 lookups.
pub(super) fn first_effect_since(at: LogTime, time_from: impl Fn(EffectId) -> Option<LogTime>) -> EffectId {
    let (mut low, mut high) = (0, u64::MAX);
    while low < high {
        let middle = u64::midpoint(low, high);
        if time_from(EffectId(middle)).is_some_and(|time| time < at) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    EffectId(low)
}
