//! Account opening (开户). A number's first account is opened by SMS, which proves possession of the phone. Signed-in
//! subscribers open further accounts here.

use askama::Template;
use mpss_api::ApiProblem;
use mpss_api_types::{OpenAccountRequest, endpoints};
use mpss_domain::Msisdn;

use crate::lang::Lang;
use crate::layout::Layout;
use crate::request::{PageRequest, PageResult};

/// Account kinds opened on this page. Bank accounts are opened by binding a card.
const KINDS: [&str; 2] = ["virtual", "communication"];

#[derive(Template)]
#[template(path = "portal/subscriber/open.html")]
struct OpenAccountPage {
    p: Layout,
    guest: bool,
    /// The SMS service number.
    service: String,
    /// Account kinds that the subscriber does not have yet.
    kinds: Vec<&'static str>,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, request.subscriber(), None).await
}

async fn render(request: &PageRequest, msisdn: Option<Msisdn>, problem: Option<&ApiProblem>) -> PageResult {
    let accounts = match msisdn {
        Some(msisdn) => request.or_error_page(request.accounts_of(msisdn).await)?,
        None => Vec::new(),
    };
    let has = |kind: &str| accounts.iter().any(|account| account.kind == kind && account.status != "closed");
    let kinds = KINDS.into_iter().filter(|kind| !has(kind)).collect();
    let (p, status) = request.layout_with_error(request.t("开通账户", "Open an account"), "/open", problem);
    let service = request.portal.context.settings.smpp.source.clone();
    Ok(request.render(status, &OpenAccountPage { p, guest: msisdn.is_none(), service, kinds }))
}

pub(super) async fn open(request: PageRequest) -> PageResult {
    let msisdn = request.require_subscriber()?;
    let number = msisdn.to_string();
    let done = async {
        let mut body = OpenAccountRequest::new(&number, request.form.get("kind"), request.form.get("payment_password"));
        body.language = Some(if request.lang == Lang::English { "en" } else { "zh" }.into());
        request.api().call(endpoints::open_account(&body).with_key(request.idempotency_key(&number)?)).await
    };
    match done.await {
        Ok(_) => Ok(request.redirect("/accounts")),
        Err(problem) => render(&request, Some(msisdn), Some(&problem)).await,
    }
}
