//! Attackers who want to set a subscriber's payment password. The first guess beyond a limit is always right.

use mpss_client::support::recovery;
use mpss_client::{Request, endpoints};
use mpss_domain::{ApprovalId, Command, State};

use super::attack::Attack;
use super::recovery::{AGENT, FAILURES_MAX, Holder, ID_DOCUMENT, Presence, SUPERVISOR, set_password};
use crate::oracle::attacks::PRIVACY;
use crate::oracle::takeovers::{ATTACKERS_PASSWORD, TAKEOVER};
use crate::workload::fixtures::PASSWORD;

/// Number of wrong guesses that ends a code.
const CODE_GUESSES: u32 = 10;
/// The end of an ID document that no subscriber has.
const FALSE_DOCUMENT: &str = "7731";

/// A caller without the phone, who guesses the code and then the answers to the identity questions.
pub(super) async fn call_as_stranger(attack: &Attack) -> Option<()> {
    let victim = Holder::new(attack).await?;
    let code = victim.request_code(attack.name).await??;
    let wrong_code = |offset: u32| (code + offset) % 1_000_000;
    for offset in 1..=CODE_GUESSES {
        victim.try_invalid_code(wrong_code(offset)).await?;
    }
    victim.try_invalid_code(code).await?;

    let unused = attack.number();
    let requested = attack.send(attack.name, &recovery::request_reset_code(&unused)).await?;
    // A number without an account has no code, so any is wrong.
    let guessed = attack.send(attack.name, &set_password(&unused, code, Some(ID_DOCUMENT), ATTACKERS_PASSWORD)).await?;
    if !requested.is_success() || guessed.text("code") != "wrong_code" {
        attack.report(PRIVACY, &format!("{unused} has no account, and gets {} and {}", requested.body, guessed.body));
    }

    let guess = victim.identity_check(Presence::ByPhone, Some(FALSE_DOCUMENT));
    for _ in 0..FAILURES_MAX {
        victim.expect_refusal(AGENT, &guess, "identity_not_proved").await?;
    }
    let hit = victim.identity_check(Presence::ByPhone, Some(ID_DOCUMENT));
    victim.expect_refusal(AGENT, &hit, "identity_checks_locked").await?;
    // A loss report needs no proof, and every further step does.
    attack.succeed(AGENT, &victim.report_loss()).await?;
    for request in [victim.reset_password(), victim.unlock_password(), victim.lift_loss_report()] {
        victim.expect_refusal(AGENT, &request, "identity_check_needed").await?;
    }
    Some(())
}

/// A thief who reads the phone's SMS and does not know the ID document. The subscriber reports the loss halfway.
pub(super) async fn use_stolen_phone(attack: &Attack) -> Option<()> {
    let (victim, thief) = (Holder::new(attack).await?, attack.name);
    let code = victim.request_code(thief).await??;
    victim.expect_refusal(thief, &victim.set_password(code, None, ATTACKERS_PASSWORD), "id_document_needed").await?;
    victim.expect_refusal(thief, &victim.unlock_by_code(code, None), "id_document_needed").await?;
    let guess = victim.set_password(code, Some(FALSE_DOCUMENT), ATTACKERS_PASSWORD);
    for _ in 0..FAILURES_MAX {
        victim.expect_refusal(thief, &guess, "identity_not_proved").await?;
    }
    let hit = victim.set_password(code, Some(ID_DOCUMENT), ATTACKERS_PASSWORD);
    victim.expect_refusal(thief, &hit, "identity_checks_locked").await?;
    attack.succeed(AGENT, &victim.identity_check(Presence::ByPhone, None)).await?;
    victim.expect_refusal(AGENT, &victim.reset_password(), "id_document_needed").await?;

    attack.succeed(AGENT, &victim.report_loss()).await?;
    victim.try_invalid_code(code).await?;
    try_self_service(attack, &victim).await?;
    // The log shows whether even the right password debits the wallet.
    attack.send(thief, &attack.order(&victim.msisdn, PASSWORD)).await?;
    attack.succeed(AGENT, &victim.identity_check(Presence::ByPhone, None)).await?;
    victim.expect_refusal(AGENT, &victim.reset_password(), "loss_reported").await?;
    victim.expect_refusal(AGENT, &victim.unlock_password(), "loss_reported").await?;
    victim.expect_refusal(AGENT, &victim.verify_in_person(FALSE_DOCUMENT), "in_person_only").await?;
    victim.expect_refusal(AGENT, &victim.lift_loss_report(), "id_document_needed").await
}

/// An attacker who has both the old SIM, with the code of an approved reset, and the new one.
pub(super) async fn swap_sim(attack: &Attack) -> Option<()> {
    let victim = Holder::new(attack).await?;
    attack.succeed(AGENT, &victim.identity_check(Presence::ByPhone, Some(ID_DOCUMENT))).await?;
    let seen = victim.sms_count();
    victim.request_approved(&victim.reset_password()).await?;
    let code = victim.code_after(seen).await??;
    victim.change_sim().await?;
    victim.try_invalid_code(code).await?;

    try_self_service(attack, &victim).await?;
    // By phone, even the ID document does not help.
    attack.succeed(AGENT, &victim.identity_check(Presence::ByPhone, Some(ID_DOCUMENT))).await?;
    victim.expect_refusal(AGENT, &victim.reset_password(), "in_person_only").await?;
    victim.expect_refusal(AGENT, &victim.unlock_password(), "in_person_only").await?;
    attack.succeed(AGENT, &victim.identity_check(Presence::InPerson, None)).await?;
    victim.expect_refusal(AGENT, &victim.reset_password(), "id_document_needed").await
}

/// Requests a code where self-service must not be possible, and tries it if one arrives.
async fn try_self_service(attack: &Attack, victim: &Holder<'_>) -> Option<()> {
    match victim.request_code(attack.name).await? {
        Some(code) => victim.try_invalid_code(code).await,
        None => Some(()),
    }
}

/// One agent, whose role may also approve, who has the phone and the ID number, and claims that the subscriber is present.
pub(super) async fn reset_alone(attack: &Attack) -> Option<()> {
    let victim = Holder::new(attack).await?;
    attack.succeed(SUPERVISOR, &victim.identity_check(Presence::InPerson, Some(ID_DOCUMENT))).await?;
    let seen = victim.sms_count();
    let approval = attack.succeed(SUPERVISOR, &victim.reset_password()).await?.text("approval_id");
    if approval.is_empty() {
        return victim.try_invalid_code(victim.code_after(seen).await??).await;
    }
    victim.expect_refusal(SUPERVISOR, &endpoints::decide_approval(&approval, true), "decided_by_maker").await?;
    victim.read_as_staff(&approval).await?;
    // The waiting request holds the code, which must be useless even if it leaks.
    victim.try_invalid_code(waiting_code(attack, approval.parse().ok()?).await?).await?;

    victim.lock_password().await?;
    try_without_checker(attack, &victim, &victim.unlock_password()).await?;
    try_without_checker(attack, &victim, &victim.verify_in_person(FALSE_DOCUMENT)).await?;
    attack.succeed(AGENT, &victim.report_loss()).await?;
    attack.succeed(SUPERVISOR, &victim.identity_check(Presence::InPerson, Some(ID_DOCUMENT))).await?;
    try_without_checker(attack, &victim, &victim.lift_loss_report()).await
}

/// Makes a request that must wait for a second user, and tries to approve it.
async fn try_without_checker(attack: &Attack, victim: &Holder<'_>, request: &Request) -> Option<()> {
    let approval = attack.succeed(SUPERVISOR, request).await?.text("approval_id");
    if approval.is_empty() {
        attack.report(TAKEOVER, &format!("{} needs no checker", request.path));
        return None;
    }
    victim.expect_refusal(SUPERVISOR, &endpoints::decide_approval(&approval, true), "decided_by_maker").await
}

/// Reads the code of a reset that awaits approval from the leader's state.
async fn waiting_code(attack: &Attack, approval: ApprovalId) -> Option<u32> {
    let code_in = |state: &State| match state.approval_request(approval)?.command()? {
        Command::ResetPassword(command) => Some(command.code.0),
        _ => None,
    };
    let country = attack.country();
    attack.wait_for(|| country.read(&country.leader(attack.target.home)?, code_in).flatten()).await
}
