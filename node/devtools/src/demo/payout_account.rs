//! Bank accounts for the SPs of the demo and the sandbox, which are admitted without an application.

use mpss_api_types::{Client, Response};
use mpss_domain::accounting::terms::CustodyAccount;
use serde_json::json;

use crate::command_line::Failure;

/// The bank of every such SP.
pub(super) const BANK: &str = "示例银行";

/// Returns an SP's account number: the digits of its id.
pub(super) fn number_of(sp: &str) -> String {
    sp.chars().filter(char::is_ascii_digit).collect()
}

/// Returns the account from which each province of the demo pays.
pub(super) fn custody_account() -> CustodyAccount {
    CustodyAccount { name: "示例支付平台".to_owned(), bank: BANK.to_owned(), number: "3602000001".to_owned() }
}

/// Sets the payout account of `sp`, and the province's custody account if it has none. Returns the last response.
pub(crate) async fn enter(caller: &Client, nodes: &[String], sp: &str) -> Result<Response, Failure> {
    const POLICY: &str = "/v1/accounting-policy";
    let account = json!({ "bank": BANK, "number": number_of(sp) });
    let mut response = caller.put(nodes, &format!("/v1/sps/{sp}/payout-account"), &account).await?;
    if response.is_success() && caller.get(nodes, POLICY).await?.body["custody_account"]["name"] == "" {
        response = caller.put(nodes, POLICY, &json!({ "custody_account": custody_account() })).await?;
    }
    Ok(response)
}
