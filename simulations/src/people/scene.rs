//! Test data of a run: products on sale, and subscribers by province.

use mpss_core::amount::yuan;
use mpss_domain::products::Application;
use mpss_domain::{NumberPlan, ProvinceId};
use mpss_routing::subscribers_of;
use serde_json::{Value, json};

use super::api_session::{Answer, ApiSession, Body, Question};
use super::sp_signing;

/// Initial payment password of all subscribers.
pub(crate) const PASSWORD: &str = "482913";
/// Price of every product, in fen.
pub(super) const PRICE: i64 = 200;
/// Opening balance of every subscriber, in fen.
const ENDOWMENT: i64 = 20_000;
/// Time in which an SP must respond, in ms.
const DELIVERY_DEADLINE_MS: u64 = 10_000;

/// A product on sale.
#[derive(Debug, Clone)]
pub struct Goods {
    /// Its id.
    pub product: String,
    /// The province that sells it.
    pub province: ProvinceId,
    /// `local`, `roaming` or `national`.
    pub scope: &'static str,
    /// Application type.
    pub application: Application,
    /// `true` for a lottery with draws.
    pub draws: bool,
}

/// A subscriber.
#[derive(Debug, Clone)]
pub struct Person {
    /// The phone number.
    pub msisdn: String,
    /// The home province.
    pub home: ProvinceId,
    /// The stored-value account.
    pub account: String,
}

/// Products on sale, and subscribers.
#[derive(Debug, Clone, Default)]
pub struct Scene {
    /// Products on sale. The first of each province and scope is the busiest.
    pub goods: Vec<Goods>,
    /// Subscribers, province by province.
    pub people: Vec<Person>,
}

async fn must(
    session: &ApiSession,
    province: ProvinceId,
    path: &str,
    key: &str,
    body: Value,
) -> Result<Answer, String> {
    let question = Question {
        who: "operator".to_owned(),
        flow: "set_up",
        province,
        method: "POST",
        path: path.to_owned(),
        key: key.to_owned(),
        body: Body::Json(body),
    };
    let answer = session.ask(&question).await;
    let answer = answer.ok_or_else(|| format!("{province} {path}: no response during setup"))?;
    if answer.is_done() { Ok(answer) } else { Err(format!("{province} {path}: {} {}", answer.status, answer.body)) }
}

/// Admits an SP and publishes its product. The first word of `name` selects the SP's behaviour.
///
/// # Errors
/// Returns an error if a request is refused or gets no response.
pub async fn set_out(
    session: &ApiSession,
    province: ProvinceId,
    name: &str,
    scope: &'static str,
    application: Application,
) -> Result<Goods, String> {
    let sp = json!({ "name": name, "notice_url": format!("http://{name}") });
    let sp = must(session, province, "/v1/sps", &format!("sp-{province}-{name}"), sp).await?.text("sp_id");
    must(session, province, &format!("/v1/sps/{sp}/keys"), &format!("key-{sp}"), sp_signing::key_request(&sp)).await?;
    let terms = json!({
        "sp_id": sp, "title": name, "application": application.name(), "scope": scope, "price": yuan(PRICE),
        "delivery_deadline_ms": DELIVERY_DEADLINE_MS,
    });
    let key = format!("up-{province}-{name}");
    let product = must(session, province, "/v1/products", &key, terms).await?.text("product_id");
    let review = json!({ "decision": "approve" });
    must(session, province, &format!("/v1/products/{product}/review"), &format!("r-{product}"), review).await?;
    must(session, province, &format!("/v1/products/{product}/publish"), &format!("p-{product}"), json!({})).await?;
    Ok(Goods { product, province, scope, application, draws: false })
}

/// Opens and funds the virtual accounts of `people` subscribers of a province, here or at the UPP.
///
/// # Errors
/// Returns an error if a request is refused or gets no response.
pub async fn move_in(
    session: &ApiSession,
    plan: &NumberPlan,
    home: ProvinceId,
    people: usize,
) -> Result<Vec<Person>, String> {
    let mut moved_in = Vec::new();
    for msisdn in subscribers_of(plan, home).take(people) {
        let at_upp = session.country().plan().upp_accounts.contains(&home);
        if at_upp {
            session.country().rails().upp().open_purse(msisdn);
        }
        let msisdn = msisdn.to_string();
        let open = json!({ "msisdn": msisdn, "kind": "virtual", "payment_password": PASSWORD });
        let account = must(session, home, "/v1/accounts", &format!("open-{msisdn}"), open).await?.text("account_id");
        if !at_upp {
            let top_up = json!({ "method": "cash", "amount": yuan(ENDOWMENT) });
            must(session, home, &format!("/v1/accounts/{account}/top-ups"), &format!("top-{msisdn}"), top_up).await?;
        }
        moved_in.push(Person { msisdn, home, account });
    }
    Ok(moved_in)
}
