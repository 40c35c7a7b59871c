//! Account pages: balances, limits, freezing, unfreezing and closing, each with the payment password.

use askama::Template;
use mpss_channels::http::ApiProblem;
use mpss_domain::Msisdn;
use serde_json::{Value, json};

use crate::page::Page;
use crate::view::{Account, Anything, Subscriber};
use crate::visit::{Shown, Visit};

#[derive(Template)]
#[template(path = "portal/subscriber/accounts.html")]
struct Accounts {
    p: Page,
    accounts: Vec<Account>,
    /// The account that a form was about, and the form: it is shown open, with its error.
    about: String,
    form: &'static str,
}

/// A change of an account that needs the payment password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Change {
    Limits,
    Freeze,
    Thaw,
    Close,
}

impl Change {
    const fn form(self) -> &'static str {
        match self {
            Self::Limits => "limits",
            Self::Freeze => "freeze",
            Self::Thaw => "thaw",
            Self::Close => "close",
        }
    }
}

impl Visit {
    /// The accounts of whoever has signed in, the virtual one first.
    pub(super) async fn accounts_of(&self, msisdn: Msisdn) -> Result<Vec<Account>, ApiProblem> {
        let found = self.api().get::<Subscriber>(&["subscribers", &msisdn.to_string()], &[]).await;
        let mut accounts = found?.accounts;
        // The one that is used most comes first.
        accounts
            .sort_by_key(|account| ["virtual", "communication", "bank"].iter().position(|kind| *kind == account.kind));
        Ok(accounts)
    }
}

pub(super) async fn show(visit: Visit) -> Shown {
    let msisdn = visit.must_be_subscriber()?;
    page(&visit, msisdn, None).await
}

async fn page(visit: &Visit, msisdn: Msisdn, why: Option<(&ApiProblem, Change)>) -> Shown {
    let accounts = visit.told(visit.accounts_of(msisdn).await)?;
    let (p, status) = visit.page_with(visit.t("账户", "Accounts"), "/accounts", why.map(|(why, _)| why));
    let form = why.map_or("", |(_, change)| change.form());
    Ok(visit.shows(status, &Accounts { p, accounts, about: visit.id().to_owned(), form }))
}

pub(super) async fn set_limits(visit: Visit) -> Shown {
    change(visit, Change::Limits).await
}

pub(super) async fn freeze(visit: Visit) -> Shown {
    change(visit, Change::Freeze).await
}

pub(super) async fn thaw(visit: Visit) -> Shown {
    change(visit, Change::Thaw).await
}

pub(super) async fn close(visit: Visit) -> Shown {
    change(visit, Change::Close).await
}

async fn change(visit: Visit, change: Change) -> Shown {
    let msisdn = visit.must_be_subscriber()?;
    let own = visit.told(visit.accounts_of(msisdn).await)?;
    if !own.iter().any(|account| account.account_id == visit.id()) {
        return Ok(visit.nowhere());
    }
    match carry_out(&visit, msisdn, change).await {
        Ok(Anything {}) => Ok(visit.goes_to("/accounts")),
        Err(why) => page(&visit, msisdn, Some((&why, change))).await,
    }
}

async fn carry_out(visit: &Visit, msisdn: Msisdn, change: Change) -> Result<Anything, ApiProblem> {
    let (api, account, form) = (visit.api(), visit.id(), &visit.form);
    let key = visit.request_key(&msisdn.to_string())?;
    let mut body: Value = json!({ "payment_password": form.get("payment_password") });
    match change {
        Change::Limits => {
            for limit in ["daily_limit", "per_payment_limit"] {
                body[limit] = form.get(limit).into();
            }
            api.patch(&["accounts", account], &key, &body).await
        }
        Change::Freeze => {
            if let Some(day) = form.said("thaw_on") {
                body["until"] = format!("{day}T00:00:00+08:00").into();
            }
            api.post(&["accounts", account, "freeze"], &key, Some(&body)).await
        }
        Change::Thaw => api.post(&["accounts", account, "unfreeze"], &key, Some(&body)).await,
        Change::Close => api.post(&["accounts", account, "close"], &key, Some(&body)).await,
    }
}
