//! The lines of a timeline, each with its arrow in the sequence diagram.

use mpss_client::support::Bilingual;
use mpss_client::support::why::{TimelineParticipant, TimelineStep};
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::sms::SmsStatus;
use mpss_domain::staff::Permission;
use mpss_domain::support::disputes::{DisputeEvent, DisputeOutcome, DisputeParty, DisputeReason};
use mpss_domain::{Channel, LogTime, Money, PaymentStatus, Refusal, Scope};
use mpss_values::{TimelineParty, TimelineStepKind, WebhookAttemptResult};

use self::Party::{Home, Merchant, Provider, Serving, Staff, Subscriber};
use super::causes;
use super::explain::{message_of, refused, values_of};
use super::template::{self, Template, Values};
use super::timeline::{
    Audience, CallFacts, Decision, DisputeFacts, Entry, Event, Exchange, OrderFacts, PaymentFacts, SmsState, Timeline,
};

mod accounting;

/// The latest time that a client can parse, on 9999-12-30. Another province may claim any time.
const TIME_MAX: LogTime = LogTime(253_402_207_200_000);

/// A participant, in the order of the diagram's columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Party {
    Subscriber,
    Merchant,
    Serving,
    Home,
    Provider,
    Staff,
}

impl Party {
    const ALL: [Self; 6] = [Subscriber, Merchant, Serving, Home, Provider, Staff];

    const fn id(self) -> TimelineParty {
        match self {
            Subscriber => TimelineParty::Subscriber,
            Merchant => TimelineParty::Merchant,
            Serving => TimelineParty::Serving,
            Home => TimelineParty::Home,
            Provider => TimelineParty::Provider,
            Staff => TimelineParty::Staff,
        }
    }

    const fn name(self) -> Template {
        match self {
            Subscriber => ("用户", "Subscriber"),
            Merchant => ("商户", "Merchant"),
            Serving => ("{serving}", "{serving}"),
            Home => ("{home}（归属省）", "{home} (home)"),
            Provider => ("{provider}", "{provider}"),
            Staff => ("客服", "Customer service"),
        }
    }
}

struct Line {
    kind: TimelineStepKind,
    arrow: (Party, Party),
    text: Bilingual,
    failed: bool,
}

impl Line {
    const fn new(kind: TimelineStepKind, arrow: (Party, Party), text: Bilingual) -> Self {
        Self { kind, arrow, text, failed: false }
    }

    fn failed_if(self, failed: bool) -> Self {
        Self { failed, ..self }
    }
}

/// Returns the participants that appear in the timeline, and its steps.
pub(super) fn describe(timeline: &Timeline, audience: Audience) -> (Vec<TimelineParticipant>, Vec<TimelineStep>) {
    let writer = Writer { timeline, order: timeline.order(), audience, values: values_of(timeline, audience) };
    let id = |party: Party| if party == Home && timeline.home == timeline.serving { Serving.id() } else { party.id() };
    let step = |entry: &Entry| {
        let Line { kind, arrow: (from, to), text, failed } = writer.line(entry);
        TimelineStep {
            at: entry.event.has_time().then(|| entry.at.min(TIME_MAX).into()),
            province: timeline.province_of(entry).into(),
            from: id(from),
            to: id(to),
            kind,
            text,
            failed,
        }
    };
    let steps: Vec<TimelineStep> = timeline.entries.iter().map(step).collect();
    let parties = Party::ALL
        .into_iter()
        .filter(|party| steps.iter().any(|step| step.from == party.id() || step.to == party.id()));
    let participant = |party: Party| TimelineParticipant { id: party.id(), name: writer.text(party.name()) };
    let participants = parties.map(participant).collect();
    (participants, steps)
}

struct Writer<'a> {
    timeline: &'a Timeline,
    order: Option<&'a OrderFacts>,
    audience: Audience,
    values: Values,
}

impl Writer<'_> {
    fn text(&self, template: Template) -> Bilingual {
        self.values.render(template)
    }

    fn values(&self) -> Values {
        self.values.clone()
    }

    fn line(&self, entry: &Entry) -> Line {
        let recorder = if entry.is_from_home { Home } else { Serving };
        match &entry.event {
            Event::Placed(order) => self.placed(order),
            Event::Visibility => self.visibility(),
            Event::Order(event) => self.order_event(*event),
            Event::Authorization { is_accepted } => self.authorization(*is_accepted),
            Event::Limits { policy_version, is_exceeded, current } => {
                self.limits(*policy_version, *is_exceeded, *current)
            }
            Event::Blocklist(entry) => Line::new(TimelineStepKind::Limit, (Home, Home), entry.clone()).failed_if(true),
            Event::Payment(payment) => self.payment(payment),
            Event::NoPayment => {
                let text = self.text(("{home}没有这笔支付的记录", "{home} has no record of this payment"));
                Line::new(TimelineStepKind::Payment, (Home, Home), text)
            }
            Event::Call(call) => self.call(call),
            Event::Credited { amount, .. } => {
                let text = ("{returned} 元退回{source}", "{returned} yuan returned to {source}");
                Line::new(
                    TimelineStepKind::Payment,
                    (Home, Home),
                    self.values().with_figure("returned", Some(amount)).render(text),
                )
            }
            Event::ConfirmationSms(state) => self.sms(("确认短信", "confirmation SMS"), *state),
            Event::Sms { exchange: Exchange::Purchase, state: state @ SmsState::Unrecorded } => {
                self.sms(("支付通知短信或汇总短信", "SMS or summary SMS about the payment"), *state)
            }
            Event::Sms { exchange: Exchange::Purchase, state } => {
                self.sms(("支付通知短信", "SMS about the payment"), *state)
            }
            Event::Sms { state, .. } => self.sms(("退款通知短信", "SMS about the return"), *state),
            Event::Webhook { is_cancellation, attempt, result, http_status } => {
                self.webhook(*is_cancellation, *attempt, *result, *http_status)
            }
            Event::NoWebhooks { has_leader_answered } => {
                let text = self.text(match has_leader_answered {
                    true => (
                        "没有发货通知的发送记录；平台只保留每个商户最近的记录",
                        "No webhook attempt is on record; only each merchant's recent ones are kept",
                    ),
                    false => ("发货通知的发送记录暂时查不到", "The webhook attempts cannot be read at the moment"),
                });
                Line::new(TimelineStepKind::Webhook, (Serving, Serving), text)
            }
            Event::StaffRequest { permission, maker, reason, decision } => {
                self.staff_request(permission, maker, reason, decision)
            }
            Event::StaffChange { exchange, names } => self.staff_change(*exchange, names.as_ref()),
            Event::Dispute(dispute) => self.dispute(dispute),
            Event::Reconciled { rail, day, status } => self.reconciled(recorder, *rail, *day, *status),
            Event::Difference { class, status, in_suspense } => {
                self.difference(recorder, *class, *status, *in_suspense)
            }
            Event::DayClose { day, status, have_provinces_disagreed } => {
                self.day_close(recorder, *day, *status, *have_provinces_disagreed)
            }
            Event::Settlement { day, is_return, state } => self.settlement(*day, *is_return, *state),
            Event::NoAnswer { is_refusal } => {
                let (is_home, name) = (entry.is_from_home, template::platform(self.timeline.province_of(entry)));
                let missing = match is_home {
                    true => (
                        "密码和限额检查、扣款、退款及短信",
                        "the password and limit checks, the debit, returns and SMS",
                    ),
                    false => (
                        "下单、发货、冲正、退款申请及结算",
                        "the order, its delivery, reversal, refunds and settlement",
                    ),
                };
                let text =
                    self.values().with_text("province", Some(name)).with("missing", missing).render(match is_refusal {
                        true => (
                            "{province}不向您提供其记录，缺少：{missing}",
                            "{province} does not show you its records. Missing: {missing}",
                        ),
                        false => (
                            "{province}没有应答，缺少它的记录：{missing}",
                            "{province} did not answer. Missing: {missing}",
                        ),
                    });
                Line::new(TimelineStepKind::NoAnswer, (recorder, recorder), text).failed_if(true)
            }
        }
    }

    fn placed(&self, order: &OrderFacts) -> Line {
        let channel = match order.channel {
            Channel::Web => ("网页", "on the web"),
            Channel::Wap => ("手机网页", "on the mobile web"),
            Channel::Sms => ("短信", "by SMS"),
            Channel::Ivr => ("语音电话", "by phone call"),
            Channel::App => ("客户端", "in the app"),
            Channel::Pos => ("收款终端", "at a till"),
            Channel::Isag | Channel::Api => ("商户接口", "through the merchant's interface"),
        };
        let location = Some(order.location).filter(|place| self.audience != Audience::Merchant && !place.is_national());
        let values = self.values().with("channel", channel).with_text("location", location.map(template::place));
        let text = (
            "通过{channel}下单，金额 {amount} 元[，报称所在地：{location}]",
            "Order for {amount} yuan placed {channel}[; reported location: {location}]",
        );
        Line::new(TimelineStepKind::Order, (Subscriber, Serving), values.render(text))
    }

    fn visibility(&self) -> Line {
        let is_hidden = self.audience != Audience::Merchant
            && self
                .timeline
                .order_events()
                .any(|(_, event)| matches!(event, OrderEvent::Declined(Refusal::NotVisible(_))));
        let rule = match self.order.map(|order| order.scope) {
            Some(Scope::Local) => {
                ("本地商品，只售给{seller}的用户", "Local product, sold only to subscribers of {seller}")
            }
            Some(Scope::Roaming) => (
                "漫游地商品，只售给身在{seller}的外省用户",
                "Roaming product, sold only to visitors who are in {seller}",
            ),
            Some(Scope::National) | None => {
                ("全国商品，所有用户都可购买", "National product, sold to every subscriber")
            }
        };
        Line::new(TimelineStepKind::Visibility, (Serving, Serving), self.text(rule)).failed_if(is_hidden)
    }

    /// Returns the values with `reason`, the cause of a declined payment as far as the reader may know it.
    fn with_refusal(&self, refusal: Refusal, amount: Option<Money>) -> Values {
        let (cause, values) = match self.audience == Audience::Merchant && !causes::is_public(refusal) {
            true => (causes::PAYMENT_DECLINED, self.values()),
            false => refused(refusal, amount, self.values()),
        };
        let reason = values.fill_in(cause.clause);
        values.with_text("reason", Some(reason))
    }

    fn order_event(&self, event: OrderEvent) -> Line {
        let is_from_stock = self.order.is_some_and(|order| order.is_from_stock);
        let is_at_terminal = self.order.is_some_and(|order| order.is_at_terminal);
        let mut values = self.values();
        let (arrow, text) = match event {
            OrderEvent::Created => ((Subscriber, Serving), ("下单", "Order placed")),
            OrderEvent::ConfirmationRequested => {
                ((Serving, Home), ("请用户通过短信确认", "Confirmation by SMS requested"))
            }
            OrderEvent::PaymentRequested => ((Serving, Home), ("请求扣款", "Debit requested")),
            OrderEvent::Paid => ((Home, Serving), ("付款成功", "Paid")),
            OrderEvent::Reserved => ((Home, Serving), ("款项已预留", "Amount reserved")),
            OrderEvent::Declined(refusal) => {
                values = self.with_refusal(refusal, self.order.map(|order| order.amount));
                ((Home, Serving), ("付款未成功：{reason}", "Not paid: {reason}"))
            }
            OrderEvent::Charged(_) => {
                ((Merchant, Serving), ("商户从预留款项中扣款", "Reservation charged by the merchant"))
            }
            OrderEvent::DeliveryRequested if is_at_terminal => ((Serving, Merchant), ("收款成功", "Sale approved")),
            OrderEvent::Delivered if is_at_terminal => {
                ((Merchant, Subscriber), ("当面交付", "Handed over in the shop"))
            }
            OrderEvent::DeliveryRequested if is_from_stock => {
                ((Serving, Serving), ("从库存发卡", "Cards taken from stock"))
            }
            OrderEvent::DeliveryRequested => {
                values = values.with_text("until", self.order.map(|order| template::time(order.deliver_by)));
                (
                    (Serving, Merchant),
                    ("通知商户发货[，须在 {until} 前答复]", "Delivery requested[, to be answered by {until}]"),
                )
            }
            OrderEvent::Delivered if is_from_stock => ((Serving, Subscriber), ("卡已发放", "Cards delivered")),
            OrderEvent::Delivered => ((Merchant, Serving), ("订单已接受", "Order accepted")),
            OrderEvent::ReversalRequested(_, reason) => {
                values = values.with("reason", reversal_reason(reason));
                ((Serving, Home), ("发起冲正：{reason}", "Reversal begun: {reason}"))
            }
            OrderEvent::Reversed => ((Home, Serving), ("订单已冲正", "Order reversed")),
            OrderEvent::RefundRequested(_, amount) => {
                values = values.with_figure("returned", Some(amount));
                ((Serving, Home), ("发起退款 {returned} 元", "Refund of {returned} yuan requested"))
            }
            OrderEvent::RefundHeld(_) => (
                (Serving, Merchant),
                ("退款暂缓，待商户资金补足或财务复核", "Refund held for the merchant's funds or for approval"),
            ),
            OrderEvent::Refunded(_, amount) => {
                values = values.with_figure("returned", Some(amount));
                ((Home, Serving), ("退款 {returned} 元已受理", "Refund of {returned} yuan accepted"))
            }
            OrderEvent::RefundDeclined(_, refusal) => {
                values = values.with_text("reason", Some(message_of(refusal)));
                ((Home, Serving), ("退款被拒绝：{reason}", "Refund refused: {reason}"))
            }
            OrderEvent::LateAcceptance => (
                (Merchant, Serving),
                ("商户在冲正开始后才接受订单，不再生效", "Accepted after the reversal had begun; no effect"),
            ),
            OrderEvent::LatePayment => (
                (Home, Serving),
                (
                    "冲正开始后才收到扣款成功的结果，该扣款随冲正退回",
                    "Debit reported after the reversal had begun, which returns it",
                ),
            ),
            OrderEvent::CardsRevealed => ((Serving, Subscriber), ("用户查看了卡密", "PINs shown to the buyer")),
            OrderEvent::TicketChecked(_) => ((Merchant, Serving), ("一张票已检票", "A ticket was checked")),
            OrderEvent::Shipped => ((Merchant, Subscriber), ("商品已寄出", "Goods shipped")),
            OrderEvent::Received => ((Subscriber, Serving), ("已确认收货", "Receipt confirmed")),
        };
        let failed = matches!(
            event,
            OrderEvent::Declined(_) | OrderEvent::ReversalRequested(..) | OrderEvent::RefundDeclined(..)
        );
        Line::new(TimelineStepKind::Order, arrow, values.render(text)).failed_if(failed)
    }

    fn authorization(&self, is_accepted: bool) -> Line {
        let proof = match self.order {
            _ if self.timeline.has(OrderEvent::ConfirmationRequested) => ("短信确认", "confirmation by SMS"),
            Some(order) if order.channel == Channel::Pos => ("付款码", "payment code"),
            Some(order) if order.is_bill => ("支付密码或小额免密", "payment password, or exemption for a small bill"),
            Some(_) => ("支付密码", "payment password"),
            None => ("支付密码或验证码", "payment password or code"),
        };
        let text = if is_accepted {
            ("{proof}：验证通过", "{proof}: accepted")
        } else {
            ("{proof}：验证未通过", "{proof}: refused")
        };
        Line::new(TimelineStepKind::Password, (Home, Home), self.values().with("proof", proof).render(text))
            .failed_if(!is_accepted)
    }

    fn limits(&self, policy_version: u32, is_exceeded: bool, current: Option<(Money, Money)>) -> Line {
        // A bill has limits of its own, and only the order says that it is one.
        let current = current.filter(|_| self.order.is_some());
        let values = self
            .values()
            .with_figure("version", Some(policy_version))
            .with_figure("single", current.map(|limits| limits.0))
            .with_figure("daily", current.map(|limits| limits.1));
        let text = values.render(match (self.order.is_some_and(|order| order.is_bill), is_exceeded) {
            (true, true) => (
                "超过缴费限额[ {limit} 元][，当日已用 {used} 元]",
                "Above the limit for bills[ of {limit} yuan][, with {used} yuan used that day]",
            ),
            (true, false) => ("未超过缴费限额", "Within the limits for bills"),
            (false, true) => (
                "超过限额（策略第 {version} 版[，限额 {limit} 元][，当日已用 {used} 元]）",
                "Above the limit (policy version {version}[, limit {limit} yuan][, {used} yuan used that day])",
            ),
            (false, false) => (
                "未超过限额（策略第 {version} 版）[；现行限额为单笔 {single} 元、每日 {daily} 元，可能与当时不同]",
                "Within the limits (policy version {version})[; today's limits, which may have changed since, are {single} yuan per payment and {daily} yuan per day]",
            ),
        });
        Line::new(TimelineStepKind::Limit, (Home, Home), text).failed_if(is_exceeded)
    }

    fn payment(&self, payment: &PaymentFacts) -> Line {
        let mut values = self.values().with_text("until", payment.confirm_by.map(template::time));
        let text = match (payment.status, payment.refusal) {
            _ if self.timeline.calls().next().is_some() => {
                ("检查通过，转请{provider}扣款", "Checks passed; the debit goes to {provider}")
            }
            (_, Some(refusal)) => {
                values = self.with_refusal(refusal, Some(payment.amount));
                let text = values.render(("拒绝扣款：{reason}", "Debit refused: {reason}"));
                return Line::new(TimelineStepKind::Payment, (Home, Home), text).failed_if(true);
            }
            (None, _) => ("等待用户[在 {until} 前]确认", "Waiting for the subscriber's reply[ until {until}]"),
            _ if payment.msisdn.is_none() => {
                ("先收到了冲正，这笔支付不会再扣款", "The reversal arrived first, so this payment can never be debited")
            }
            _ if !payment.is_accepted => ("支付已撤销，没有扣款", "Payment cancelled without a debit"),
            (Some(PaymentStatus::Reserved | PaymentStatus::Released), _) => {
                ("在{account}上预留 {amount} 元", "{amount} yuan held on {account}")
            }
            _ => ("从{source}扣款 {amount} 元", "{amount} yuan debited from {source}"),
        };
        Line::new(TimelineStepKind::Payment, (Home, Home), values.render(text))
    }

    fn call(&self, call: &CallFacts) -> Line {
        let step = match call.step {
            CallStep::Hold => ("预留", "hold"),
            CallStep::Debit => ("扣款", "debit"),
            CallStep::Capture => ("确认扣款", "capture"),
            CallStep::Release => ("解除预留", "release"),
            CallStep::Undo => ("冲正", "reversal"),
            CallStep::Void => ("撤销扣款", "void"),
            CallStep::Refund => ("退款", "refund"),
            CallStep::Credit => ("入账", "credit"),
            CallStep::Mandate => ("建立托收协议", "mandate"),
            CallStep::EndMandate => ("解除托收协议", "end of the mandate"),
        };
        let result = match call.phase {
            Phase::Queued | Phase::Ready => ("等待发送", "not sent yet"),
            Phase::Sent => ("等待答复", "awaiting the answer"),
            Phase::Unknown | Phase::Querying => ("没有答复，正在查询或重发", "no answer; being queried or sent again"),
            Phase::Approved => ("成功", "approved"),
            Phase::Declined(Refusal::ChargedBack) => {
                ("未发送，款项已由退单退回", "not sent, because a chargeback has returned the money")
            }
            Phase::Declined(_) => ("被拒绝", "declined"),
            Phase::NotDone => ("没有送达", "not delivered"),
            Phase::Superseded if call.is_approved_late => {
                ("发起冲正后才答复成功", "approved only after its reversal had begun")
            }
            Phase::Superseded => ("没有答复，改为冲正", "no answer, so it is reversed"),
            Phase::Abandoned => ("始终没有答复，转入对账", "never answered; left to reconciliation"),
        };
        let reason = match call.phase {
            Phase::Declined(refusal) if refusal != Refusal::ChargedBack => Some(message_of(refusal)),
            _ => None,
        };
        let is_staff = self.audience == Audience::Staff;
        let values = self
            .values()
            .with("provider", template::provider(call.rail))
            .with("step", step)
            .with("result", result)
            .with_text("reason", reason)
            .with_figure("sum", Some(call.amount))
            .with_figure("sent", Some(call.sent).filter(|sent| is_staff && *sent > 1))
            .with_figure("queries", Some(call.queries).filter(|queries| is_staff && *queries > 0));
        let text = values.render((
            "请{provider}{step} {sum} 元：{result}[（{reason}）][，发送 {sent} 次][，查询 {queries} 次]",
            "{step} of {sum} yuan at {provider}: {result}[ ({reason})][; sent {sent} times][; status queries: {queries}]",
        ));
        let is_fine = matches!(call.phase, Phase::Queued | Phase::Ready | Phase::Sent | Phase::Approved);
        Line::new(TimelineStepKind::RailCall, (Home, Provider), text).failed_if(!is_fine)
    }

    fn sms(&self, name: Template, state: SmsState) -> Line {
        let result = match state {
            SmsState::Queued => ("等待发送", "waiting to be sent"),
            SmsState::Unrecorded => ("没有记录，不代表未送达", "no record, which does not mean that it failed"),
            SmsState::Recorded(SmsStatus::Sending) => ("正在发送", "being sent"),
            SmsState::Recorded(SmsStatus::Sent) => ("已发送，尚无回执", "sent; no receipt yet"),
            SmsState::Recorded(SmsStatus::Delivered) => ("已送达", "delivered"),
            SmsState::Recorded(SmsStatus::Failed) => ("未能送达", "not delivered"),
            SmsState::Recorded(SmsStatus::Superseded) => ("过期未发送", "expired before it was sent"),
            SmsState::Recorded(SmsStatus::Unknown) => ("是否送达不明", "delivery unknown"),
        };
        let text =
            self.values().with("name", name).with("result", result).render(("{name}：{result}", "{name}: {result}"));
        let failed = matches!(state, SmsState::Recorded(SmsStatus::Failed | SmsStatus::Superseded));
        Line::new(TimelineStepKind::Sms, (Home, Subscriber), text).failed_if(failed)
    }

    fn webhook(
        &self,
        is_cancellation: bool,
        attempt: u32,
        result: WebhookAttemptResult,
        http_status: Option<u16>,
    ) -> Line {
        let words = match result {
            WebhookAttemptResult::Accepted if is_cancellation => ("商户已确认", "acknowledged"),
            WebhookAttemptResult::Accepted => ("商户接受", "accepted"),
            WebhookAttemptResult::Refused => ("商户拒绝", "refused"),
            WebhookAttemptResult::NoResult => ("答复中没有本单的结果", "the response omitted this order"),
            WebhookAttemptResult::HttpError => ("商户的服务器报错", "the server reported an error"),
            WebhookAttemptResult::InvalidResponse => ("答复的格式有误", "the response was malformed"),
            WebhookAttemptResult::TimedOut => ("等待答复超时", "timed out"),
            _ => ("无法连接", "the connection failed"),
        };
        let name = if is_cancellation {
            ("撤销通知", "cancellation webhook")
        } else {
            ("发货通知", "delivery webhook")
        };
        let values = self.values().with("name", name).with("result", words).with_figure("attempt", Some(attempt));
        let text = values.with_figure("status", http_status).render((
            "第 {attempt} 次发送{name}：{result}[（HTTP {status}）]",
            "{name}, attempt {attempt}: {result}[ (HTTP {status})]",
        ));
        Line::new(TimelineStepKind::Webhook, (Serving, Merchant), text)
            .failed_if(result != WebhookAttemptResult::Accepted)
    }

    fn staff_request(&self, permission: &str, maker: &str, reason: &str, decision: &Decision) -> Line {
        let action = Permission::from_name(permission).map(Permission::rule);
        let mut values = self
            .values()
            .with("action", action.map_or(("操作", "Change the order"), |rule| (rule.zh, rule.en)))
            .with_figure("maker", Some(maker))
            .with_figure("note", Some(reason).filter(|reason| !reason.is_empty()));
        let result = match decision {
            Decision::Pending => ("等待复核", "awaiting a checker"),
            Decision::Approved => ("已通过复核", "approved"),
            Decision::Rejected(checker) => {
                values = values.with_figure("checker", Some(checker));
                ("已由 {checker} 驳回或撤回", "rejected or withdrawn by {checker}")
            }
            Decision::Expired => ("未经复核已过期", "expired without a decision"),
            Decision::Failed(refusal) => {
                values = values.with_text("reason", Some(message_of(*refusal)));
                ("已通过复核，但未能执行（{reason}）", "approved, but not carried out ({reason})")
            }
        };
        let result = values.fill_in(result);
        let text = values.with_text("result", Some(result)).render((
            "{maker} 申请{action}[（理由：{note}）]：{result}",
            "Request \"{action}\" by {maker}[ (reason: {note})]: {result}",
        ));
        Line::new(TimelineStepKind::Staff, (Staff, Serving), text)
            .failed_if(!matches!(decision, Decision::Pending | Decision::Approved))
    }

    fn staff_change(&self, exchange: Exchange, names: Option<&(String, String)>) -> Line {
        let change = match exchange {
            Exchange::Reversal => ("撤销订单", "cancelled the order"),
            Exchange::Refund(_) => ("办理退款", "granted a refund"),
            _ => ("登记发货结果", "recorded the delivery"),
        };
        let values = self.values().with("change", change).with_figure("maker", names.map(|names| &names.0));
        let text = values.with_figure("checker", names.map(|names| &names.1)).render((
            "客服{change}[（经办 {maker}，复核 {checker}）]",
            "Customer service {change}[ (maker {maker}, checker {checker})]",
        ));
        Line::new(TimelineStepKind::Staff, (Staff, Serving), text)
    }

    fn dispute(&self, dispute: &DisputeFacts) -> Line {
        let party = if dispute.party == Some(DisputeParty::Merchant) { Merchant } else { Subscriber };
        let (from, text) = match (dispute.event, dispute.outcome) {
            (DisputeEvent::Opened, _) if dispute.reason == DisputeReason::Chargeback => (
                Home,
                (
                    "银行退单 {claimed} 元，转入争议处理",
                    "Chargeback of {claimed} yuan by the bank; a dispute was opened",
                ),
            ),
            (DisputeEvent::Opened, _) => {
                (Subscriber, ("发起争议，请求退还 {claimed} 元", "Dispute opened, claiming {claimed} yuan"))
            }
            (DisputeEvent::Answered, _) => (Merchant, ("商户对争议提出异议", "The merchant contested the claim")),
            (DisputeEvent::Commented, _) => (party, ("补充了争议材料", "Statement added to the dispute")),
            (DisputeEvent::Unanswered, _) => {
                (Serving, ("商户逾期未答复争议", "The merchant missed the dispute's deadline"))
            }
            (DisputeEvent::Decided, _) if dispute.awarded.is_positive() => {
                (Staff, ("裁定商户承担 {awarded} 元", "Decision: the merchant bears {awarded} yuan"))
            }
            (DisputeEvent::Decided, _) => (Staff, ("裁定不支持争议请求", "Decision: the claim is rejected")),
            (DisputeEvent::Appealed, _) => (party, ("对裁定提出申诉", "Decision appealed")),
            (DisputeEvent::RefundFailed, _) => {
                (Serving, ("争议退款未成功，须重新裁定", "The dispute's refund failed; a new decision is needed"))
            }
            (DisputeEvent::Closed, Some(DisputeOutcome::Accepted)) => {
                (Merchant, ("商户接受请求，争议结束", "The merchant accepted the claim; dispute closed"))
            }
            (DisputeEvent::Closed, Some(DisputeOutcome::Withdrawn)) => {
                (Subscriber, ("争议已撤回", "Dispute withdrawn"))
            }
            (DisputeEvent::Closed, _) => (Serving, ("争议结束", "Dispute closed")),
        };
        let values =
            self.values().with_figure("claimed", Some(dispute.claimed)).with_figure("awarded", Some(dispute.awarded));
        let failed = matches!(dispute.event, DisputeEvent::Unanswered | DisputeEvent::RefundFailed);
        Line::new(TimelineStepKind::Dispute, (from, Serving), values.render(text)).failed_if(failed)
    }
}

const fn reversal_reason(reason: ReversalReason) -> Template {
    match reason {
        ReversalReason::SpRefused => ("商户不发货", "the merchant does not deliver"),
        ReversalReason::DeliveryTimedOut => ("商户逾期未答复", "the merchant missed the deadline"),
        ReversalReason::PaymentUnknown => ("扣款结果不明", "the result of the debit is unknown"),
        ReversalReason::SpRequested => ("商户要求", "requested by the merchant"),
        ReversalReason::Requested => ("客服要求", "requested by customer service"),
        ReversalReason::ReservationExpired => ("预留已到期", "the reservation expired"),
        ReversalReason::DrawCancelled => ("本期已取消", "the draw was cancelled"),
    }
}
