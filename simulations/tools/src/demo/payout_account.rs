//! Bank accounts for the SPs of the demo and the sandbox, which are admitted without an application.

use mpss_client::{AccountingPolicyDocument, Client, CustodyAccountDocument, Response, endpoints};
use mpss_domain::ProvinceId;
use mpss_domain::accounting::terms::CustodyAccount;
use mpss_partners::bank::custody_account_number;

use crate::command_line::Failure;

/// The bank of every such SP.
pub(super) const BANK: &str = "示例银行";

/// Returns an SP's account number: the digits of its id.
pub(super) fn number_of(sp: &str) -> String {
    sp.chars().filter(char::is_ascii_digit).collect()
}

/// Returns a province's account at the simulated bank.
pub(super) fn custody_account(province: ProvinceId) -> CustodyAccount {
    CustodyAccount {
        name: "示例支付平台".to_owned(), bank: BANK.to_owned(), number: custody_account_number(province)
    }
}

/// Sets the payout account of `sp`, and the province's custody account if it has none. Returns the last response.
pub(crate) async fn enter(
    caller: &Client,
    nodes: &[String],
    province: ProvinceId,
    sp: &str,
) -> Result<Response, Failure> {
    let mut response = caller.send(nodes, &endpoints::set_payout_account(sp, BANK, &number_of(sp))).await?;
    if response.is_success()
        && caller.send(nodes, &endpoints::accounting_policy()).await?.body["custody_account"]["name"] == ""
    {
        let CustodyAccount { name, bank, number } = custody_account(province);
        let custody_account = Some(CustodyAccountDocument { name, bank, number });
        let policy = AccountingPolicyDocument { custody_account, ..AccountingPolicyDocument::default() };
        response = caller.send(nodes, &endpoints::set_accounting_policy(&policy)).await?;
    }
    Ok(response)
}
