//! SPs of the demo and the sandbox are admitted without an application, so they get their bank account apart.

use serde_json::json;

use super::{Answer, Caller};
use crate::command_line::Failure;

/// The bank of every such SP.
pub(super) const BANK: &str = "示例银行";

/// The number of an SP's account: the digits of its id.
pub(super) fn number_of(sp: &str) -> String {
    sp.chars().filter(char::is_ascii_digit).collect()
}

/// Has two people enter the account of `sp`; gives the last answer. `None` under rules that keep no accounts.
pub(crate) async fn enter(caller: &Caller, nodes: &[String], sp: &str) -> Result<Option<Answer>, Failure> {
    let path = format!("/v1/sps/{sp}/payout-account");
    let asked =
        caller.replace(nodes, &path, &json!({ "bank": BANK, "number": number_of(sp), "by": "finance-1" })).await?;
    if !asked.is_done() {
        return Ok(Some(asked).filter(|asked| asked.code() != "not_yet"));
    }
    let approval = json!({ "decision": "approve", "by": "finance-2" });
    caller.post(nodes, &format!("{path}/approval"), &approval).await.map(Some)
}
