//! Every order cell of [`mpss_tests::rail_table`] on virtual time.
//!
//! The state machines, gateways and simulated external systems are the real ones. This file stands in for the effect
//! worker, the SP and the network between provinces; `system::rails` runs the same cells on real processes.
//! Top-ups by recharge card are covered by `domain/tests/properties/recharge.rs`.

use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::products::{Application, Terms};
use mpss_domain::rails::upp::{PayUpp, UppResult};
use mpss_domain::{
    AccountSelector, Batch, Channel, Command, CommandEnvelope, Effect, EffectId, Money, OrderId, OrderStatus,
    Outcome as Reply, PaymentStatus, ProductId, ProvinceId, Refusal, Scope, State, UppNumber, command,
};
use mpss_tests::rail_table::{Account, Case, CellKey, Flow, Operation, Outcome, PRICE, REFUND, Sp, cells_of, cost};

use crate::broken::GatewayBug;
use crate::fixture::{Check, Fixture, MONEY, Rail, VERIFIED, ensure, msisdn};

const STEP_MS: u64 = 1_000;
/// Maximum number of steps to wait; more than any cell of the table needs.
const STEPS_MAX: usize = 600;
/// Time after the final status in which a late response or a timer must change nothing, in ms.
const AFTERWARDS_MS: u64 = 30 * 60_000;

/// One subscriber who buys once.
struct Cell {
    flow: Flow,
    outcome: Outcome,
    /// The home province and the external system.
    home: Fixture,
    /// The serving province of a roaming or national purchase.
    away: Option<State>,
    /// `None` for an order of the UPP.
    order: Option<OrderId>,
    /// Number of times that the SP has delivered.
    deliveries: u32,
    upp_webhooks: Vec<UppResult>,
}

impl Cell {
    fn new((flow, account, outcome): CellKey, broken: Option<GatewayBug>) -> Self {
        let rail = match account {
            Account::Virtual => Rail::StoredValue,
            Account::Communication => Rail::Communication,
            Account::RealTime => Rail::BankRealTime,
            Account::PreFreeze => Rail::BankPreFreeze,
            Account::AtUpp => Rail::Upp,
        };
        let mut home = Fixture::new(rail, broken);
        home.leader_dies_while_waiting = outcome.kills();
        let away = match flow {
            Flow::Roaming => Some(51),
            Flow::National => Some(0),
            _ => None,
        };
        let away = away.map(|code| State::new(ProvinceId::new(code).expect("a province")));
        Self { flow, outcome, home, away, order: None, deliveries: 0, upp_webhooks: Vec::new() }
    }

    fn serving(&self) -> &State {
        self.away.as_ref().unwrap_or(&self.home.state)
    }

    /// Applies a command in the serving province.
    fn apply(&mut self, command: Command) -> Reply {
        let Some(away) = &mut self.away else { return self.home.apply(command) };
        let batch = Batch { at: self.home.state.now(), commands: vec![CommandEnvelope::internal(command)] };
        let reply = away.apply(away.index() + 1, &batch).replies.remove(0).outcome;
        away.check_all().unwrap_or_else(|broken| panic!("{broken}"));
        reply
    }

    fn publish(&mut self) -> ProductId {
        let admit = command::AdmitSp { name: "SP".into(), webhook_url: "https://sp.example".into() };
        let Reply::Sp(sp) = self.apply(Command::AdmitSp(admit)) else { panic!("the SP is not admitted") };
        let scope = match self.flow {
            Flow::Roaming => Scope::Roaming,
            Flow::National => Scope::National,
            _ => Scope::Local,
        };
        let terms = Terms {
            sp,
            title: "a film".into(),
            application: Application::PayPerUse,
            scope,
            price: Money::fen(PRICE),
            has_open_amount: false,
            delivery_deadline_ms: self.outcome.sp().delivery_deadline_ms(),
        };
        let upload = command::UploadProduct { target: command::UploadTarget::New, terms };
        let Reply::Product(product) = self.apply(Command::UploadProduct(upload)) else { panic!("not uploaded") };
        self.apply(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None }));
        assert_eq!(self.apply(Command::PublishProduct(command::PublishProduct { product })), Reply::Product(product));
        product
    }

    /// Places the order. Returns the refusal if no order is created.
    fn buy(&mut self) -> Result<(), Refusal> {
        let exceeds_balance = self.outcome == Outcome::Declined && !self.home.is_external();
        let quantity = if exceeds_balance { u32::try_from(MONEY.as_fen() / PRICE + 1).expect("small") } else { 1 };
        let reply = if self.flow == Flow::Upp {
            let pay = Command::PayUpp(Box::new(PayUpp {
                number: upp_number("order"),
                msisdn: msisdn(),
                kind: Some(self.home.account().kind),
                amount: Money::fen(PRICE * i64::from(quantity)),
                title: "a flight".into(),
                password_check: VERIFIED,
            }));
            if self.outcome == Outcome::SentTwice {
                self.apply(pay.clone());
            }
            self.apply(pay)
        } else {
            let product = self.publish();
            let home = self.home.state.province();
            self.apply(Command::PlaceOrder(command::Purchase {
                msisdn: msisdn(),
                home,
                epoch: 0,
                location: if self.flow == Flow::Roaming { self.serving().province() } else { home },
                product,
                quantity,
                amount: None,
                reference: None,
                account: AccountSelector::Kind(self.home.account().kind),
                channel: Channel::App,
                password_check: Some(VERIFIED),
                kind: command::PurchaseKind::Plain,
            }))
        };
        match reply {
            Reply::Refused(refusal) => return Err(refusal),
            Reply::Order(order) => self.order = Some(order),
            _ => {}
        }
        if self.outcome == Outcome::KilledAtOnce {
            // The leader dies before it sends anything to the home province or the external system.
            self.home.begin();
        } else if self.away.is_some() {
            self.request_payment();
        }
        self.home.drive();
        Ok(())
    }

    fn order(&self) -> &mpss_domain::Order {
        self.order.and_then(|id| self.serving().order(id)).expect("the order exists")
    }

    fn request_payment(&mut self) {
        let order = self.order();
        let request = PayRequest {
            payment: order.payment,
            order: order.id,
            serving: self.serving().province(),
            msisdn: order.msisdn,
            epoch: 0,
            scope: order.scope,
            location: order.location,
            account: order.account,
            amount: order.amount,
            title: "a film".into(),
            password_check: VERIFIED,
            kind: command::PaymentKind::Plain,
        };
        self.home.apply(Command::Pay(Box::new(request)));
    }

    fn reverse(&mut self) {
        let note = String::new();
        self.apply(match self.order {
            Some(order) => {
                Command::ReverseOrder(command::ReverseOrder { order, reason: ReversalReason::Requested, note })
            }
            None => {
                let (number, reversal) = (upp_number("order"), upp_number("reversal"));
                Command::ReverseUpp(command::ReverseUpp { number, msisdn: msisdn(), reversal, note })
            }
        });
    }

    fn refund(&mut self) {
        let amount = Money::fen(REFUND);
        self.apply(match self.order {
            Some(order) => Command::RefundOrder(command::RefundOrder { order, amount, note: String::new() }),
            None => {
                let (number, refund) = (upp_number("order"), upp_number("refund"));
                Command::RefundUpp(command::RefundUpp { number, msisdn: msisdn(), refund, amount })
            }
        });
    }

    /// Carries out one effect of the serving province, as the effect worker and the SP would.
    fn execute_effect(&mut self, id: EffectId, effect: &Effect) {
        let record = match *effect {
            Effect::ResolvePayment { order, .. } => {
                let result = match self.home.state.payment(self.order().payment).map(|payment| payment.status) {
                    None | Some(PaymentStatus::Pending) => return,
                    Some(PaymentStatus::Reserved) => {
                        self.apply(Command::RecordHold(command::RecordHold { order }));
                        return;
                    }
                    Some(PaymentStatus::Declined(refusal)) => Err(refusal),
                    Some(PaymentStatus::Released | PaymentStatus::Reversing | PaymentStatus::Reversed) => {
                        Err(Refusal::AlreadyReversed)
                    }
                    Some(PaymentStatus::Captured | PaymentStatus::PartlyRefunded | PaymentStatus::Refunded) => Ok(()),
                };
                Command::RecordPayment(command::RecordPayment { order, result })
            }
            Effect::CapturePayment { order, .. } => {
                let payment = self.order().payment;
                self.home.apply(Command::CapturePayment(command::CapturePayment { payment, amount: None }));
                Command::RecordCapture(command::RecordCapture { order })
            }
            Effect::ReversePayment { order, .. } => {
                let (payment, reversal) = (self.order().payment, self.order().reversal().expect("requested").0);
                self.home.apply(Command::ReversePayment(command::ReversePayment { payment, reversal, order }));
                Command::RecordReversal(command::RecordReversal { order })
            }
            Effect::RefundPayment { order, refund, amount, .. } => {
                let payment = self.order().payment;
                let result =
                    match self.home.apply(Command::RefundPayment(command::RefundPayment { payment, refund, amount })) {
                        Reply::Refused(refusal) => Err(refusal),
                        _ => Ok(()),
                    };
                Command::RecordRefund(command::RecordRefund { order, refund, result })
            }
            Effect::DeliveryWebhook { .. } if self.outcome.sp() == Sp::Silent => return,
            Effect::DeliveryWebhook { order, .. } => {
                let accepted = self.outcome.sp() != Sp::Refuses;
                self.deliveries += u32::from(accepted);
                Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order, accepted)] })
            }
            Effect::NotifyUpp { result: end, .. } => {
                self.upp_webhooks.push(end);
                let is_lost = matches!(self.outcome, Outcome::WebhookLost | Outcome::WebhookResponseLost);
                if is_lost && self.upp_webhooks.len() == 1 {
                    return;
                }
                Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![id] })
            }
            Effect::Call { .. } => return,
            _ => Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![id] }),
        };
        self.apply(record);
    }

    /// The UPP confirms or reverses a paid order, depending on its SP.
    fn upp_delivers(&mut self) {
        if self.outcome.sp() == Sp::Refuses || self.outcome.sp() == Sp::Silent {
            self.reverse();
        } else {
            self.deliveries += 1;
            self.apply(Command::ConfirmUpp(command::ConfirmUpp { number: upp_number("order"), msisdn: msisdn() }));
        }
    }

    /// Advances time until neither province has work left.
    fn run(&mut self) -> Check {
        for _ in 0..STEPS_MAX {
            let now = self.serving().now();
            let due = self.serving().effects_from(EffectId(0)).filter(|row| row.not_before <= now);
            for row in due.cloned().collect::<Vec<_>>() {
                self.execute_effect(row.id, &row.effect);
            }
            if self.flow == Flow::Upp && self.status() == "paid" {
                self.upp_delivers();
            }
            if self.is_idle() {
                return Ok(());
            }
            self.advance(STEP_MS);
        }
        Err(format!("it is still {}", self.status()))
    }

    fn advance(&mut self, ms: u64) {
        self.home.advance(ms);
        if self.away.is_some() {
            self.apply(Command::Tick);
        }
    }

    fn is_idle(&self) -> bool {
        let mut effects =
            [&self.home.state, self.serving()].into_iter().flat_map(|state| state.effects_from(EffectId(0)));
        effects.all(|row| matches!(row.effect, Effect::Sms { .. } | Effect::NotifyBank { .. }))
    }

    /// Returns the status in the table's terms.
    fn status(&self) -> String {
        if self.flow == Flow::Upp {
            let view = self.home.state.upp_view(upp_number("order")).expect("the order exists");
            return match view.status {
                PaymentStatus::Captured if view.confirmed_at.is_some() => "delivered".into(),
                PaymentStatus::Captured | PaymentStatus::Reserved if view.confirmed_at.is_none() => "paid".into(),
                PaymentStatus::Released => "reversed".into(),
                PaymentStatus::Declined(refusal) => format!("declined: {}", refusal.code()),
                status => status.name().into(),
            };
        }
        let order = self.order();
        match order.timeline.last().map(|entry| &entry.event) {
            Some(OrderEvent::Declined(refusal)) if order.status == OrderStatus::Declined => {
                format!("declined: {}", refusal.code())
            }
            _ => order.status.name().into(),
        }
    }

    /// Runs the cell to its end, and returns the final status.
    fn run_to_end(&mut self, case: &Case) -> Result<String, String> {
        let behave = |home: &Fixture, faults: &serde_json::Value| {
            home.behave(serde_json::from_value(faults.clone()).expect("a fault profile"));
        };
        behave(&self.home, &case.faults);
        let operation = self.outcome.operation();
        if operation == Operation::CancelFirst {
            self.reverse();
            let late = self.buy();
            ensure(late == Err(Refusal::AlreadyReversed), || format!("the late payment gets {late:?}"))?;
        } else if let Err(refusal) = self.buy() {
            return Ok(format!("refused: {}", refusal.code()));
        }
        if matches!(operation, Operation::Reversal | Operation::Refund) {
            self.run()?;
            ensure(self.status() == "delivered", || format!("{} instead of delivered", self.status()))?;
            behave(&self.home, &case.faults_after);
        }
        match operation {
            Operation::Cancel | Operation::Reversal => self.reverse(),
            Operation::Refund => self.refund(),
            Operation::Purchase | Operation::CancelFirst => {}
        }
        self.run()?;
        let status = self.status();
        self.advance(AFTERWARDS_MS);
        ensure(self.is_idle() && self.status() == status, || format!("{status} has become {}", self.status()))?;
        Ok(status)
    }

    /// Compares the external system, the SP and the ledgers with the final status.
    fn check(&self, case: &Case, status: &str) -> Check {
        let equal = |what: &str, is: i128, expected: i64| {
            ensure(is == i128::from(expected), || format!("{status}: {what} is {is} instead of {expected}"))
        };
        ensure(case.ends.contains(&status), || format!("{status} instead of {}", case.ends.join(" or ")))?;
        let (home, cost) = (&self.home, cost(status));
        let held = (-case.suspense).max(0);
        equal("the amount on hold", home.set_aside().as_fen().into(), held)?;
        equal("the amount debited", (MONEY - home.spendable()).as_fen().into(), cost + case.suspense + held)?;
        equal("the number of open orders", home.account().open_orders.into(), 0)?;
        let was_delivered = cost > 0 || self.outcome.operation() == Operation::Reversal;
        equal("the number of deliveries", self.deliveries.into(), was_delivered.into())?;
        equal("suspense", home.books("suspense"), case.suspense)?;
        if home.is_external() {
            equal("the claim on the external system", -home.books("rail_"), cost + case.suspense)?;
        }
        if self.flow != Flow::Local {
            equal("the home province's debt", home.books("due_to"), cost)?;
        }
        if self.flow != Flow::Upp {
            let lines = self.serving().trial_balance().lines;
            let credit = |name: &str| {
                lines
                    .iter()
                    .filter(|line| line.name.starts_with(name))
                    .map(|line| line.credit - line.debit)
                    .sum::<i128>()
            };
            equal("the SP's claim", credit("sp_payable"), cost)?;
            equal("the serving province's claim", -credit("due_from"), if self.away.is_some() { cost } else { 0 })?;
        }
        let webhooks = &self.upp_webhooks;
        if matches!(self.outcome, Outcome::WebhookLost | Outcome::WebhookResponseLost) {
            ensure(*webhooks == [UppResult::Paid; 2], || {
                format!("the UPP was sent {webhooks:?} instead of two of Paid")
            })?;
        }
        ensure(webhooks.windows(2).all(|pair| pair[0] == pair[1]), || format!("the UPP was sent {webhooks:?}"))?;
        ensure(home.max_queries() <= 3, || format!("{} queries about one call", home.max_queries()))
    }
}

fn upp_number(text: &str) -> UppNumber {
    text.parse().expect("a valid number")
}

/// Returns a line for each cell of the flow that does not end as the table says.
fn failures(flow: Flow, broken: Option<GatewayBug>) -> Vec<String> {
    let failure = |key @ (_, account, outcome): CellKey| {
        let case = outcome.case(flow, account).expect("the cell is in the table");
        let mut cell = Cell::new(key, broken);
        let reason = cell.run_to_end(&case).and_then(|status| cell.check(&case, &status)).err()?;
        Some(format!("{} | {} | {}: {reason}", flow.name(), account.name(), outcome.name()))
    };
    cells_of(flow).into_iter().filter_map(failure).collect()
}

#[test]
fn all_order_cells_end_as_specified() {
    let flows = [Flow::Local, Flow::Roaming, Flow::National, Flow::Upp];
    assert_eq!(flows.map(|flow| cells_of(flow).len()).iter().sum::<usize>(), 458);
    let failed: Vec<_> = flows.into_iter().flat_map(|flow| failures(flow, None)).collect();
    assert!(failed.is_empty(), "{} cells failed:\n{}", failed.len(), failed.join("\n"));
}

#[test]
fn broken_gateway_fails_some_cells() {
    for broken in GatewayBug::ALL {
        assert!(!failures(Flow::Local, Some(broken)).is_empty(), "{broken:?} was not detected");
    }
}
