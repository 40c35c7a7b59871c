//! Test data of a run: products on sale, and subscribers by province.

use std::ops::Range;

use mpss_client::{OpenAccountRequest, ProductRequest, Request, endpoints};
use mpss_core::amount::yuan;
use mpss_domain::products::Application;
use mpss_domain::{NumberPlan, ProvinceId};
use mpss_routing::subscribers_of;
use mpss_steps::sp_signing;

use super::api_session::{ApiSession, ClientRequest, ClientResponse};

/// Initial payment password of all subscribers.
pub(crate) const PASSWORD: &str = "482913";
/// Price of every product, in fen.
pub(super) const PRICE: i64 = 200;
/// Opening balance of every subscriber, in fen.
pub(super) const OPENING_BALANCE: i64 = 20_000;
/// Time in which an SP must respond, in ms.
const DELIVERY_DEADLINE_MS: u32 = 10_000;

/// A product on sale.
#[derive(Debug, Clone)]
pub struct SimProduct {
    /// Its id.
    pub product: String,
    /// The id of its SP.
    pub sp: String,
    /// The id of the vending machine that sells it, if it has one.
    pub machine: Option<String>,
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
pub struct SimSubscriber {
    /// The phone number.
    pub msisdn: String,
    /// The home province.
    pub home: ProvinceId,
    /// The stored-value account.
    pub account: String,
}

/// Products on sale, and subscribers.
#[derive(Debug, Clone, Default)]
pub struct Fixtures {
    /// Products on sale. The first of each province and scope is the busiest.
    pub products: Vec<SimProduct>,
    /// Subscribers, province by province.
    pub subscribers: Vec<SimSubscriber>,
}

impl Fixtures {
    /// Moves all but the first `count` subscribers of each province to new fixtures with all products, and keeps only the
    /// busiest products.
    pub(crate) fn split_off(&mut self, count: usize) -> Self {
        let mut rest = Self { products: self.products.clone(), subscribers: Vec::new() };
        self.products.clear();
        for product in &rest.products {
            if !self.products.iter().any(|kept| kept.province == product.province && kept.scope == product.scope) {
                self.products.push(product.clone());
            }
        }
        for subscriber in std::mem::take(&mut self.subscribers) {
            let kept = self.subscribers.iter().filter(|kept| kept.home == subscriber.home).count();
            if kept < count { &mut self.subscribers } else { &mut rest.subscribers }.push(subscriber);
        }
        rest
    }
}

/// Sends a request as a built-in user with the permission, until it has a response. A refusal is an error.
pub(crate) async fn post_expecting_success<T>(
    session: &ApiSession,
    province: ProvinceId,
    key: &str,
    request: &Request<T>,
) -> Result<ClientResponse, String> {
    let path = &request.path;
    let response = session.send(&ClientRequest::new("operator", "set_up", province, key, request)).await;
    let response = response.ok_or_else(|| format!("{province} {path}: no response during setup"))?;
    if response.is_success() {
        Ok(response)
    } else {
        Err(format!("{province} {path}: {} {}", response.status, response.body))
    }
}

/// Admits an SP and publishes its product. The first word of `name` selects the SP's behaviour.
///
/// # Errors
/// Returns an error if a request is refused or gets no response.
pub async fn create_product(
    session: &ApiSession,
    province: ProvinceId,
    name: &str,
    scope: &'static str,
    application: Application,
) -> Result<SimProduct, String> {
    let admit = endpoints::admit_sp(name, &format!("http://{name}"));
    let sp = post_expecting_success(session, province, &format!("sp-{province}-{name}"), &admit).await?.text("sp_id");
    post_expecting_success(session, province, &format!("key-{sp}"), &sp_signing::key_request(&sp)).await?;
    let mut terms = ProductRequest::new(&sp, name, application.name(), scope, yuan(PRICE));
    terms.delivery_deadline_ms = Some(DELIVERY_DEADLINE_MS);
    let (key, upload) = (format!("up-{province}-{name}"), endpoints::upload_product(&terms));
    let product = post_expecting_success(session, province, &key, &upload).await?.text("product_id");
    post_expecting_success(session, province, &format!("r-{product}"), &endpoints::approve_product(&product)).await?;
    post_expecting_success(session, province, &format!("p-{product}"), &endpoints::publish_product(&product)).await?;
    Ok(SimProduct { product, sp, machine: None, province, scope, application, draws: false })
}

/// Opens and funds the virtual accounts of the numbers at these positions in a province, here or at the UPP.
///
/// # Errors
/// Returns an error if a request is refused or gets no response.
pub async fn create_subscribers(
    session: &ApiSession,
    plan: &NumberPlan,
    home: ProvinceId,
    positions: Range<usize>,
) -> Result<Vec<SimSubscriber>, String> {
    let mut created = Vec::new();
    for msisdn in subscribers_of(plan, home).take(positions.end).skip(positions.start) {
        let at_upp = session.country().plan().upp_accounts.contains(&home);
        if at_upp {
            session.country().rails().upp().open_account(msisdn);
        }
        let msisdn = msisdn.to_string();
        let open = endpoints::open_account(&OpenAccountRequest::new(&msisdn, "virtual", PASSWORD));
        let account = post_expecting_success(session, home, &format!("open-{msisdn}"), &open).await?.text("account_id");
        if !at_upp {
            let top_up = endpoints::top_up_in_cash(&account, &yuan(OPENING_BALANCE));
            post_expecting_success(session, home, &format!("top-{msisdn}"), &top_up).await?;
        }
        created.push(SimSubscriber { msisdn, home, account });
    }
    Ok(created)
}
