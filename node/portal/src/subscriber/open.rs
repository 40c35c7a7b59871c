//! Opening accounts (开户). The first one of a number is opened by a text from that phone, which proves whose it is; more of
//! them by whoever has signed in.

use askama::Template;
use mpss_channels::http::ApiProblem;
use mpss_domain::Msisdn;
use serde_json::json;

use crate::page::Page;
use crate::table::Lang;
use crate::view::Anything;
use crate::visit::{Shown, Visit};

/// Kinds that are opened here; a bank account comes with its card.
const KINDS: [&str; 2] = ["virtual", "communication"];

#[derive(Template)]
#[template(path = "portal/subscriber/open.html")]
struct Open {
    p: Page,
    guest: bool,
    /// The number that texts are sent to.
    service: String,
    /// Kinds that can still be opened.
    kinds: Vec<&'static str>,
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, visit.subscriber(), None).await
}

async fn page(visit: &Visit, msisdn: Option<Msisdn>, why: Option<&ApiProblem>) -> Shown {
    let accounts = match msisdn {
        Some(msisdn) => visit.told(visit.accounts_of(msisdn).await)?,
        None => Vec::new(),
    };
    let has = |kind: &str| accounts.iter().any(|account| account.kind == kind && account.status != "closed");
    let kinds = KINDS.into_iter().filter(|kind| !has(kind)).collect();
    let (p, status) = visit.page_with(visit.t("开通账户", "Open an account"), "/open", why);
    let service = visit.portal.context.settings.smpp.source.clone();
    Ok(visit.shows(status, &Open { p, guest: msisdn.is_none(), service, kinds }))
}

pub(super) async fn open(visit: Visit) -> Shown {
    let msisdn = visit.must_be_subscriber()?;
    let number = msisdn.to_string();
    let done = async {
        let body = json!({
            "msisdn": number, "kind": visit.form.get("kind"), "payment_password": visit.form.get("payment_password"),
            "language": if visit.lang == Lang::English { "en" } else { "zh" },
        });
        visit.api().post::<Anything>(&["accounts"], &visit.request_key(&number)?, Some(&body)).await
    };
    match done.await {
        Ok(Anything {}) => Ok(visit.goes_to("/accounts")),
        Err(why) => page(&visit, Some(msisdn), Some(&why)).await,
    }
}
