//! The manual correction of a position that the daily comparison cannot repair (accounting 6.3).

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::Counterparty;
use crate::accounting::balancing::{Difference, Side, suspense};
use crate::accounting::clearing::{PairDay, provinces};
use crate::accounting::reconciliation::Class;
use crate::base::ids::ProvinceId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command of finance staff that adds amounts to this province's unposted position with another one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CorrectPosition {
    /// The other province.
    pub peer: ProvinceId,
    /// A day that is cut. If its position is posted, the first unposted day gets the amounts.
    pub day: BusinessDay,
    /// The increase of this province's debt, in fen.
    pub due_to: Money,
    /// The increase of its claim, in fen.
    pub due_from: Money,
}

impl StaffCommand for CorrectPosition {
    fn case(&self, _state: &State) -> Case {
        Case::new(Permission::PositionCorrect, Counterparty::Province(self.peer)).after(json!({
            "day": self.day.to_string(), "due_to_fen": self.due_to.as_fen(), "due_from_fen": self.due_from.as_fen(),
        }))
    }
}

/// Adds the amounts to the position, and puts each into suspense as a difference. Until the position is posted, the
/// pair is compared only by its net, so the daily comparison does not repair the same gap again.
///
/// # Errors
/// In this order: [`Refusal::DayOpen`], [`Refusal::OwnProvince`], [`Refusal::AmountOutOfRange`].
pub(crate) fn correct_position(
    state: &mut State,
    &CorrectPosition { peer, day, due_to, due_from }: &CorrectPosition,
) -> Result<Outcome, Refusal> {
    state.day(day).ok_or(Refusal::DayOpen)?;
    if peer == state.province {
        return Err(Refusal::OwnProvince);
    }
    due_to.check_price()?;
    due_from.check_price()?;
    add_through_suspense(state, peer, day, due_to, due_from);
    Ok(Outcome::Done)
}

/// Increases the debt to `peer` and the claim on it, and puts each amount into suspense.
pub(super) fn add_through_suspense(
    state: &mut State,
    peer: ProvinceId,
    day: BusinessDay,
    due_to: Money,
    due_from: Money,
) {
    provinces::add_to_day(state, peer, day, PairDay { due_to, due_from, by_sums: true, ..PairDay::default() });
    let credits = [(LedgerAccount::DueTo(peer), -due_to), (LedgerAccount::DueFrom(peer), due_from)];
    for (account, credit) in credits.into_iter().filter(|(_, credit)| *credit != Money::ZERO) {
        let side = Side {
            kind: "position".to_owned(),
            our_id: format!("correction:{day}"),
            amount: credit.abs(),
            day: Some(day),
            ..Side::default()
        };
        let row = Difference {
            theirs: Some(Box::new(side)),
            fen: credit,
            account: Some(account),
            ..suspense::new_difference(state, Counterparty::Province(peer), day, Class::TheirsOnly)
        };
        let difference = suspense::store(state, row);
        suspense::park(state, difference, credit);
    }
}
