//! The payout of a wallet's balance to its owner, who may have left the number.

use mpss_domain::accounts::{AccountKind, AccountStatus};
use mpss_domain::staff::{Holder, Permission};
use mpss_domain::{Msisdn, State};
use mpss_http::ErrorCode;
use mpss_pages::builder::Cell;
use mpss_pages::layout::FormError;
use mpss_pages::task::input::{choice, hidden, phone, secret, text, yuan};
use mpss_pages::task::{Options, Scope, Task};

/// The payee that the form names by phone number, and the API by account.
const WALLET: &str = "wallet";

pub(super) fn claim_balance() -> Task {
    let bank_account = [
        text("name", "户名", "Account holder")
            .hint("已实名的用户须与实名姓名一致。", "For a verified owner, this must be the verified name."),
        text("bank", "开户银行", "Bank"),
        secret("number", "银行账号", "Account number"),
    ];
    let payee = choice("to", "退至", "Pay to", Options::new(payees))
        .when(["bank"], bank_account)
        .when([WALLET], [phone("wallet_number", "认领人现用的手机号码", "The claimant's current number").local()]);
    Task::new("claim_balance", "余额认领", "Pay out the balance")
        .intro(
            "请先在运营商的客户资料中核对认领人的身份和使用该号码的期间。财务复核通过后出款。",
            "First check the claimant's identity and period of ownership in the operator's customer records. The money is paid after finance approves.",
        )
        .preface(|page, scope| {
            let read = |state: &State| state.account(scope.link.get("id").parse().ok()?).map(|row| (row.msisdn, row.available));
            if let Some((msisdn, balance)) = scope.request.read_local(Permission::BalanceClaim, read) {
                page.facts(vec![
                    (scope.lang.t("手机号码", "Phone number"), Cell::text(msisdn.masked())),
                    (scope.lang.t("可认领余额", "Balance"), Cell::yuan(balance)),
                ]);
            }
        })
        .inputs([hidden("id"), yuan("amount", "认领金额", "Amount"), payee])
        .finish(|body, scope| {
            if body["to"] == WALLET {
                body["to"] = wallet_of(scope, body["wallet_number"].as_str().unwrap_or_default())?.into();
            }
            Ok(())
        })
}

/// Returns the payees that the wallet of the link can have. A current owner has only the bank card.
fn payees(scope: &Scope<'_>) -> Vec<(String, String)> {
    let lang = scope.lang;
    let read = |state: &State| {
        let wallet = state.account(scope.link.get("id").parse().ok()?)?;
        let former_owner = state.former_owner_of(wallet.id);
        let current_card = || account_of(state, wallet.msisdn, AccountKind::Bank);
        let card = former_owner.map_or_else(current_card, |owner| owner.card.map(|card| card.to_string()));
        let mut all =
            Vec::from_iter(card.map(|id| (id, lang.t("本人绑定的银行卡", "The owner's linked card").to_owned())));
        if former_owner.is_some() {
            all.push(("bank".to_owned(), lang.t("本人的其他银行账户", "Another bank account of the owner").to_owned()));
            all.push((
                WALLET.to_owned(),
                lang.t("本人现用号码的钱包", "The wallet of the owner's current number").to_owned(),
            ));
            let agents = state.tokens().filter(|token| token.is_valid_at(state.now())).filter_map(|token| {
                let is_agent = matches!(token.created.holder, Holder::Channel { daily_cash_limit } if daily_cash_limit.is_positive());
                is_agent.then_some(token.created.name)
            });
            all.extend(agents.map(|name| {
                (format!("agent:{name}"), lang.t(format!("现金，代理点 {name}"), format!("Cash, at the agent {name}")))
            }));
        }
        Some(all)
    };
    scope.request.read_local(Permission::BalanceClaim, read).unwrap_or_default()
}

/// Returns the id of a number's account of this kind, unless it is a closed wallet.
fn account_of(state: &State, msisdn: Msisdn, kind: AccountKind) -> Option<String> {
    let accounts = state.subscriber(msisdn)?.accounts.into_iter().flatten().filter_map(|id| state.account(id));
    let mut usable =
        accounts.filter(|row| row.kind == kind && (kind == AccountKind::Bank || row.status != AccountStatus::Closed));
    usable.next().map(|row| row.id.to_string())
}

fn wallet_of(scope: &Scope<'_>, number: &str) -> Result<String, FormError> {
    let msisdn = Msisdn::parse_lenient(number);
    // The result tells the agent whether this number has a wallet.
    msisdn.into_iter().for_each(|msisdn| scope.request.audit_subscriber_read(msisdn));
    let read = |state: &State| account_of(state, msisdn?, AccountKind::StoredValue);
    scope.request.read_local(Permission::BalanceClaim, read).ok_or_else(|| {
        let text = scope
            .lang
            .t("该号码在本省没有钱包，请先开通。", "This number has no wallet in this province. Open one first.");
        FormError::new("wallet_number", text, ErrorCode::InvalidValue.code())
    })
}
