//! Account pages: balances, limits, the default account, freezing, unfreezing and closing, each with the payment password.

use askama::Template;
use mpss_api::ApiProblem;
use mpss_client::compliance::automatic_limits::{self, AutomaticLimitResponse};
use mpss_client::{AccountResponse, ChangeAccountRequest, SubscriberResponse, WithdrawRequest, endpoints};
use mpss_corporate::pages::staff::coverage;
use mpss_domain::Msisdn;
use mpss_pages::form::Fields;
use mpss_pages::layout::{FormError, Layout, yuan};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{AccountKind, AccountStatus};

/// The kinds of account, in the order in which pages list them.
pub(super) const KINDS: [AccountKind; 3] = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];

/// The fields whose input a form keeps after an error.
const KEPT: [&str; 4] = ["amount", "per_payment_limit", "daily_limit", "unfreeze_on"];

#[derive(Template)]
#[template(path = "portal/subscriber/accounts.html")]
struct Accounts {
    p: Layout,
    accounts: Vec<AccountResponse>,
    default_kind: AccountKind,
    /// The account whose form was submitted. That form is shown expanded, with its error.
    about: String,
    form: &'static str,
    /// The submitted values of [`KEPT`].
    input: Fields,
    /// Whether the code for a withdrawal has been sent.
    is_code_sent: bool,
    /// Whether wallets can move to the UPP.
    has_upp: bool,
    /// The notice that a company pays the phone bill, if one does.
    coverage: Option<String>,
    /// The automatic limit, if the subscriber has a grade.
    automatic: Option<AutomaticLimitResponse>,
}

impl Accounts {
    /// Returns `true` if the form `name` of `account` was submitted.
    fn is_submitted(&self, account: &AccountResponse, name: &str) -> bool {
        self.about == account.account_id.as_str() && self.form == name
    }

    /// Returns `true` if a withdrawal has a card to go to.
    fn has_card(&self) -> bool {
        self.accounts.iter().any(|account| account.kind == AccountKind::Bank && account.status != AccountStatus::Closed)
    }

    /// Returns the submitted value of a limit, or else the current one.
    fn limit(&self, account: &AccountResponse, name: &str) -> String {
        if self.is_submitted(account, "limits") {
            return self.input.get(name).to_owned();
        }
        let per_payment = account.own_per_payment_limit.unwrap_or(account.per_payment_limit);
        if name == "daily_limit" { account.chosen_daily_limit() } else { per_payment }.to_string()
    }
}

/// A change of an account that needs the payment password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Change {
    Limits,
    Freeze,
    Unfreeze,
    MakeDefault,
    Migrate,
    Withdraw,
    Close,
}

impl Change {
    const fn form(self) -> &'static str {
        match self {
            Self::Limits => "limits",
            Self::Freeze => "freeze",
            Self::Unfreeze => "unfreeze",
            Self::MakeDefault => "make-default",
            Self::Migrate => "migration",
            Self::Withdraw => "withdraw",
            Self::Close => "close",
        }
    }
}

/// Returns the subscriber's accounts, wallet first.
pub(super) async fn accounts_of(request: &PageRequest, msisdn: Msisdn) -> Result<Vec<AccountResponse>, ApiProblem> {
    Ok(subscriber_of(request, msisdn).await?.accounts)
}

/// Returns the subscriber, with the wallet as the first account.
pub(super) async fn subscriber_of(request: &PageRequest, msisdn: Msisdn) -> Result<SubscriberResponse, ApiProblem> {
    let mut subscriber = request.api().call(endpoints::subscriber(&msisdn.to_string())).await?;
    // Most used first.
    subscriber.accounts.sort_by_key(|account| KINDS.iter().position(|kind| *kind == account.kind));
    Ok(subscriber)
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let msisdn = request.require_subscriber()?;
    render(&request, msisdn, None).await
}

async fn render(request: &PageRequest, msisdn: Msisdn, problem: Option<(&ApiProblem, Change)>) -> PageResult {
    let SubscriberResponse { accounts, default_kind, .. } =
        request.or_error_page(subscriber_of(request, msisdn).await)?;
    let failure = problem.map(|(problem, _)| problem).filter(|problem| problem.code != "sms_code_needed");
    let is_code_sent = problem.is_some() && (failure.is_none() || request.form.non_empty("sms_code").is_some());
    let input = KEPT.into_iter().map(|name| (name.to_owned(), request.form.get(name).to_owned())).collect();
    let (mut p, status) = request.layout_with_error(request.t("账户", "Accounts"), "/accounts", failure);
    if let Some(error) = p.error.as_mut().filter(|error| error.code == "closing_refund_too_large") {
        let limit = request.policies(|policies| policies.accounts().closing_refund_max);
        let limit = yuan(limit);
        let (chinese, english) =
            (format!("销户退款限额为30天内{limit}。"), format!(". The limit is {limit} in 30 days."));
        error.text = format!("{}{}", error.text.trim_end_matches('.'), request.t(chinese.as_str(), english.as_str()));
    }
    if let Some(error) = p.error.as_mut().filter(|error| error.field == "until") {
        let text = request.t("请选择今天之后的日期。", "Choose a day after today.");
        *error = FormError::new("unfreeze_on", text, &error.code);
    }
    let form = problem.map_or("", |(_, change)| change.form());
    let has_upp = request.portal.has_upp();
    let (about, coverage) = (request.id().to_owned(), Box::pin(coverage::notice(request, msisdn)).await);
    let mut automatic = None;
    if request.read_own(|state, own| state.limit_assessment(own).map(drop)).is_some() {
        // The accounts show the limit that applies, so they remain useful without its explanation.
        automatic = request.api().call(automatic_limits::of_subscriber(&msisdn.to_string())).await.ok();
    }
    Ok(request.render(
        status,
        &Accounts { p, accounts, default_kind, about, form, input, is_code_sent, has_upp, coverage, automatic },
    ))
}

pub(super) async fn set_limits(request: PageRequest) -> PageResult {
    change(request, Change::Limits).await
}

pub(super) async fn freeze(request: PageRequest) -> PageResult {
    change(request, Change::Freeze).await
}

pub(super) async fn unfreeze(request: PageRequest) -> PageResult {
    change(request, Change::Unfreeze).await
}

pub(super) async fn make_default(request: PageRequest) -> PageResult {
    change(request, Change::MakeDefault).await
}

pub(super) async fn migrate(request: PageRequest) -> PageResult {
    change(request, Change::Migrate).await
}

pub(super) async fn withdraw(request: PageRequest) -> PageResult {
    change(request, Change::Withdraw).await
}

pub(super) async fn close(request: PageRequest) -> PageResult {
    change(request, Change::Close).await
}

async fn change(request: PageRequest, change: Change) -> PageResult {
    let msisdn = request.require_subscriber()?;
    let own = request.or_error_page(accounts_of(&request, msisdn).await)?;
    if !own.iter().any(|account| account.account_id.as_str() == request.id()) {
        return Ok(request.not_found());
    }
    match call_api(&request, msisdn, change).await {
        Ok(_) => Ok(request.redirect("/accounts")),
        Err(problem) => render(&request, msisdn, Some((&problem, change))).await,
    }
}

async fn call_api(request: &PageRequest, msisdn: Msisdn, change: Change) -> Result<AccountResponse, ApiProblem> {
    let account = request.id();
    let form = &request.form;
    let password = request.form.get("payment_password");
    let call = match change {
        Change::Limits => {
            let [daily_limit, per_payment_limit] =
                ["daily_limit", "per_payment_limit"].map(|name| Some(form.get(name).into()));
            let payment_password = password.into();
            let body =
                ChangeAccountRequest { payment_password, new_payment_password: None, daily_limit, per_payment_limit };
            endpoints::change_account(account, &body)
        }
        Change::Freeze => {
            let until = form.non_empty("unfreeze_on").map(|day| format!("{day}T00:00:00+08:00"));
            endpoints::freeze_account(account, password, until)
        }
        Change::Unfreeze => endpoints::unfreeze_account(account, password),
        Change::MakeDefault => endpoints::set_default_account(account, password),
        Change::Migrate => endpoints::migrate_wallet(account, password),
        Change::Withdraw => {
            let body = WithdrawRequest {
                amount: form.get("amount").into(),
                payment_password: password.into(),
                sms_code: form.non_empty("sms_code").map(Into::into),
            };
            endpoints::withdraw_balance(account, &body)
        }
        Change::Close => endpoints::close_account(account, password),
    };
    request.api().call(call.with_key(request.idempotency_key(&msisdn.to_string())?)).await
}
