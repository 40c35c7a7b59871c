//! The sentence of a timeline or of a refusal. Every function here is pure.
//!
//! A sentence has a cause (`causes`), an ending that names the outcome, and the state of the money (`funds`).

use mpss_client::support::Bilingual;
use mpss_client::support::why::Explanation;
use mpss_domain::orders::paid::RESERVED_MS;
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::sms::SmsStatus;
use mpss_domain::support::disputes::{DisputeOutcome, DisputeReason, DisputeStatus};
use mpss_domain::support::rejections::Rejection;
use mpss_domain::{LogTime, Money, OrderStatus, PaymentStatus, RefundId, Refusal};

use super::advice::MERCHANT_ARTICLE;
use super::causes::{self, Cause};
use super::funds::Funds;
use super::template::{self, Template, Values};
use super::timeline::{Audience, DisputeFacts, Event, Exchange, OrderFacts, PaymentFacts, SmsState, Timeline};

/// The words between the cause and the state of the money.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    /// The cause says it all.
    Plain,
    /// Like `Plain`, followed by the order's amount, because only a part returns.
    Partial,
    Failed,
    Reversing,
    Reversed,
    ReversedAutomatically,
}

impl Ending {
    /// Returns the words before and after the state of the money.
    const fn words(self) -> (Template, Template) {
        let before = match self {
            Self::Plain | Self::Partial => ("，", "; "),
            Self::Failed => ("，购买未成功，", ", so the purchase failed; "),
            Self::Reversing => ("，订单正在冲正，", ", so the order is being reversed; "),
            Self::Reversed => ("，订单已冲正，", ", so the order was reversed; "),
            Self::ReversedAutomatically => ("，订单已自动冲正，", ", so the order was reversed; "),
        };
        let after = match self {
            Self::Partial => ("（订单金额 {amount} 元）。", " (the order was for {amount} yuan)."),
            _ => ("。", "."),
        };
        (before, after)
    }
}

/// The parts of an explanation.
pub(super) struct Finding {
    pub(super) cause: &'static Cause,
    pub(super) ending: Ending,
    pub(super) funds: Funds,
    pub(super) values: Values,
}

impl Finding {
    pub(super) fn explain(&self, audience: Audience) -> Explanation {
        let clause = self.cause.clause;
        let (before, after) = self.ending.words();
        let funds = self.funds.clause();
        let zh = [clause.0, before.0, funds.0, after.0].concat();
        let en = [clause.1, before.1, funds.1, after.1].concat();
        self.with_sentence((&zh, &en), audience)
    }

    fn with_sentence(&self, sentence: (&str, &str), audience: Audience) -> Explanation {
        let advice = self.funds.advice().unwrap_or(self.cause.advice);
        let is_merchant = audience == Audience::Merchant;
        Explanation {
            cause: self.cause.name.to_owned(),
            sentence: self.values.render(sentence),
            customer_action: self.values.render(if is_merchant { advice.merchant } else { advice.customer }),
            staff_action: (audience == Audience::Staff).then(|| self.values.render(advice.staff)),
            article: if is_merchant { MERCHANT_ARTICLE } else { advice.article }.to_owned(),
        }
    }
}

/// Explains a rejected purchase to staff. The sentence contains the balance or limit that refused it.
#[must_use]
pub(crate) fn of_rejection(rejection: &Rejection) -> Explanation {
    let values = Values::new()
        .with_serving(Some(rejection.serving))
        .with_account(rejection.account_kind)
        .with_figure("amount", rejection.amount)
        .with_figure("limit", rejection.limit)
        .with_figure("used", rejection.used);
    let (cause, values) = refused(rejection.refusal, rejection.amount, values);
    if rejection.is_transfer {
        return of_transfer(rejection.refusal, cause, values);
    }
    // These two stand for an order that was reversed while a debit may have been in flight.
    let is_reversed = matches!(rejection.refusal, Refusal::Unresolved | Refusal::AlreadyReversed);
    let funds = if is_reversed { Funds::ReturnedIfDebited } else { Funds::NotDebited };
    Finding { cause, ending: Ending::Failed, funds, values }.explain(Audience::Staff)
}

/// Explains a refused transfer to staff. It uses the refusal's own message, because the causes describe purchases.
fn of_transfer(refusal: Refusal, cause: &'static Cause, values: Values) -> Explanation {
    let sentence = (
        "转账[ {amount} 元]未成功，没有扣款：{reason}。",
        "the transfer[ of {amount} yuan] failed, and nothing was debited. {reason}.",
    );
    let finding = Finding { cause, ending: Ending::Failed, funds: Funds::NotDebited, values };
    let mut explanation = finding.with_sentence(sentence, Audience::Staff);
    // Most steps tell the customer to buy again. That of the blocklist fits any debit.
    if refusal != Refusal::TransactionNotAllowed {
        explanation.customer_action = Bilingual::new(
            "请在上述原因消除后重新转账。",
            "Send the transfer again when this reason no longer applies.",
        );
    }
    // The steps and articles of these causes are about orders.
    if matches!(cause.advice.article, "payment-failed" | "confirm-purchase") {
        explanation.staff_action = Some(Bilingual::new(
            "向客户说明原因，并核对收款号码和金额。",
            "Explain the reason, and check the recipient's number and the amount with the customer.",
        ));
        "transfer".clone_into(&mut explanation.article);
    }
    explanation
}

/// Explains to staff why a purchase would be refused now.
#[must_use]
pub(crate) fn of_refusal(refusal: Refusal) -> Explanation {
    let values = Values::new().with("was", ("", "is")).with("account", ("该账户", "the account"));
    let (cause, values) = refused(refusal, None, values);
    let zh = format!("{}，现在购买会被拒绝。", cause.clause.0);
    let en = format!("{}, so a purchase would be refused now.", cause.clause.1);
    Finding { cause, ending: Ending::Failed, funds: Funds::NotDebited, values }
        .with_sentence((&zh, &en), Audience::Staff)
}

/// Returns the cause of a refusal, and `values` with the refusal's own.
pub(super) fn refused(refusal: Refusal, amount: Option<Money>, values: Values) -> (&'static Cause, Values) {
    let cause = match refusal {
        Refusal::DailyLimitExceeded if amount == Some(Money::ZERO) => causes::FREE_ORDERS_EXCEEDED,
        _ => causes::find(refusal).unwrap_or(causes::OTHER_REFUSAL),
    };
    let until = match refusal {
        Refusal::PasswordLocked(until) | Refusal::PaymentCodesLocked(until) => Some(template::time(until)),
        _ => None,
    };
    (cause, values.with_text("until", until).with_text("reason", Some(message_of(refusal))))
}

/// Returns a refusal's own message, for use within a sentence.
pub(super) fn message_of(refusal: Refusal) -> Bilingual {
    Bilingual::new(refusal.message_zh(), refusal.message_en().trim_end_matches('.'))
}

/// Returns the values that describe the order as a whole. For a merchant they omit the buyer's account.
pub(super) fn values_of(timeline: &Timeline, audience: Audience) -> Values {
    let (order, payment) = (timeline.order(), timeline.payment());
    let kind = payment.and_then(|payment| payment.kind).or(order.and_then(|order| order.kind));
    let amount = timeline.amount();
    Values::new()
        .with_serving(Some(timeline.serving))
        .with_text("home", Some(template::platform(timeline.home)))
        .with_account(kind.filter(|_| audience != Audience::Merchant))
        .with_figure("amount", amount)
        .with_figure("returned", amount)
        .with_figure("limit", payment.and_then(|payment| payment.limit))
        .with_figure("used", payment.and_then(|payment| payment.used))
}

/// Explains an order.
pub(super) fn of_timeline(timeline: &Timeline, audience: Audience) -> Explanation {
    let reader = Reader { timeline, audience };
    let mut finding = match (timeline.order(), timeline.payment()) {
        (Some(order), _) => reader.of_order(order),
        (None, Some(payment)) => reader.of_payment(payment),
        (None, None) => reader.finding(causes::DELIVERY_UNKNOWN, Ending::Plain, Funds::Undecided),
    };
    if timeline.amount() == Some(Money::ZERO) && finding.ending != Ending::Failed {
        finding.funds = Funds::Free;
    }
    finding.explain(audience)
}

struct Reader<'a> {
    timeline: &'a Timeline,
    audience: Audience,
}

impl Reader<'_> {
    fn finding(&self, cause: &'static Cause, ending: Ending, funds: Funds) -> Finding {
        Finding { cause, ending, funds, values: values_of(self.timeline, self.audience) }
    }

    /// Returns the finding of an order that waits for something until `until`.
    fn waiting(&self, cause: &'static Cause, funds: Funds, until: Option<LogTime>) -> Finding {
        let finding = self.finding(cause, Ending::Plain, funds);
        Finding { values: finding.values.with_text("until", until.map(template::time)), ..finding }
    }

    fn paid(&self) -> Funds {
        if self.audience == Audience::Merchant { Funds::Paid } else { Funds::Debited }
    }

    /// Returns `true` if the bank, the ISMP or the UPP has got the debit request and has not answered in time.
    fn is_provider_silent(&self) -> bool {
        self.timeline.calls().any(|call| call.exchange == Exchange::Purchase && call.phase.may_have_happened())
    }

    fn of_order(&self, order: &OrderFacts) -> Finding {
        let (until, payment) = (order.waits_until, self.timeline.payment());
        let ended = self.timeline.order_events().find_map(|(_, event)| match event {
            OrderEvent::Declined(refusal) => Some(self.declined(refusal, order.amount)),
            OrderEvent::ReversalRequested(_, reason) => Some(self.reversed(order, reason)),
            _ => None,
        });
        if let Some(finding) = ended {
            return finding;
        }
        match order.status {
            OrderStatus::AwaitingConfirmation if payment.is_none_or(|payment| payment.status.is_none()) => {
                // The order's own deadline is later: it allows for the home province's response.
                let until = payment.and_then(|payment| payment.confirm_by);
                // Another home province debits before the order learns of the reply.
                let is_known = payment.is_some()
                    || self.timeline.home == self.timeline.serving
                    || self.timeline.events().any(|event| matches!(event, Event::NoPayment));
                let funds = if is_known { Funds::NotDebitedYet } else { Funds::Undecided };
                self.waiting(causes::AWAITING_CONFIRMATION, funds, until)
            }
            OrderStatus::Reserved => {
                let funds = if self.audience == Audience::Merchant { Funds::NotDebitedYet } else { Funds::Held };
                self.waiting(causes::RESERVED, funds, until)
            }
            OrderStatus::Paid | OrderStatus::Delivering => self.waiting(causes::DELIVERING, self.paid(), until),
            OrderStatus::Delivered | OrderStatus::PartlyRefunded | OrderStatus::Refunded => self.after_delivery(order),
            _ if self.is_provider_silent() => self.waiting(causes::AWAITING_PROVIDER, Funds::Undecided, until),
            _ => self.waiting(causes::PAYING, Funds::Undecided, until),
        }
    }

    /// Explains as much as the home province knows.
    fn of_payment(&self, payment: &PaymentFacts) -> Finding {
        if let Some(refusal) = payment.refusal {
            return self.declined(refusal, payment.amount);
        }
        match payment.status {
            None => self.waiting(causes::AWAITING_CONFIRMATION, Funds::NotDebitedYet, payment.confirm_by),
            Some(PaymentStatus::Pending) => self.waiting(causes::AWAITING_PROVIDER, Funds::Undecided, None),
            Some(PaymentStatus::Reserved) => self.finding(causes::DELIVERY_UNKNOWN, Ending::Plain, Funds::Held),
            Some(PaymentStatus::Captured) => self.finding(causes::DELIVERY_UNKNOWN, Ending::Plain, Funds::Debited),
            Some(PaymentStatus::PartlyRefunded | PaymentStatus::Refunded) => {
                self.refunded(causes::RETURN_UNEXPLAINED, payment.refunded, payment.amount)
            }
            Some(_) => {
                let funds = Funds::after_failure(self.timeline, self.audience);
                match self.is_provider_silent() {
                    true => self.finding(causes::PROVIDER_SILENT, Ending::Failed, funds),
                    false => self.finding(causes::RETURN_UNEXPLAINED, Ending::Plain, funds),
                }
            }
        }
    }

    fn declined(&self, refusal: Refusal, amount: Money) -> Finding {
        let (funds, values) =
            (Funds::after_failure(self.timeline, self.audience), values_of(self.timeline, self.audience));
        let is_undelivered = |event: &Event| {
            matches!(event, Event::ConfirmationSms(SmsState::Recorded(SmsStatus::Failed | SmsStatus::Superseded)))
        };
        let (cause, values) = match refusal {
            _ if self.audience == Audience::Merchant && !causes::is_public(refusal) => {
                (causes::PAYMENT_DECLINED, values)
            }
            Refusal::AlreadyReversed if self.is_provider_silent() => (causes::PROVIDER_SILENT, values),
            Refusal::ConfirmationExpired if self.timeline.events().any(is_undelivered) => {
                (causes::CONFIRMATION_UNDELIVERED, values)
            }
            _ => refused(refusal, Some(amount), values),
        };
        Finding { cause, ending: Ending::Failed, funds, values }
    }

    fn reversed(&self, order: &OrderFacts, reason: ReversalReason) -> Finding {
        let timeline = self.timeline;
        let delivery_ms = timeline.time_of(OrderEvent::DeliveryRequested).map(|from| order.deliver_by.ms_since(from));
        let (cause, wait_ms) = match reason {
            ReversalReason::PaymentUnknown => (self.payment_unknown(), None),
            ReversalReason::DeliveryTimedOut if delivery_ms < Some(order.delivery_deadline_ms) => {
                (causes::DRAW_CLOSED_FIRST, None)
            }
            ReversalReason::DeliveryTimedOut if timeline.has(OrderEvent::LateAcceptance) => {
                (causes::ACCEPTED_TOO_LATE, delivery_ms)
            }
            ReversalReason::DeliveryTimedOut => (causes::DELIVERY_TIMED_OUT, delivery_ms),
            ReversalReason::SpRefused if self.is_by_staff(Exchange::Reversal) => (causes::UNDELIVERABLE, None),
            ReversalReason::SpRefused => (causes::SP_REFUSED, None),
            ReversalReason::SpRequested => (causes::SP_REVERSED, None),
            ReversalReason::Requested => (causes::STAFF_REVERSAL, None),
            ReversalReason::ReservationExpired => (causes::RESERVATION_EXPIRED, Some(RESERVED_MS)),
            ReversalReason::DrawCancelled => (causes::DRAW_CANCELLED, None),
        };
        let ending = match reason {
            _ if order.status == OrderStatus::Reversing => Ending::Reversing,
            ReversalReason::SpRequested | ReversalReason::Requested => Ending::Reversed,
            _ => Ending::ReversedAutomatically,
        };
        let finding = self.finding(cause, ending, Funds::after_failure(timeline, self.audience));
        Finding { values: finding.values.with_text("wait", wait_ms.map(template::duration)), ..finding }
    }

    /// Returns the party whose silence has left the result of the payment unknown.
    fn payment_unknown(&self) -> &'static Cause {
        let has_missed_request = |event: &Event| match event {
            Event::Payment(payment) => payment.msisdn.is_none(),
            other => matches!(other, Event::NoPayment),
        };
        if self.is_provider_silent() {
            causes::PROVIDER_SILENT
        } else if self.timeline.home == self.timeline.serving {
            causes::PAYMENT_UNKNOWN
        } else if self.timeline.events().any(has_missed_request) {
            causes::HOME_UNREACHED
        } else {
            causes::HOME_SILENT
        }
    }

    fn is_by_staff(&self, wanted: Exchange) -> bool {
        self.timeline.events().any(|event| matches!(event, Event::StaffChange { exchange, .. } if *exchange == wanted))
    }

    /// Explains a delivered order by its newest dispute or refund, if it has one.
    fn after_delivery(&self, order: &OrderFacts) -> Finding {
        let timeline = self.timeline;
        let last_refund = timeline.order_events().rev().find_map(|(at, event)| match event {
            OrderEvent::RefundRequested(id, amount) => Some((at, id, amount)),
            _ => None,
        });
        if let Some((cause, dispute)) = self.dispute(last_refund.map(|(at, id, _)| (at, id))) {
            let is_resolved = dispute.outcome == Some(DisputeOutcome::ChargebackResolved);
            let finding = if dispute.reason == DisputeReason::Chargeback && !is_resolved {
                let finding = self.finding(cause, Ending::Plain, Funds::ChargedBack);
                Finding { values: finding.values.with_figure("returned", Some(dispute.claimed)), ..finding }
            } else {
                self.with_refunds(cause, order)
            };
            return Finding {
                values: finding.values.with_text("until", dispute.deadline.map(template::time)),
                ..finding
            };
        }
        // Finance has resolved the chargeback by itself, or it has opened no dispute.
        let charged_back = timeline.payment().map(|payment| payment.charged_back).filter(|amount| amount.is_positive());
        if charged_back.is_some() {
            let finding = self.finding(causes::CHARGEBACK, Ending::Plain, Funds::ChargedBack);
            return Finding { values: finding.values.with_figure("returned", charged_back), ..finding };
        }
        let Some((at, refund, amount)) = last_refund else {
            // A provider without holds has debited the whole reservation, and refunds what was not charged.
            let rest =
                timeline.calls().find(|call| call.step == CallStep::Refund && call.exchange == Exchange::Unrelated);
            if let Some(rest) = rest.filter(|call| call.phase != Phase::Approved) {
                let finding = self.finding(causes::PARTLY_CHARGED, Ending::Plain, Funds::of_return(rest));
                return Finding { values: finding.values.with_figure("returned", Some(rest.amount)), ..finding };
            }
            let cause = match (order.needs_shipping, timeline.has(OrderEvent::Shipped)) {
                (true, false) => causes::AWAITING_SHIPMENT,
                (true, true) if !timeline.has(OrderEvent::Received) => causes::SHIPPED,
                _ => causes::DELIVERED,
            };
            return self.finding(cause, Ending::Plain, self.paid());
        };
        let declined = timeline.order_events().find_map(|(_, event)| match event {
            OrderEvent::RefundDeclined(id, refusal) if id == refund => Some(refusal),
            _ => None,
        });
        if let Some(refusal) = declined {
            let cause =
                if refusal == Refusal::RefundRejected { causes::REFUND_REJECTED } else { causes::REFUND_DECLINED };
            let finding = self.finding(cause, Ending::Plain, self.paid());
            let values = finding.values.with_figure("returned", Some(amount));
            return Finding { values: values.with_text("reason", Some(message_of(refusal))), ..finding };
        }
        if timeline.has(OrderEvent::RefundHeld(refund)) && !timeline.has(OrderEvent::Refunded(refund, amount)) {
            let finding = self.finding(causes::REFUND_HELD, Ending::Plain, self.paid());
            return Finding { values: finding.values.with_figure("returned", Some(amount)), ..finding };
        }
        let is_its_dispute = |event: &Event| matches!(event, Event::Dispute(row) if row.refunds.contains(&refund));
        // Only a merchant refunds without a checker.
        let cause = match order.draw_cancelled_at {
            _ if timeline.events().any(is_its_dispute) => causes::DISPUTE_REFUND,
            _ if self.is_by_staff(Exchange::Refund(refund)) => causes::STAFF_REFUND,
            Some(cancelled_at) if cancelled_at <= at => causes::DRAW_CANCELLED,
            _ => causes::SP_REFUND,
        };
        self.with_refunds(cause, order)
    }

    /// Returns the newest dispute with its cause, unless it has ended without a result or a later refund outdates it.
    fn dispute(&self, last_refund: Option<(LogTime, RefundId)>) -> Option<(&'static Cause, &DisputeFacts)> {
        let (at, dispute) = self.timeline.entries.iter().rev().find_map(|entry| match &entry.event {
            Event::Dispute(dispute) => Some((entry.at, &**dispute)),
            _ => None,
        })?;
        let is_outdated =
            last_refund.is_some_and(|(refunded_at, id)| refunded_at >= at && !dispute.refunds.contains(&id));
        let is_chargeback = dispute.reason == DisputeReason::Chargeback;
        let cause = match (dispute.status, dispute.outcome) {
            (DisputeStatus::Closed, _) if is_outdated => return None,
            (_, Some(DisputeOutcome::Withdrawn | DisputeOutcome::Returned | DisputeOutcome::NotRefundable)) => {
                return None;
            }
            // Only the home province knows whether the bank has reversed it.
            (_, Some(DisputeOutcome::ChargebackResolved)) if self.timeline.payment().is_some() => return None,
            (_, Some(DisputeOutcome::ChargebackResolved)) => causes::CHARGEBACK_RESOLVED,
            (DisputeStatus::AwaitingMerchant | DisputeStatus::Unanswered, _) if is_chargeback => {
                causes::CHARGEBACK_OPEN
            }
            (DisputeStatus::AwaitingMerchant, _) => causes::DISPUTE_OPEN,
            (DisputeStatus::UnderReview | DisputeStatus::Appealed, _) => causes::DISPUTE_IN_REVIEW,
            _ if is_chargeback => causes::CHARGEBACK,
            (DisputeStatus::Unanswered, _) | (_, Some(DisputeOutcome::Unanswered)) => causes::DISPUTE_UNANSWERED,
            (_, Some(DisputeOutcome::Accepted)) => causes::DISPUTE_ACCEPTED,
            _ if dispute.awarded.is_positive() => causes::DISPUTE_UPHELD,
            _ => causes::DISPUTE_REJECTED,
        };
        Some((cause, dispute))
    }

    /// Returns a finding whose last clause describes the order's refunds, or its payment if it has none.
    fn with_refunds(&self, cause: &'static Cause, order: &OrderFacts) -> Finding {
        if order.refund_pending.is_positive() {
            let funds = if self.audience == Audience::Merchant { Funds::ToBuyer } else { Funds::AwaitingHome };
            let finding = self.finding(cause, Ending::Plain, funds);
            Finding { values: finding.values.with_figure("returned", Some(order.refund_pending)), ..finding }
        } else if order.refunded.is_positive() {
            self.refunded(cause, order.refunded, order.amount)
        } else {
            self.finding(cause, Ending::Plain, self.paid())
        }
    }

    fn refunded(&self, cause: &'static Cause, refunded: Money, amount: Money) -> Finding {
        let (funds, returned) = Funds::after_refunds(self.timeline, self.audience, refunded);
        let finding = self.finding(cause, if returned < amount { Ending::Partial } else { Ending::Plain }, funds);
        Finding { values: finding.values.with_figure("returned", Some(returned)), ..finding }
    }
}
