//! Script steps for cash application. In a line's `our_id` and `text`, `@n1` is the settlement's latest payout
//! reference and `@n1.0` its first; `@n1.id` is its id, and `@file` that of the latest payout file.
//!
//! ```text
//! apply-cash x1 [undo] [settlement:n1/40.00 payout:n1/-1.00 entry:x2/1.00 bank_charges/-0.01 …]
//! return-receipt x1 amount=88.00
//! ```

use mpss_domain::accounting::cash::CashTarget;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{ApplyCash, ReturnReceipt};
use mpss_domain::{Command, DifferenceId, Money, SettlementId};

use super::Runner;
use super::accounting::payout_account;
use super::step::{ScriptStep, money};

impl Runner {
    fn entry_id(&self, name: &str) -> DifferenceId {
        let mut current = self.state.statement_entries().filter(|row| row.amount != Money::ZERO);
        current.find(|row| row.line.their_id == name).map_or(DifferenceId::from_bits(1), |row| row.id)
    }

    fn payout_reference(&self, name: &str) -> u64 {
        let id = self.accounting_ids.settlements.get(name.trim_end_matches(".0"));
        let references = self.state.payouts().filter(|row| Some(&row.settlement) == id).map(|row| row.reference);
        let reference = if name.ends_with(".0") { references.min() } else { references.max() };
        reference.unwrap_or(0)
    }

    pub(super) fn with_references(&self, text: &str) -> String {
        let expand = |word: &str| match word.strip_prefix('@') {
            None => word.to_owned(),
            Some("file") => self.state.payout_files().last().expect("a payout file").id.to_string(),
            Some(name) => match name.strip_suffix(".id") {
                Some(name) => self.accounting_ids.settlements[name].to_string(),
                None => self.payout_reference(name).to_string(),
            },
        };
        text.split(' ').map(expand).collect::<Vec<_>>().join(" ")
    }

    pub(super) fn return_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let (entry, amount) = (self.entry_id(step.name(0)?), money(step.need("amount")?)?);
        let account = payout_account("sender");
        Ok(Command::ReturnReceipt(Box::new(ReturnReceipt { entry, amount, account, note: String::new() })))
    }

    pub(super) fn cash_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let (entry, mut allocations) = (self.entry_id(step.name(0)?), Vec::new());
        for (target, amount) in step.names.iter().filter_map(|name| name.split_once('/')) {
            let target = match target.split_once(':') {
                Some(("settlement", name)) => CashTarget::Settlement(
                    self.accounting_ids.settlements.get(name).copied().unwrap_or(SettlementId::from_bits(1)),
                ),
                Some(("payout", name)) => CashTarget::Payout(self.payout_reference(name)),
                Some(("entry", name)) => CashTarget::Entry(self.entry_id(name)),
                Some(("on_account", name)) => CashTarget::OnAccount(self.counterparty(name)?),
                _ => target.parse::<CashTarget>().map_err(|error| error.to_string())?,
            };
            allocations.push((target, money(amount)?));
        }
        let version = self.state.statement_entry(entry).map_or(0, |row| row.version);
        let undo = step.names.contains(&"undo");
        Ok(Command::ApplyCash(Box::new(ApplyCash { entry, version, undo, allocations, note: String::new() })))
    }
}
