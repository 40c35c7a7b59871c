//! Codes and numbers as people type them.

use mpss_core::staff::{StaffAuth, built_in};
use mpss_domain::Command;
use mpss_domain::staff::users::{ChangeUser, UserChange};
use mpss_secrets::staff_keys::digest;

use super::*;

#[tokio::test(start_paused = true)]
async fn sign_in_accepts_a_capitalized_name_and_a_grouped_code() {
    const PASSWORD: &str = "correct horse battery";
    let api = TestApi::open().await;
    let (name, model) = ("ning".parse().unwrap(), built_in::AUDITOR.name.parse().unwrap());
    let mut grant = api.node.context.replica.read(|state| state.staff_user(model).unwrap().grant.clone());
    grant.company_account = None;
    let change = UserChange::Add(grant, digest("invitation"));
    api.node.propose(Command::ChangeUser(Box::new(ChangeUser { name, change }))).await;
    let staff = StaffAuth::new(api.node.context.clone());
    let recovery = staff.enrol(name, "invitation", PASSWORD, "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ").await.unwrap();
    let (first, second) = recovery[0].split_at(8);
    // The one-time code is that of the virtual clock's start.
    for (key, code) in [("one-time", "080 811".to_owned()), ("recovery", format!("{first}-{second}"))] {
        api.post("/v1/staff-sessions", key, json!({"name": "Ning", "password": PASSWORD, "code": code})).await.is(200);
    }
}
