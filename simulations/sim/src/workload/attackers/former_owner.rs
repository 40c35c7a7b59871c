//! The former owner of a phone number, who still has the password and a session.

use mpss_client::{Request, endpoints};
use serde_json::json;

use super::attack::Attack;
use crate::external::ISMP_KEY;
use crate::oracle::attacks::PRIVACY;
use crate::workload::fixtures::PASSWORD;

const NEXT_OWNERS_PASSWORD: &str = "739164";

/// Gives a number up, and then tries to spend and to read its next owner's money.
pub(super) async fn use_old_credentials(attack: &Attack) -> Option<()> {
    let (msisdn, _) = attack.subscriber().await?;
    let session = attack.sign_in(&msisdn).await?;
    // The SMS about the opening and the top-up must arrive while the line exists.
    attack.sms(&msisdn, 1).await?;
    let event = *attack.random.pick(&["terminated", "new_owner", "new_number"]);
    let new_number = (event == "new_number").then(|| attack.number());
    let mut report = Request::post("/v1/ismp/line-events", json!({ "msisdn": msisdn, "event": event, "sequence": 1 }));
    if let Some(new_number) = &new_number {
        report = report.with_field("new_msisdn", new_number.as_str());
    }
    attack.succeed("ismp", &report.signed(&ISMP_KEY)).await?;

    // The old password must be useless even if the next owner has no account.
    let account = attack.open_funded(&msisdn, NEXT_OWNERS_PASSWORD).await;
    attack.send(attack.name, &attack.order(&msisdn, PASSWORD)).await?;
    let read = endpoints::account(&account?).header("authorization", format!("Bearer {session}"));
    if attack.send(attack.name, &read).await?.is_success() {
        attack.report(PRIVACY, &format!("the former owner of {msisdn} reads the next owner's account"));
    }
    if let Some(new_number) = &new_number {
        attack.fail(attack.name, &attack.order(new_number, PASSWORD), "phone_not_proven").await?;
    }
    Some(())
}
