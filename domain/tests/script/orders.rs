//! Script steps for orders.
//!
//! ```text
//! order o1 buyer=alice product=ticket quantity=6
//! record-payment o1 insufficient_funds      the home province's response; `ok` if it paid
//! deliver o1 accepted
//! reverse o1 reason=sp_requested
//! refund o1 amount=5.00 as=r1
//! reverse-or-refund o1 amount=5.00          the SP's `refundAmount`
//! see-order o1 status=delivered amount=60.00 timeline=created,paid,delivery_requested,delivered
//! refund-incident o1 o2:5.00 unknown=498    o1 in full, 5.00 of o2, and 498 orders that do not exist
//! see-incident r1 60.00 already_reversed    the results of the approved request r1
//! see-actions o1 after=3d refund=60.00 reverse=reversal_window_closed
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command;
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::{Channel, Command, Money, OrderId, Outcome, Purchase};

use super::step::{ScriptStep, duration_ms, money, parse_result, province, same};
use super::{Runner, bills, shipping};

impl Runner {
    pub(super) fn purchase(&self, step: &ScriptStep<'_>) -> Result<Purchase, String> {
        let msisdn = self.msisdn(step.need("buyer")?)?;
        let home = step.get("home").map_or(Ok(self.state.province()), province)?;
        Ok(Purchase {
            msisdn,
            home,
            epoch: self.epoch(step)?,
            location: step.get("location").map_or(Ok(self.state.province()), province)?,
            product: self.product(step.need("product")?),
            quantity: step.get("quantity").map_or(Ok(1), str::parse).map_err(|_| "quantity is a number")?,
            amount: if step.get("bill").is_some() { None } else { step.maybe_money("amount")? },
            reference: step.get("ref").map(super::compliance_tills::reference).transpose()?.map(Box::new),
            account: self.selector(step)?,
            channel: step.get("channel").map_or(Some(Channel::App), Channel::from_name).ok_or("no such channel")?,
            password_check: (home == self.state.province() && step.get("password") != Some("unchecked"))
                .then(|| self.password_check(step, msisdn)),
            kind: mpss_domain::PurchaseKind::Plain,
        })
    }

    pub(super) fn order_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let order = self.order(step.name(0)?);
        Ok(match step.keyword {
            "order" => {
                let kind = match (step.get("to"), step.get("bill")) {
                    (Some(name), _) => command::PurchaseKind::Shipped(
                        Box::new(shipping::recipient(name)),
                        step.get("quoted").map(|_| step.money("quoted")).transpose()?,
                    ),
                    (None, Some(number)) => {
                        let number = number.parse().map_err(|error| format!("{number}: {error}"))?;
                        let bill = Bill { number, amount: step.money("amount")?, customer: bills::customer(step) };
                        command::PurchaseKind::Bill {
                            bill: Box::new(bill),
                            without_password: bills::without_password(step),
                        }
                    }
                    (None, None) if step.get("quoted").is_some() => {
                        command::PurchaseKind::Quoted(step.money("quoted")?)
                    }
                    (None, None) => command::PurchaseKind::Plain,
                };
                Command::PlaceOrder(Purchase { kind, ..self.purchase(step)? })
            }
            "record-payment" => {
                Command::RecordPayment(command::RecordPayment { order, result: parse_result(step.name(1)?)? })
            }
            "abandon" => Command::AbandonPayment(command::AbandonPayment { order }),
            "deliver" => Command::RecordDeliveries(command::RecordDeliveries {
                responses: vec![(order, step.name(1)? == "accepted")],
            }),
            "reverse" => Command::ReverseOrder(command::ReverseOrder {
                order,
                reason: match step.get("reason") {
                    Some("sp_requested") => ReversalReason::SpRequested,
                    _ => ReversalReason::Requested,
                },
                note: "on request".into(),
            }),
            "refund" => Command::RefundOrder(command::RefundOrder {
                order,
                amount: step.money("amount")?,
                note: "on request".into(),
            }),
            "reverse-or-refund" => Command::ReverseOrRefundOrder(command::RefundOrder {
                order,
                amount: step.money("amount")?,
                note: "refundAmount".into(),
            }),
            "record-reversal" => Command::RecordReversal(command::RecordReversal { order }),
            _ => Command::RecordRefund(command::RecordRefund {
                order,
                refund: self.refund(step.name(1)?),
                result: parse_result(step.name(2)?)?,
            }),
        })
    }

    pub(super) fn incident_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let mut refunds = Vec::new();
        for name in &step.names {
            refunds.push(match name.split_once(':') {
                Some((name, amount)) => (self.order(name), money(amount)?),
                None => (self.order(name), self.state.full_refund(self.order(name), self.at).unwrap_or_default()),
            });
        }
        let unknown: u16 = step.get("unknown").map_or(Ok(0), str::parse).map_err(|_| "unknown= is a number")?;
        let elsewhere = province("65")?;
        refunds.extend((0..unknown).map(|number| (OrderId::issue(self.at, elsewhere, number), Money::ZERO)));
        Ok(Command::RefundIncident(command::RefundIncident { refunds, note: "outage".into() }))
    }

    pub(super) fn see_incident(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let id = *self.approvals.get(step.name(0)?).ok_or("no request has this name")?;
        let result = self.state.approval_request(id).and_then(|request| request.result());
        let Some((Outcome::IncidentRefunded(results), _)) = result else {
            return Err(format!("the result is {result:?}"));
        };
        let mut found = Vec::new();
        for result in results {
            let is_recorded = self.state.approvals_of(result.order).any(|(approval, _)| approval == id);
            same("the order names the approval", is_recorded, result.refund.is_ok())?;
            found.push(result.refund.map_or_else(|refusal| refusal.code().to_owned(), |_| result.amount.to_string()));
        }
        same("the results", found.join(" "), step.names[1..].join(" "))
    }

    pub(super) fn see_actions(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let order = self.order(step.name(0)?);
        let now = self.at.plus_ms(step.get("after").map_or(Ok(0), duration_ms)?);
        let refund = self.state.full_refund(order, now).map(|amount| amount.to_string());
        same("the refund", refund.as_deref().unwrap_or_else(|refusal| refusal.code()), step.need("refund")?)?;
        let reversal = self.state.check_reversal(order, now).map_or_else(|refusal| refusal.code(), |()| "ok");
        step.get("reverse").map_or(Ok(()), |expected| same("the reversal", reversal, expected))
    }

    pub(super) fn see_order(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let order = self.state.order(self.order(step.name(0)?)).ok_or("there is no such order")?;
        for (key, value) in &step.values {
            match *key {
                "status" => same(key, order.status.name(), value)?,
                "amount" => same(key, order.amount, money(value)?)?,
                "refunded" => same(key, order.refunded, money(value)?)?,
                "pending" => same(key, order.refund_pending, money(value)?)?,
                "version" => same(key, order.product.version.to_string().as_str(), value)?,
                "timeline" => {
                    let events: Vec<_> = order.timeline.iter().map(|entry| entry.event.name()).collect();
                    same(key, events.join(",").as_str(), value)?;
                }
                "because" => {
                    let declined = order.timeline.iter().find_map(|entry| match entry.event {
                        OrderEvent::Declined(refusal) | OrderEvent::RefundDeclined(_, refusal) => Some(refusal.code()),
                        _ => None,
                    });
                    same(key, declined.unwrap_or("not declined"), value)?;
                    self.refused.extend(declined);
                }
                other => return Err(format!("an order has no {other}")),
            }
        }
        Ok(())
    }
}
