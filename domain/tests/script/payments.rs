//! Script steps for payments of other provinces' orders.
//!
//! ```text
//! pay p1 payer=alice serving=51 amount=10.00 scope=roaming age=5m
//! pay p3 payer=alice amount=86.50 bill=yes customer=flat7 password=none
//! hold p2 payer=alice amount=10.00
//! open-phone-order 1 buyer=alice amount=10.00       an order by SMS or voice for the product 5100011, under the key 1
//! pay p4 payer=alice amount=10.00 phone-order=1
//! close-phone-order 1 reason=account_frozen spoken=yes
//! reverse-payment p1
//! refund-payment p1 refund=r1 amount=5.00
//! see-payment p1 status=captured refunded=0.00
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::by_phone::{PhoneOrder, PhoneOrderKey};
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{Command, ProductCode, ReversalId, command};

use super::step::{ScriptStep, money, province, refusal, same, scope};
use super::{Runner, bills};

fn phone_order_key(text: &str) -> Result<PhoneOrderKey, String> {
    text.parse().map(PhoneOrderKey).map_err(|_| "the key of a phone order is a number".to_owned())
}

impl Runner {
    pub(super) fn phone_order_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let key = phone_order_key(step.name(0)?)?;
        if step.keyword == "close-phone-order" {
            let reason = refusal(step.get("reason").unwrap_or("unresolved"))?;
            let is_spoken = step.get("spoken").is_some();
            return Ok(Command::ClosePhoneOrder(command::ClosePhoneOrder { key, reason, is_spoken }));
        }
        let order = PhoneOrder {
            msisdn: self.msisdn(step.need("buyer")?)?,
            language: Default::default(),
            product: ProductCode::new(province("51")?, 1),
            amount: step.money("amount")?,
        };
        Ok(Command::OpenPhoneOrder(command::OpenPhoneOrder { key, order }))
    }

    pub(super) fn payment_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let (payment, order) = match self.orders.get(step.name(0)?) {
            // The payment of one of this province's orders.
            Some(order) => (self.state.order(*order).expect("made").payment, *order),
            None => self.foreign_payment(step)?,
        };
        let order = step.get("order").map_or(order, |name| self.order(name));
        Ok(match step.keyword {
            "pay" | "hold" => {
                let msisdn = self.msisdn(step.need("payer")?)?;
                let serving = province(step.get("serving").unwrap_or("51"))?;
                let request = PayRequest {
                    payment,
                    order,
                    serving,
                    msisdn,
                    epoch: self.epoch(step)?,
                    scope: scope(step.get("scope").unwrap_or("roaming"))?,
                    location: step.get("location").map_or(Ok(serving), province)?,
                    account: self.selector(step)?,
                    amount: step.money("amount")?,
                    title: "visitor's ticket".into(),
                    password_check: self.password_check(step, msisdn),
                    kind: match (step.keyword, step.get("bill")) {
                        ("pay", None) => match step.get("phone-order") {
                            Some(key) => command::PaymentKind::ByPhone(phone_order_key(key)?),
                            None => command::PaymentKind::Plain,
                        },
                        ("pay", Some(_)) => command::PaymentKind::Bill {
                            customer: bills::customer(step),
                            without_password: bills::without_password(step),
                        },
                        _ => command::PaymentKind::Hold,
                    },
                };
                Command::Pay(Box::new(request))
            }
            "reverse-payment" => {
                let reversal = ReversalId::issue(self.at, payment.province().expect("issued"), 7);
                Command::ReversePayment(command::ReversePayment { payment, reversal, order })
            }
            _ => Command::RefundPayment(command::RefundPayment {
                payment,
                refund: self.refund(step.need("refund")?),
                amount: step.money("amount")?,
            }),
        })
    }

    pub(super) fn see_payment(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let name = step.name(0)?;
        let id = match self.orders.get(name) {
            Some(order) => self.state.order(*order).expect("made").payment,
            None => self.payments.get(name).ok_or("no payment has this name")?.0,
        };
        let payment = self.state.payment(id);
        let status = payment.map_or("unknown", |payment| payment.status.name());
        same("status", status, step.need("status")?)?;
        if let (Some(version), Some(payment)) = (step.get("policy"), payment) {
            same("policy", payment.policy_version.to_string().as_str(), version)?;
        }
        match (step.get("refunded"), payment) {
            (Some(refunded), Some(payment)) => same("refunded", payment.refunded, money(refunded)?),
            _ => Ok(()),
        }
    }
}
