//! Bank accounts for the SPs of the demo and the sandbox, which are admitted without an application.

use mpss_api_types::{AccountingPolicyDocument, Client, CustodyAccountDocument, Response, endpoints};
use mpss_domain::accounting::terms::CustodyAccount;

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
    let mut response = caller.send(nodes, &endpoints::set_payout_account(sp, BANK, &number_of(sp))).await?;
    if response.is_success()
        && caller.send(nodes, &endpoints::accounting_policy()).await?.body["custody_account"]["name"] == ""
    {
        let CustodyAccount { name, bank, number } = custody_account();
        let custody_account = Some(CustodyAccountDocument { name, bank, number });
        let policy = AccountingPolicyDocument { custody_account, ..AccountingPolicyDocument::default() };
        response = caller.send(nodes, &endpoints::set_accounting_policy(&policy)).await?;
    }
    Ok(response)
}
