//! Honest subscribers who recover their accounts. They show that the steps which stop an attacker can be passed.

use mpss_client::endpoints;

use super::attack::Attack;
use super::recovery::{AGENT, Holder, ID_DOCUMENT, Presence};
use crate::oracle::takeovers::NEW_PASSWORD;
use crate::workload::fixtures::PASSWORD;

/// Reports a lost phone, gets a new SIM, has the password reset at an outlet, and pays again.
pub(super) async fn recover_from_loss(attack: &Attack) -> Option<()> {
    let owner = Holder::new(attack).await?;
    attack.succeed(AGENT, &owner.report_loss()).await?;
    owner.change_sim().await?;
    attack.succeed(AGENT, &owner.identity_check(Presence::InPerson, Some(ID_DOCUMENT))).await?;
    let seen = owner.sms_count();
    let approval = owner.request_approved(&owner.reset_password()).await?;
    let code = owner.code_after(seen).await??;
    owner.read_as_staff(&approval).await?;
    attack.succeed(&owner.msisdn, &owner.set_password(code, None, NEW_PASSWORD)).await?;
    owner.try_invalid_code(code).await?;
    owner.request_approved(&owner.lift_loss_report()).await?;

    let old_password = endpoints::create_session(&owner.msisdn, PASSWORD);
    owner.expect_refusal(attack.name, &old_password, "wrong_password").await?;
    let order = attack.agreed_order(&owner.msisdn).with_field("payment_password", NEW_PASSWORD);
    attack.succeed(&owner.msisdn, &order).await.map(drop)
}

/// Has staff unlock the password.
pub(super) async fn have_password_unlocked(attack: &Attack) -> Option<()> {
    let owner = Holder::new(attack).await?;
    owner.lock_password().await?;
    attack.succeed(AGENT, &owner.identity_check(Presence::ByPhone, Some(ID_DOCUMENT))).await?;
    owner.request_approved(&owner.unlock_password()).await?;
    attack.sign_in(&owner.msisdn).await.map(drop)
}

/// Unlocks the password by self-service, and then sets a new one.
pub(super) async fn use_self_service(attack: &Attack) -> Option<()> {
    let owner = Holder::new(attack).await?;
    let msisdn = owner.msisdn.as_str();
    owner.lock_password().await?;
    let code = owner.request_code(msisdn).await??;
    attack.succeed(msisdn, &owner.unlock_by_code(code, Some(ID_DOCUMENT))).await?;
    attack.sign_in(msisdn).await?;
    let code = owner.request_code(msisdn).await??;
    attack.succeed(msisdn, &owner.set_password(code, Some(ID_DOCUMENT), NEW_PASSWORD)).await?;
    attack.succeed(msisdn, &endpoints::create_session(msisdn, NEW_PASSWORD)).await.map(drop)
}
