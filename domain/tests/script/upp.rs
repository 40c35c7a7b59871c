//! Script steps for UPP orders. An order's script name is also its UPP number.
//!
//! ```text
//! upp-pay u1 payer=alice amount=20.00 account=bank title=ticket      `send` and `respond u1 hold approved` as in `rails.rs`
//! upp-reverse u1 payer=alice reversal=v1
//! upp-refund u1 payer=alice refund=r1 amount=5.00
//! upp-confirm u1 payer=alice
//! see-upp u1 status=captured amount=20.00 refunded=5.00 confirmed=10s reversal=v1
//! see-upp-notification u1 paid                      the outcome in the latest notification; or `nothing`
//! ```

use mpss_domain::UppNumber;
use mpss_domain::rails::upp::{PayUpp, UppResult, UppView};
use mpss_domain::{AccountKind, AccountSelector, Command, Effect, EffectId, command};

use super::Runner;
use super::step::{ScriptStep, money, same};

fn number(text: &str) -> Result<UppNumber, String> {
    text.parse().map_err(|error| format!("{text}: {error}"))
}

impl Runner {
    pub(super) fn upp_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let order = number(step.name(0)?)?;
        let msisdn = self.msisdn(step.need("payer")?)?;
        Ok(match step.keyword {
            "upp-pay" => Command::PayUpp(Box::new(PayUpp {
                number: order,
                msisdn,
                kind: match self.selector(step)? {
                    AccountSelector::Kind(kind) => Some(kind),
                    AccountSelector::Id(_) => Some(AccountKind::StoredValue),
                    AccountSelector::Default => None,
                },
                amount: step.money("amount")?,
                title: step.get("title").unwrap_or("national product").into(),
                password_check: self.password_check(step, msisdn),
            })),
            "upp-reverse" => Command::ReverseUpp(command::ReverseUpp {
                number: order,
                msisdn,
                reversal: number(step.need("reversal")?)?,
                note: "on request".into(),
            }),
            "upp-refund" => Command::RefundUpp(command::RefundUpp {
                number: order,
                msisdn,
                refund: number(step.need("refund")?)?,
                amount: step.money("amount")?,
            }),
            _ => Command::ConfirmUpp(command::ConfirmUpp { number: order, msisdn }),
        })
    }

    pub(super) fn learn_upp(&mut self, name: String, view: &UppView) {
        if let Some(order) = view.order {
            self.payments.insert(name, (view.payment, order));
        }
    }

    pub(super) fn see_upp(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let order = number(step.name(0)?)?;
        let Some(view) = self.state.upp_view(order) else {
            return same("status", "unknown", step.need("status")?);
        };
        for (key, value) in &step.values {
            match *key {
                "status" => same(key, view.status.name(), value)?,
                "amount" => same(key, view.amount, money(value)?)?,
                "refunded" => same(key, view.refunded, money(value)?)?,
                "reversal" => {
                    same(key, view.reversal.map_or("none".into(), |number| number.to_string()).as_str(), value)?;
                }
                "confirmed" => {
                    let ago = |at| format!("{}s", self.at.ms_since(at) / 1_000);
                    same(key, view.confirmed_at.map_or("no".into(), ago).as_str(), value)?;
                }
                other => return Err(format!("an order of the UPP has no {other}")),
            }
        }
        Ok(())
    }

    /// Checks `see-upp-notification u1 paid`: the outcome in the latest notification about the order.
    pub(super) fn see_upp_notification(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let order = number(step.name(0)?)?;
        let webhooks = self.state.effects_from(EffectId(0)).filter_map(|row| match row.effect {
            Effect::NotifyUpp { number, result, .. } if number == order => Some(result),
            _ => None,
        });
        let message = match webhooks.last() {
            None => "nothing".into(),
            Some(UppResult::Declined(refusal)) => format!("declined:{}", refusal.code()),
            Some(result) => result.name().to_owned(),
        };
        same("the notification", message.as_str(), step.name(1)?)
    }
}
