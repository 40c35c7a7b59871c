//! Messages between provinces: a network that loses, duplicates and reorders them, and invalid messages.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::lottery::awards::Award;
use mpss_domain::orders::confirmation::ConfirmationRequest;
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{
    AccountSelector, Command, Effect, EffectId, Money, OrderId, OrderStatus, Outcome, PaymentId, ProvinceId, RefundId,
    Refusal, ReversalId, Scope, TransferId, command,
};

use super::draw::Draw;
use super::payments::{amount, any_subscriber, province_of};
use super::products::customer;
use super::walk::{CODES, Walk};

/// A message between provinces.
#[derive(Debug, Clone)]
pub(crate) enum Message {
    /// A request to a home province, and the index of the sender.
    Request(Command, usize),
    /// A response.
    Response(Command),
}

fn index_of(province: ProvinceId) -> usize {
    CODES.iter().position(|code| *code == province.code()).expect("one of three")
}

fn respond(outcome: &Outcome) -> Result<(), Refusal> {
    match outcome {
        Outcome::Refused(refusal) => Err(*refusal),
        _ => Ok(()),
    }
}

impl Walk {
    /// Requests the payment of a local order from its home province.
    pub(crate) fn send_to_home(&mut self, at: usize, order: OrderId, draw: &mut Draw) {
        let Some(row) = self.provinces[at].state.order(order) else { return };
        if row.home == self.provinces[at].id {
            return;
        }
        let home = index_of(row.home);
        let mut request = PayRequest {
            payment: row.payment,
            order,
            serving: self.provinces[at].id,
            msisdn: row.msisdn,
            epoch: row.epoch,
            scope: row.scope,
            location: row.location,
            account: row.account,
            amount: row.amount,
            title: "goods".into(),
            password_check: self.provinces[home].password_check_of(draw, Some(row.msisdn)),
            kind: command::PaymentKind::Plain,
        };
        // The request may be wrong or malicious.
        match draw.below(40) {
            0 => request.amount = amount(draw),
            1 => request.msisdn = any_subscriber(draw, CODES[home]),
            2 => request.location = province_of(draw.of(&CODES)),
            3 => request.scope = draw.of(&[Scope::Local, Scope::Roaming, Scope::National]),
            4 => request.serving = province_of(draw.of(&CODES)),
            5 => request.account = AccountSelector::Id(self.provinces[home].some_account(draw)),
            6 => request.epoch += 1,
            _ => {}
        }
        // Occasionally for an order without a bill, because the home province trusts the sender.
        let bill = self.provinces[at].state.bill_of(order);
        let is_bill = if bill.is_some() { !draw.one_in(10) } else { draw.one_in(20) };
        let is_confirmed = row.status == OrderStatus::AwaitingConfirmation;
        let command = if is_confirmed {
            let confirmation = ConfirmationRequest { code: 7, reserve: self.provinces[at].state.is_reservation(order) };
            let kind = command::PaymentKind::Confirmed { merchant: "SP".into(), confirmation };
            Command::Pay(Box::new(PayRequest { kind, ..request }))
        } else if is_bill {
            let customer = bill.map_or_else(|| customer(draw), |bill| bill.customer);
            let without_password = draw.one_in(3);
            Command::Pay(Box::new(PayRequest {
                kind: command::PaymentKind::Bill { customer, without_password },
                ..request
            }))
        } else {
            Command::Pay(Box::new(request))
        };
        self.forward(home, Message::Request(command, at));
    }

    fn forward(&mut self, to: usize, message: Message) {
        self.requests.push((to, message.clone()));
        self.net.push((to, message));
    }

    /// Redelivers a very old message.
    pub(crate) fn long_ago(&mut self, draw: &mut Draw) {
        if let Some(position) = (self.requests.len() as u64).checked_sub(1) {
            let position = usize::try_from(draw.below(position + 1)).expect("small");
            self.net.push(self.requests[position].clone());
        }
    }

    /// Sends the requests in a province's outbox, possibly again.
    pub(crate) fn send(&mut self, at: usize, draw: &mut Draw) {
        let rows: Vec<_> = self.provinces[at].state.effects_from(EffectId(0)).map(|row| row.effect.clone()).collect();
        for effect in rows {
            if draw.one_in(3) {
                continue;
            }
            let state = &self.provinces[at].state;
            let (home, command) = match effect {
                Effect::ResolvePayment { order, .. } | Effect::RequestConfirmation { order, .. } => {
                    self.send_to_home(at, order, draw);
                    continue;
                }
                Effect::ReversePayment { order, home } => {
                    let row = state.order(order).expect("an order that waits is kept");
                    let (reversal, _) = row.reversal().expect("it was asked for");
                    (home, Command::ReversePayment(command::ReversePayment { payment: row.payment, reversal, order }))
                }
                Effect::RefundPayment { order, refund, amount, home } => {
                    let payment = state.order(order).expect("an order that waits is kept").payment;
                    (home, Command::RefundPayment(command::RefundPayment { payment, refund, amount }))
                }
                Effect::CapturePayment { order, home, .. } => {
                    let row = state.order(order).expect("an order that waits is kept");
                    let capture = command::CapturePayment { payment: row.payment, amount: Some(row.amount) };
                    (home, Command::CapturePayment(capture))
                }
                Effect::CreditAward { award, home } => {
                    let row = state.award(award).expect("an award that waits is kept");
                    let &Award { order, msisdn, requested_kind, epoch, .. } = row;
                    let credit =
                        command::CreditAward { award, order, msisdn, amount: row.net(), requested_kind, epoch };
                    (home, Command::CreditAward(credit))
                }
                Effect::CreditTransfer { transfer, payee_home } => {
                    let row = state.transfer(transfer).expect("a transfer that waits is kept");
                    let payer = row.payer;
                    let payee = row.payee;
                    let amount = row.amount;
                    let epoch = state.plan().epoch;
                    (
                        payee_home,
                        Command::CreditTransfer(command::CreditTransfer { transfer, payer, payee, amount, epoch }),
                    )
                }
                _ => continue,
            };
            self.forward(index_of(home), Message::Request(command, at));
        }
    }

    /// Delivers, duplicates or drops a message in flight.
    pub(crate) fn deliver(&mut self, draw: &mut Draw) {
        for _ in 0..=draw.below(3) {
            if self.net.is_empty() {
                return;
            }
            let position = usize::try_from(draw.below(self.net.len() as u64)).expect("small");
            let (to, message) =
                if draw.one_in(5) { self.net[position].clone() } else { self.net.swap_remove(position) };
            if draw.one_in(6) {
                continue;
            }
            match message {
                Message::Response(command) => drop(self.provinces[to].propose_internal(command)),
                Message::Request(command, from) => {
                    let outcome = self.provinces[to].propose_internal(command.clone());
                    self.response_to(from, &command, &outcome);
                }
            }
        }
    }

    fn response_to(&mut self, from: usize, requested: &Command, outcome: &Outcome) {
        let result = respond(outcome);
        let command = match *requested {
            Command::Pay(ref request) => match outcome {
                Outcome::PaymentPending(_) | Outcome::ConfirmationRequested(_) => return,
                Outcome::Held(_) => Command::RecordHold(command::RecordHold { order: request.order }),
                _ => Command::RecordPayment(command::RecordPayment { order: request.order, result }),
            },
            Command::CapturePayment(command::CapturePayment { payment, .. }) => {
                let known = self.provinces[from].state.orders().find(|order| order.payment == payment);
                let Some(order) = known.map(|order| order.id) else { return };
                Command::RecordCapture(command::RecordCapture { order })
            }
            Command::CreditAward(command::CreditAward { award, .. }) => {
                Command::RecordAward(command::RecordAward { award, result })
            }
            Command::ReversePayment(command::ReversePayment { order, .. }) if *outcome == Outcome::Reversed => {
                Command::RecordReversal(command::RecordReversal { order })
            }
            Command::RefundPayment(command::RefundPayment { refund, .. }) => {
                let known = self.provinces[from].refunds.iter().find(|(_, known)| *known == refund);
                let Some(&(order, _)) = known else { return };
                Command::RecordRefund(command::RecordRefund { order, refund, result })
            }
            Command::CreditTransfer(command::CreditTransfer { transfer, .. }) => {
                Command::RecordTransferCredit(command::RecordTransferCredit { transfer, result })
            }
            _ => return,
        };
        self.net.push((from, Message::Response(command)));
    }

    /// Applies an arbitrary command about an arbitrary row.
    pub(crate) fn inject_fault(&mut self, at: usize, draw: &mut Draw) {
        let other = draw.of(&[0, 1, 2]);
        let order = self.provinces[if draw.one_in(2) { at } else { other }].some_order(draw);
        let payment = self.some_payment(at, other, draw);
        let refusal = draw.of(&[Refusal::InsufficientFunds, Refusal::NotHome, Refusal::PasswordChanged]);
        let result = if draw.one_in(2) { Ok(()) } else { Err(refusal) };
        let transfer = self.some_transfer(other, draw);
        let province = &self.provinces[at];
        let refunds = &self.provinces[other].refunds;
        let unknown = (order, RefundId::issue(province.at, province.id, 9_999));
        let (refunded, refund) = draw.recent(refunds).unwrap_or(unknown);
        let payee = any_subscriber(draw, CODES[at]);
        let command = match draw.below(10) {
            0 => Command::RecordPayment(command::RecordPayment { order, result }),
            1 => Command::AbandonPayment(command::AbandonPayment { order }),
            2 => Command::RecordReversal(command::RecordReversal { order }),
            3 => Command::RecordRefund(command::RecordRefund {
                order: if draw.one_in(2) { order } else { refunded },
                refund,
                result,
            }),
            4 => {
                let reversal = ReversalId::issue(province.at, province.id, 7);
                Command::ReversePayment(command::ReversePayment { payment, reversal, order })
            }
            5..=6 => {
                let part = Money::fen(i64::try_from(draw.below(3_000)).expect("small"));
                let refund = if draw.one_in(2) { refund } else { RefundId::issue(province.at, province.id, 8) };
                Command::RefundPayment(command::RefundPayment { payment, refund, amount: part })
            }
            7 => {
                let epoch = province.state.plan().epoch;
                Command::CreditTransfer(command::CreditTransfer {
                    transfer,
                    payer: any_subscriber(draw, 51),
                    payee,
                    amount: amount(draw),
                    epoch,
                })
            }
            8 => Command::RecordTransferCredit(command::RecordTransferCredit { transfer, result }),
            _ => {
                let row = self.provinces[other].state.payment(payment);
                let Some(row) = row.cloned().or_else(|| self.provinces[at].state.payment(payment).cloned()) else {
                    return;
                };
                let msisdn = row.msisdn.unwrap_or(payee);
                Command::Pay(Box::new(PayRequest {
                    payment,
                    order: row.order.unwrap_or(order),
                    serving: payment.province().unwrap_or(row.serving),
                    msisdn,
                    epoch: row.epoch,
                    scope: draw.of(&[Scope::Local, Scope::Roaming, Scope::National]),
                    location: row.serving,
                    account: AccountSelector::Kind(mpss_domain::AccountKind::StoredValue),
                    amount: row.amount,
                    title: "goods".into(),
                    password_check: province.password_check_of(draw, Some(msisdn)),
                    kind: command::PaymentKind::Plain,
                }))
            }
        };
        self.provinces[at].propose(draw, command);
    }

    /// Returns a payment id: recorded, of an order, unknown, or very old.
    fn some_payment(&self, at: usize, other: usize, draw: &mut Draw) -> PaymentId {
        let province = &self.provinces[at];
        let made: Vec<_> = province.state.payments().map(|payment| payment.id).collect();
        let requested: Vec<_> = self.provinces[other].state.orders().map(|order| order.payment).collect();
        let number = u16::try_from(draw.below(20)).expect("small");
        let unreported = PaymentId::issue(province.at, self.provinces[other].id, number);
        match draw.below(10) {
            0 => unreported,
            1 => {
                let long_ago = mpss_domain::LogTime(province.at.0 - draw.below(150 * 86_400_000));
                PaymentId::issue(long_ago, self.provinces[other].id, number)
            }
            2 => PaymentId::from_bits(draw.bits() >> 1),
            3..=5 => draw.recent(&requested).unwrap_or(unreported),
            _ => draw.recent(&made).unwrap_or(unreported),
        }
    }

    fn some_transfer(&self, other: usize, draw: &mut Draw) -> TransferId {
        let province = &self.provinces[other];
        let number = u16::try_from(draw.below(20)).expect("small");
        let unreported = TransferId::issue(province.at, province.id, number);
        match draw.below(6) {
            0 => unreported,
            1 => {
                let long_ago = mpss_domain::LogTime(province.at.0 - draw.below(150 * 86_400_000));
                TransferId::issue(long_ago, province.id, number)
            }
            _ => draw.recent(&province.transfers).unwrap_or(unreported),
        }
    }
}
