//! Script steps for purchases confirmed by SMS, and for reservations.
//!
//! ```text
//! request-confirm o1 buyer=alice product=ticket quantity=2 code=111111      an SP or web page initiates; `reserve` only holds
//! request-confirm-for p1 payer=alice amount=10.00 code=222222               another province requests a confirmation
//! agree alice code=111111                                       the subscriber confirms
//! disagree alice code=111111 order=o1
//! agree alice code=sent transfer=t1                             the newest step-up code; `wrong` is another one
//! charge o1 [quantity=1|amount=5.00]                            the SP charges the reservation
//! see-confirmations alice o1,p1                                         the pending confirmations
//! ```

use mpss_domain::Command;
use mpss_domain::command;
use mpss_domain::orders::confirmation::{ConfirmationRequest, transfer_keys};
use mpss_domain::orders::pay_request::PayRequest;

use super::Runner;
use super::step::{ScriptStep, parse_result, province, same, scope};

impl Runner {
    pub(super) fn confirmation_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let order = match step.get("transfer") {
            Some(name) => Some(transfer_keys(*self.transfers.get(name).ok_or("no transfer has this name")?).1),
            None => step.get("order").map(|name| self.payments.get(name).map_or_else(|| self.order(name), |ids| ids.1)),
        };
        let code = match step.get("code").unwrap_or("123456") {
            word @ ("sent" | "wrong") => {
                let open = self.state.confirmations_of(self.msisdn(step.name(0)?)?);
                let row = open.filter(|row| order.is_none_or(|order| row.order == order)).max_by_key(|row| row.until);
                (row.ok_or("no confirmation is open")?.code + u32::from(word == "wrong")) % 1_000_000
            }
            digits => digits.parse().map_err(|_| "code is a number")?,
        };
        let reserve = step.names.contains(&"reserve");
        Ok(match step.keyword {
            "request-confirm" => {
                let purchase = self.purchase(step)?;
                Command::PlaceOrder(command::Purchase {
                    kind: command::PurchaseKind::Confirmed(ConfirmationRequest { code, reserve }),
                    ..purchase
                })
            }
            "request-confirm-for" => {
                let (payment, order) = self.foreign_payment(step)?;
                let msisdn = self.msisdn(step.need("payer")?)?;
                let serving = province(step.get("serving").unwrap_or("51"))?;
                let request = PayRequest {
                    payment,
                    order,
                    serving,
                    msisdn,
                    epoch: self.epoch(step)?,
                    scope: scope(step.get("scope").unwrap_or("roaming"))?,
                    location: serving,
                    account: self.selector(step)?,
                    amount: step.money("amount")?,
                    title: "visitor's ticket".into(),
                    password_check: self.password_check(step, msisdn),
                    kind: command::PaymentKind::Confirmed {
                        merchant: "a shop".into(),
                        confirmation: ConfirmationRequest { code, reserve },
                    },
                };
                Command::Pay(Box::new(request))
            }
            "charge" => Command::ChargeReservation(command::ChargeReservation {
                order: self.order(step.name(0)?),
                part: match (step.maybe_money("amount")?, step.get("quantity")) {
                    (Some(amount), _) => command::ReservedPart::Amount(amount),
                    (None, Some(units)) => {
                        command::ReservedPart::Units(units.parse().map_err(|_| "quantity is a number")?)
                    }
                    (None, None) => command::ReservedPart::All,
                },
                home_check: step.get("home").map(parse_result).transpose()?,
                reference: step.get("ref").map(super::compliance_tills::reference).transpose()?.map(Box::new),
            }),
            command => Command::Confirm(command::Confirm {
                msisdn: self.msisdn(step.name(0)?)?,
                order,
                code,
                agreed: command == "agree",
            }),
        })
    }

    pub(super) fn see_confirmations(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let name_of = |order| {
            let ours = self.orders.iter().find(|(_, id)| **id == order).map(|(name, _)| name.as_str());
            let theirs = self.payments.iter().find(|(_, (_, id))| *id == order).map(|(name, _)| name.as_str());
            ours.or(theirs).unwrap_or("?")
        };
        let requested: Vec<_> =
            self.state.confirmations_of(self.msisdn(step.name(0)?)?).map(|row| name_of(row.order)).collect();
        let requested = if requested.is_empty() { "nothing".to_owned() } else { requested.join(",") };
        same("the open confirmations", requested.as_str(), step.name(1)?)
    }
}
