//! Script steps for top-ups by recharge card.
//!
//! ```text
//! recharge r1 account=alice card=7         requests the top-up; `send` and `respond r1 hold worth=50.00`
//!                                          are in `rails.rs`
//! see-recharge r1 status=credited amount=50.00 balance=150.00 because=… pin=gone
//! ```

use mpss_domain::base::encrypted::EncryptedPin;
use mpss_domain::rails::recharge::{RechargeCard, RechargeStatus};
use mpss_domain::{Command, TopUpId, command};

use super::Runner;
use super::step::{ScriptStep, money, same};

impl Runner {
    pub(super) fn recharge_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let card: u128 = step.need("card")?.parse().map_err(|_| "a card is a number")?;
        let pin = if step.get("pin") == Some("none") { Vec::new() } else { card.to_be_bytes().to_vec() };
        let account = self.account(step.need("account")?)?;
        let requester = match step.get("from") {
            Some("anonymous") => None,
            Some(subscriber) => Some(self.msisdn(subscriber)?),
            None => self.state.account(account).map(|row| row.msisdn),
        };
        Ok(Command::TopUpByCard(command::TopUpByCard {
            account,
            card: RechargeCard::new(card),
            pin: EncryptedPin::new(pin),
            requester,
        }))
    }

    pub(super) fn top_up_named(&self, name: &str) -> Result<TopUpId, String> {
        self.top_ups.get(name).copied().ok_or_else(|| format!("no top-up is called {name}"))
    }

    pub(super) fn see_recharge(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let row = self.state.recharge(self.top_up_named(step.name(0)?)?).ok_or("there is no such top-up")?;
        let because = match row.status {
            RechargeStatus::Refused(refusal) => Some(refusal.code()),
            _ => None,
        };
        for (key, value) in &step.values {
            match *key {
                "status" => same(key, row.status.name(), value)?,
                "amount" => same(key, row.amount, money(value)?)?,
                "balance" => same(key, row.balance, money(value)?)?,
                "because" => same(key, because.unwrap_or("not refused"), value)?,
                "pin" => same(key, if row.pin.as_bytes().is_empty() { "gone" } else { "encrypted" }, value)?,
                other => return Err(format!("a top-up has no {other}")),
            }
        }
        self.refused.extend(because);
        Ok(())
    }
}
