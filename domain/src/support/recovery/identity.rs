//! Identity checks (身份核验) of a caller or a visitor. The proposer compares the answers that need the journal or a
//! secret key; the rule counts failures, so parallel guesses gain nothing.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::accounts::{Attempt, Subscriber, attempts};
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::compliance::persons::PersonKey;
use crate::number_plan::home_check;
use crate::sms::notify::notify;
use crate::sms::recovery::RecoverySms;
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::recovery::{IdDocumentCheck, IdentityProof, PROOF_VALID_MS, Question, rows};

/// Checks the answers of a person who claims to be the subscriber. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckIdentity {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Whether the stated kind and day are those of the last top-up; `None` without an answer.
    pub last_top_up: Option<bool>,
    /// The stated month in which an account was opened, as `yyyyMM`.
    pub opening_month: Option<u32>,
    /// The comparison of the stated characters with the ID document.
    pub id_document: Option<IdDocumentCheck>,
    /// Whether the stated order was paid in the last 30 days; `None` without an answer.
    pub recent_order: Option<bool>,
    /// The service outlet, if the subscriber is there and has shown an ID document.
    pub outlet: Option<String>,
}

impl CheckIdentity {
    fn questions(&self) -> Vec<Question> {
        let answered = [
            self.last_top_up.map(|_| Question::LastTopUp),
            self.opening_month.map(|_| Question::OpeningMonth),
            self.id_document.map(|_| Question::IdDocument),
            self.recent_order.map(|_| Question::RecentOrder),
        ];
        answered.into_iter().flatten().collect()
    }

    /// Returns `true` if there are at least two answers. A document that is shown in person is one of them.
    #[must_use]
    pub fn has_enough_answers(&self) -> bool {
        self.questions().len() + usize::from(self.outlet.is_some() && self.id_document.is_none()) >= 2
    }
}

impl StaffCommand for CheckIdentity {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::IdentityCheck, "identity")
            .customer(Some(self.msisdn))
            .after(describe(&self.questions(), self.outlet.as_deref()))
    }
}

fn describe(questions: &[Question], outlet: Option<&str>) -> Value {
    let names: Vec<_> = questions.iter().map(|question| question.name()).collect();
    json!({ "questions": names.join(", "), "in_person": outlet.is_some(), "outlet": outlet })
}

/// Returns the case of a command that relies on an identity check. It shows the checker how strong the check was.
pub(crate) fn case_with_proof(state: &State, permission: Permission, about: &str, msisdn: Msisdn) -> Case {
    let row = rows::get(state, msisdn);
    let proof = row.and_then(|row| row.proof.as_deref());
    let mut after =
        describe(proof.map_or(&[][..], |proof| &proof.questions[..]), proof.and_then(|it| it.outlet.as_deref()));
    after["id_document_recorded"] = state.person_of(msisdn).is_some().into();
    after["in_person_only"] = state.in_person_until(msisdn, state.now).is_some().into();
    after["sim_replaced"] = json!(state.loss_report(msisdn).map(|report| report.is_sim_replaced));
    Case::new(permission, about).customer(Some(msisdn)).after(after)
}

/// Returns the subscriber of a number whose home is this province.
///
/// # Errors
/// Those of [`home_check::check_home_is_here`], then [`Refusal::AccountNotFound`].
pub(super) fn subscriber_at_home(state: &State, msisdn: Msisdn) -> Result<Subscriber, Refusal> {
    home_check::check_home_is_here(state, msisdn)?;
    state.subscriber(msisdn).ok_or(Refusal::AccountNotFound)
}

/// Passes a check if every answer is right, so that extra guesses cannot help. The refusal names no answer.
///
/// # Errors
/// In this order: those of [`subscriber_at_home`]; [`Refusal::NotPermitted`] without an agent;
/// [`Refusal::IdentityChecksLocked`]; [`Refusal::IdentityNotProved`], which is counted unless answers are missing.
pub(crate) fn check_identity(state: &mut State, command: &CheckIdentity) -> Result<Outcome, Refusal> {
    let msisdn = command.msisdn;
    let accounts = subscriber_at_home(state, msisdn)?.accounts;
    let by = state.entry.actor.ok_or(Refusal::NotPermitted)?;
    // The limits are separate, so that a stranger's calls cannot keep the subscriber from being served in person.
    let attempt = if command.outlet.is_some() { Attempt::IdentityInPerson } else { Attempt::IdentityByPhone };
    attempts::check(state, msisdn, attempt, 1)?;
    if !command.has_enough_answers() {
        return Err(Refusal::IdentityNotProved);
    }
    let was_opened_in = |month: u32| {
        let mut found = accounts.into_iter().flatten().filter_map(|id| state.account(id));
        found.any(|account| account.opened_at.business_day().month() == month)
    };
    let results = [
        command.last_top_up,
        command.opening_month.map(was_opened_in),
        command.id_document.map(|check| is_id_document(state, msisdn, check)),
        command.recent_order,
    ];
    if results.contains(&Some(false)) {
        return Err(count_failure(state, msisdn, attempt));
    }
    let proof = IdentityProof {
        by,
        until: state.now.plus_ms(PROOF_VALID_MS),
        questions: command.questions(),
        outlet: command.outlet.clone(),
        has_sent_code: false,
    };
    rows::change(state, msisdn, |row| row.proof = Some(Box::new(proof)));
    Ok(Outcome::Done)
}

/// Returns `true` if `check` has matched the ID document that is valid now.
pub(super) fn is_id_document(state: &State, msisdn: Msisdn, check: IdDocumentCheck) -> bool {
    usable_id_document(state, msisdn).is_some_and(|person| check == IdDocumentCheck::Matches(person))
}

/// Returns the person whose ID document answers a question about the number now.
pub(super) fn usable_id_document(state: &State, msisdn: Msisdn) -> Option<PersonKey> {
    let is_waiting = rows::get(state, msisdn).is_some_and(|row| state.now < row.id_document_valid_from);
    state.person_of(msisdn).filter(|_| !is_waiting)
}

/// Uses up the maker's check of a visitor who is about to be verified as `person`. A visitor who replaces a document
/// without knowing it waits as long as after a new SIM, so a replacement is no quicker way around it.
///
/// # Errors
/// In this order: those of [`subscriber_at_home`]; [`Refusal::IdentityCheckNeeded`]; [`Refusal::InPersonOnly`].
/// Nothing has changed.
pub(crate) fn use_visit(state: &mut State, msisdn: Msisdn, person: PersonKey) -> Result<(), Refusal> {
    subscriber_at_home(state, msisdn)?;
    let proof = proof_of_maker(state, msisdn)?;
    if proof.outlet.is_none() {
        return Err(Refusal::InPersonOnly);
    }
    if state.person_of(msisdn).is_some_and(|known| known != person) {
        let wait_ms = if proof.has_id_document() { 0 } else { state.support.policy.reset_after_line_change_ms };
        let valid_from = state.now.plus_ms(wait_ms);
        rows::change(state, msisdn, |row| row.id_document_valid_from = valid_from);
        notify(state, msisdn, SmsContent::Recovery(RecoverySms::IdDocumentReplaced { valid_from }));
    }
    // The next step needs a check against the new document.
    rows::change(state, msisdn, |row| row.proof = None);
    Ok(())
}

/// Counts a failed check, warns the subscriber if it starts the lock, and returns its refusal.
pub(super) fn count_failure(state: &mut State, msisdn: Msisdn, attempt: Attempt) -> Refusal {
    attempts::count(state, msisdn, attempt);
    if attempts::check(state, msisdn, attempt, 1).is_err() {
        notify(state, msisdn, SmsContent::Recovery(RecoverySms::IdentityChecksLocked));
    }
    Refusal::IdentityNotProved
}

/// Returns the valid identity check that the maker of the current command has made.
///
/// # Errors
/// [`Refusal::IdentityCheckNeeded`].
pub(crate) fn proof_of_maker(state: &State, msisdn: Msisdn) -> Result<&IdentityProof, Refusal> {
    let proof = state.entry.actor.and_then(|agent| state.identity_proof(msisdn, agent, state.now));
    proof.ok_or(Refusal::IdentityCheckNeeded)
}

/// Checks that `proof` includes the ID document, if one is recorded.
///
/// # Errors
/// [`Refusal::IdDocumentNeeded`].
pub(super) fn check_id_document_known(state: &State, msisdn: Msisdn, proof: &IdentityProof) -> Result<(), Refusal> {
    let is_missing = state.person_of(msisdn).is_some() && !proof.has_id_document();
    if is_missing { Err(Refusal::IdDocumentNeeded) } else { Ok(()) }
}
