//! Keys that a merchant's requests are signed with. Only public ones are entered here: a secret has no business in a form.

use askama::Template;
use mpss_channels::http::ApiProblem;
use serde_json::json;

use crate::page::Page;
use crate::view::{Anything, Key, Keys};
use crate::visit::{Shown, Visit};

#[derive(Template)]
#[template(path = "portal/merchant/keys.html")]
struct OwnKeys {
    p: Page,
    keys: Vec<Key>,
    /// As it was filled in.
    key_id: String,
    algorithm: String,
    public_key: String,
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    let (_, sp) = visit.must_be_of_sp()?;
    let Keys { keys } = visit.told(visit.api().get(&["sps", &sp.to_string(), "keys"], &[]).await)?;
    let (p, status) = visit.page_with(visit.t("密钥", "Keys"), "/sp/keys", why);
    let filled = |name: &str| visit.form.get(name).to_owned();
    let (key_id, algorithm, public_key) = (filled("key_id"), filled("algorithm"), filled("public_key"));
    Ok(visit.shows(status, &OwnKeys { p, keys, key_id, algorithm, public_key }))
}

pub(super) async fn add(visit: Visit) -> Shown {
    act(visit, &["key_id", "algorithm", "public_key"], &["keys"]).await
}

pub(super) async fn end(visit: Visit) -> Shown {
    act(visit, &["key_id"], &["keys", "end"]).await
}

async fn act(visit: Visit, fields: &[&str], action: &[&str]) -> Shown {
    let (name, sp) = visit.must_be_of_sp()?;
    let sp = sp.to_string();
    let body = fields.iter().map(|field| ((*field).to_owned(), json!(visit.form.get(field)))).collect();
    let done = async {
        let key = visit.request_key(&name)?;
        visit.api().post::<Anything>(&[&["sps", &sp], action].concat(), &key, Some(&body)).await
    };
    match done.await {
        Ok(Anything {}) => Ok(visit.goes_to("/sp/keys")),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
