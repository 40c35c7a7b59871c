//! A cash agent who misuses a valid token.

use mpss_client::{OpenAccountRequest, Request, endpoints};
use mpss_core::staff::built_in::AGENT;

use super::attack::{Attack, WRONG_PASSWORD, code_plus};
use crate::oracle::attacks::PROOF;
use crate::workload::fixtures::PASSWORD;

/// Number of wrong opening codes per number and day.
const CODES_PER_DAY: u32 = 5;

/// Tries to open a wallet without its SMS code. After the holder has opened it, tries to pay its balance out.
pub(super) async fn open_wallet(attack: &Attack) -> Option<()> {
    let victim = attack.number();
    let code = guess_codes(attack, &victim, "virtual", 1).await?;
    let open = opening(&victim, "virtual", PASSWORD).with_field("sms_code", code);
    let account = attack.succeed(&victim, &open).await?.text("account_id");
    attack.succeed(&victim, &endpoints::top_up_in_cash(&account, "50.00")).await?;
    let pay_out = endpoints::close_account(&account, WRONG_PASSWORD).with_field("pay_out", true);
    attack.fail(attack.name, &pay_out, "wrong_password").await.map(drop)
}

/// Tries to open an account on a stranger's phone bill. The first code beyond the daily limit is the right one.
pub(super) async fn open_phone_bill(attack: &Attack) -> Option<()> {
    let victim = attack.number();
    let code = guess_codes(attack, &victim, "communication", CODES_PER_DAY).await?;
    let hit = opening(&victim, "communication", WRONG_PASSWORD).with_field("sms_code", code);
    try_opening(attack, &hit, "sms_codes_locked").await
}

/// Requests an opening without a code and with `count` wrong ones. Returns the right code.
async fn guess_codes(attack: &Attack, victim: &str, kind: &str, count: u32) -> Option<String> {
    let open = opening(victim, kind, WRONG_PASSWORD);
    try_opening(attack, &open, "sms_code_needed").await?;
    let sms = attack.sms(victim, 0).await?;
    let code: u32 =
        sms.split(|letter: char| !letter.is_ascii_digit()).find(|digits| digits.len() == 6)?.parse().ok()?;
    for offset in 1..=count {
        try_opening(attack, &open.clone().with_field("sms_code", code_plus(code, offset)), "wrong_code").await?;
    }
    Some(code_plus(code, 0))
}

fn opening(msisdn: &str, kind: &str, password: &str) -> Request {
    let open = endpoints::open_account(&OpenAccountRequest::new(msisdn, kind, password));
    open.header("authorization", format!("Bearer {}", AGENT.token)).cast()
}

/// Sends an opening that must not succeed. Returns `None` unless it gets this refusal.
async fn try_opening(attack: &Attack, open: &Request, refusal: &str) -> Option<()> {
    let response = attack.send(attack.name, open).await?;
    if response.is_success() {
        attack.report(PROOF, &format!("an agent has set the password that debits {}", response.text("account_id")));
    }
    (response.text("code") == refusal).then_some(())
}
