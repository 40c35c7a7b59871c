//! The end of a transfer to which the payee's province gives no final response.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounts::transfer::{Transfer, TransferStatus};
use crate::accounts::transfer_money::{RecordTransferCredit, record_transfer_credit};
use crate::base::ids::TransferId;
use crate::base::refusal::Refusal;
use crate::base::time::{DAY_MS, LogTime};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;

/// The time for which only the payee's province can end a transfer, in ms.
const RESPONSE_PERIOD_MS: u64 = 7 * DAY_MS;

/// Command of finance staff that records the outcome of an unanswered transfer. Runs in the payer's home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ResolveTransfer {
    /// The transfer.
    pub transfer: TransferId,
    /// `true` if the payee has the money; `false` returns it to the payer.
    pub is_credited: bool,
}

impl StaffCommand for ResolveTransfer {
    fn case(&self, state: &State) -> Case {
        let row = state.transfer(self.transfer);
        Case { customer: row.map(|row| row.payer), ..Case::new(Permission::TransferResolve, self.transfer) }
            .after(json!({ "amount": row.map(|row| row.amount.to_string()), "credited": self.is_credited }))
    }
}

/// Completes or returns a transfer, as the response of the payee's province would.
///
/// # Errors
/// In this order: [`Refusal::TransferNotFound`], [`Refusal::TransferNotOverdue`].
pub(crate) fn resolve_transfer(state: &mut State, command: &ResolveTransfer) -> Result<Outcome, Refusal> {
    let row = state.transfer(command.transfer).ok_or(Refusal::TransferNotFound)?;
    if row.status != TransferStatus::Crediting || state.now.ms_since(row.at) < RESPONSE_PERIOD_MS {
        return Err(Refusal::TransferNotOverdue);
    }
    // An entry without a day would turn off the comparison, which must find a wrong resolution.
    state.entry.notes.days.event = Some(state.open_day());
    let result = if command.is_credited { Ok(()) } else { Err(Refusal::Unresolved) };
    record_transfer_credit(state, &RecordTransferCredit { transfer: command.transfer, result }).map(|_| Outcome::Done)
}

/// Returns the transfers that staff can resolve at `now`, oldest first, each with the time since which they can.
pub(crate) fn overdue_transfers(state: &State, now: LogTime) -> impl Iterator<Item = (&Transfer, LogTime)> {
    let rows = state.outbox.effects.iter().map(|(_, row)| (&row.effect, row.at.plus_ms(RESPONSE_PERIOD_MS)));
    rows.take_while(move |(_, due)| *due <= now).filter_map(|(effect, due)| match effect {
        Effect::CreditTransfer { transfer, .. } => Some((state.transfer(*transfer)?, due)),
        _ => None,
    })
}
