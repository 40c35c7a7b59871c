//! The actions of the two parties to a dispute.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::DisputeId;
use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::disputes::{
    ADDITIONS_MAX, DisputeEvent, DisputeOutcome, DisputeParty, DisputeStatus, Evidence, VERSION_MAX, progress,
};
use crate::support::notes::Attachment;
use crate::support::recovery::identity;

/// The answer that is recorded for an SP which accepts a claim that it cannot refund on its own.
const ACCEPTED_WITHOUT_FUNDS: &str =
    "商户同意退款，须经平台审核 / The merchant accepts the claim; the refund needs a review";

/// An action of a party.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum DisputeAction {
    /// The SP contests the claim with this statement.
    Answer(String),
    /// The SP accepts the claim.
    Accept,
    /// A party adds a statement.
    Comment(String),
    /// A party adds a file.
    Attach(Attachment),
    /// A party appeals against the decision, for this reason.
    Appeal(String),
    /// The buyer withdraws the claim.
    Withdraw,
}

/// Command of a party to a dispute. The proposer has checked that a subscriber or an SP's server is that party.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChangeDispute {
    /// The dispute.
    pub dispute: DisputeId,
    /// The party that makes the change.
    pub party: DisputeParty,
    /// The action.
    pub action: DisputeAction,
}

impl StaffCommand for ChangeDispute {
    fn case(&self, state: &State) -> Case {
        let action = match self.action {
            DisputeAction::Answer(_) => "answer",
            DisputeAction::Accept => "accept",
            DisputeAction::Comment(_) => "comment",
            DisputeAction::Attach(_) => "attach",
            DisputeAction::Appeal(_) => "appeal",
            DisputeAction::Withdraw => "withdraw",
        };
        case_of(state, Permission::DisputeAnswer, self.dispute)
            .after(json!({ "party": self.party.name(), "action": action }))
    }
}

/// Returns the case of a command about a dispute, whose order may be evicted or pruned.
pub(super) fn case_of(state: &State, permission: Permission, id: DisputeId) -> Case {
    let row = state.dispute(id);
    let mut case = Case::new(permission, id);
    case.about.extend(row.map(|row| row.order.to_string()));
    Case { customer: row.map(|row| row.msisdn), sp: row.map(|row| row.sp), ..case }
}

impl State {
    /// Checks that a party can add a file to a dispute, so that a refused file need not be stored.
    ///
    /// # Errors
    /// In this order: [`Refusal::DisputeNotFound`], [`Refusal::DisputeInvalidStatus`], [`Refusal::DisputeLimitReached`].
    pub fn check_evidence(&self, id: DisputeId, party: DisputeParty) -> Result<(), Refusal> {
        let row = self.dispute(id).ok_or(Refusal::DisputeNotFound)?;
        ensure(row.status != DisputeStatus::Closed, Refusal::DisputeInvalidStatus)?;
        let count = row.evidence.iter().filter(|evidence| evidence.party == party).count();
        ensure(count < ADDITIONS_MAX, Refusal::DisputeLimitReached)
    }
}

fn ensure(holds: bool, otherwise: Refusal) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// Applies a party's action.
///
/// # Errors
/// In this order: [`Refusal::DisputeNotFound`]; [`Refusal::NotPermitted`] for an action of the other party;
/// [`Refusal::DisputeInvalidStatus`] or [`Refusal::AppealNotAllowed`]; [`Refusal::DisputeLimitReached`];
/// [`Refusal::IdentityCheckNeeded`] for a withdrawal by staff, who can check only this province's subscribers.
pub(crate) fn change_dispute(state: &mut State, command: &ChangeDispute) -> Result<Outcome, Refusal> {
    let mut row = state.dispute(command.dispute).ok_or(Refusal::DisputeNotFound)?.clone();
    let (party, is_merchant) = (command.party, command.party == DisputeParty::Merchant);
    // Staff speak for the buyer only, and an SP's users for the SP only.
    let user = state.entry.staff.as_ref().and_then(|(actor, _)| state.principal_of(*actor, state.now));
    ensure(user.is_none_or(|user| user.sp.is_some() == is_merchant), Refusal::NotPermitted)?;
    match &command.action {
        DisputeAction::Answer(text) => {
            ensure(is_merchant, Refusal::NotPermitted)?;
            ensure(row.may_be_answered(), Refusal::DisputeInvalidStatus)?;
            progress::begin_review(state, &mut row);
            progress::record(state, &mut row, DisputeEvent::Answered, Some(party), text);
        }
        DisputeAction::Accept => {
            ensure(is_merchant, Refusal::NotPermitted)?;
            ensure(row.may_be_decided(), Refusal::DisputeInvalidStatus)?;
            // A declined refund reopens the dispute, so this could otherwise repeat without end.
            ensure(row.version() < VERSION_MAX / 2, Refusal::DisputeLimitReached)?;
            if progress::may_concede(state, &row) {
                progress::award_all(state, &mut row);
                progress::close(state, &mut row, DisputeOutcome::Accepted, Some(party));
            } else {
                ensure(row.may_be_answered(), Refusal::SpFundsInsufficient)?;
                progress::begin_review(state, &mut row);
                progress::record(state, &mut row, DisputeEvent::Answered, Some(party), ACCEPTED_WITHOUT_FUNDS);
            }
        }
        DisputeAction::Comment(text) => {
            ensure(row.status != DisputeStatus::Closed, Refusal::DisputeInvalidStatus)?;
            let own =
                row.history.iter().filter(|entry| (entry.event, entry.party) == (DisputeEvent::Commented, Some(party)));
            ensure(own.count() < ADDITIONS_MAX, Refusal::DisputeLimitReached)?;
            progress::record(state, &mut row, DisputeEvent::Commented, Some(party), text);
        }
        DisputeAction::Attach(file) => {
            state.check_evidence(row.id, party)?;
            row.evidence.push(Evidence { party, at: state.now, file: file.clone() });
        }
        DisputeAction::Appeal(text) => {
            ensure(row.may_appeal(party, state.now), Refusal::AppealNotAllowed)?;
            row.status = DisputeStatus::Appealed;
            row.decide_by = state.now.plus_ms(state.service_policy().dispute_decision_ms);
            progress::record(state, &mut row, DisputeEvent::Appealed, Some(party), text);
        }
        DisputeAction::Withdraw => {
            ensure(!is_merchant, Refusal::NotPermitted)?;
            ensure(row.may_be_withdrawn(), Refusal::DisputeInvalidStatus)?;
            // The merchant could otherwise call in the buyer's name.
            if state.entry.staff.is_some() {
                identity::proof_of_maker(state, row.msisdn)?;
            }
            progress::close(state, &mut row, DisputeOutcome::Withdrawn, Some(party));
        }
    }
    Ok(progress::store(state, row))
}
