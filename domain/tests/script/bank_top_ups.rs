//! Script steps for top-ups by bank card.
//!
//! ```text
//! bank-top-up b1 account=alice amount=50.00       requests the debit; `send`, `respond b1 debit approved` and
//!                                                 `respond b1 hold …`, `capture`, `undo`, `release` are in `rails.rs`
//! see-bank-top-up b1 status=credited amount=50.00 balance=150.00 because=…
//!                                                 (status=pruned once it is pruned)
//! ```

use mpss_domain::Command;
use mpss_domain::rails::bank_top_up::{BankTopUpStatus, TopUpByBank};

use super::Runner;
use super::step::{ScriptStep, money, same};

impl Runner {
    pub(super) fn bank_top_up_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let account = self.account(step.need("account")?)?;
        let owner = self.state.account(account).map(|account| account.msisdn);
        // An unknown account still needs a verification result, so a placeholder number is used.
        let password_check = self.password_check(step, owner.map_or_else(|| self.msisdn("10000000000"), Ok)?);
        Ok(Command::TopUpByBank(Box::new(TopUpByBank { account, amount: step.money("amount")?, password_check })))
    }

    pub(super) fn see_bank_top_up(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let Some(row) = self.state.bank_top_up(self.top_up_named(step.name(0)?)?) else {
            return same("status", "pruned", step.need("status")?);
        };
        let because = match row.status {
            BankTopUpStatus::Refused(refusal) => Some(refusal.code()),
            _ => None,
        };
        for (key, value) in &step.values {
            match *key {
                "status" => same(key, row.status.name(), value)?,
                "amount" => same(key, row.amount, money(value)?)?,
                "balance" => same(key, row.balance, money(value)?)?,
                "because" => same(key, because.unwrap_or("not refused"), value)?,
                other => return Err(format!("a top-up has no {other}")),
            }
        }
        self.refused.extend(because);
        Ok(())
    }
}
