//! Webhook client for service providers: batched delivery and cancellation notifications, and bill queries.
//!
//! `POST {webhook_url}` `{"webhooks":[…]}` → `{"results":[{"order_id","result":"accepted"|"refused"}]}`. An order that is
//! missing from the response is retried with the same notification id. Entries for other orders are ignored.
//!
//! Requests are signed with the platform's key, if one is configured (`webhook_signing.rs`). Each notification carries
//! the number of its event, so that webhooks and the SP's event feed form one sequence.
//!
//! Bill queries go to the same URL: `{"bill_query":{…}}` →
//! `{"bill":{"status":"due"|"paid"|"unknown","amount","payer","period","customer"}}`. `amount` is present if the bill
//! is due.

use std::time::Duration;

use mpss_runtime::BoxFuture;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::NoResponse;
use super::tls::ClientTls;
use super::webhook_policy::{Destination, ForbiddenUrl, NameCheck, WebhookPolicy, parse_url};
use super::webhook_signing::WebhookSigner;

/// Maximum number of idle connections per host. One aggregator may serve hundreds of SPs that are notified at once.
const IDLE_CONNECTIONS_MAX: usize = 256;

/// Type of a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WebhookKind {
    /// The order is paid and should be delivered.
    Deliver,
    /// The order is void: it must not be delivered, or its delivery must be undone.
    Cancel,
}

/// A notification to an SP about one order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Webhook {
    /// Notification id, stable across retries.
    pub webhook_id: String,
    /// Number of the corresponding event in the SP's feed; absent for notifications that predate event numbers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event_number: Option<u64>,
    /// Type of the notification.
    pub kind: WebhookKind,
    /// Id of the order.
    pub order_id: String,
    /// The SP's own number for the order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// Id of the SP.
    pub sp_id: String,
    /// Id of the product.
    pub product_id: String,
    /// Title of the product.
    pub title: String,
    /// Application of the product, such as `lottery`.
    pub application: &'static str,
    /// Quantity ordered.
    pub quantity: u32,
    /// Amount in yuan, with two decimals.
    pub amount: String,
    /// Number of the bill that the order pays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bill_number: Option<String>,
    /// Id of the lottery draw that the bet is for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub draw_id: Option<String>,
    /// Shipping recipient; only in delivery notifications.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recipient: Option<ShippingRecipient>,
    /// Code of the serving province: two digits.
    pub serving_province: String,
    /// The buyer's number with the middle digits masked.
    pub msisdn_masked: String,
    /// Deadline for the SP's response, in RFC 3339 format.
    pub deliver_by: String,
}

/// Recipient of a shipment.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub struct ShippingRecipient {
    /// Recipient's name.
    pub name: String,
    /// Phone number for the carrier.
    pub phone: String,
    /// Postal address.
    pub address: String,
}

impl std::fmt::Debug for ShippingRecipient {
    /// Masks all personal data, because debug output ends up in logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ShippingRecipient(******)")
    }
}

/// An SP's response for one order.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct WebhookResult {
    /// Id of the order.
    pub order_id: String,
    /// `accepted` or `refused`; any other value counts as no response.
    pub result: String,
}

/// A query for a bill.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillQuery {
    /// Id of the SP that issued the bill.
    pub sp_id: String,
    /// Id of the product through which the bill is paid.
    pub product_id: String,
    /// The bill number.
    pub bill_number: String,
}

/// Status of a bill at its SP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BillStatus {
    /// Unpaid.
    Due,
    /// Paid, here or elsewhere.
    Paid,
    /// There is no such bill.
    Unknown,
}

/// An SP's response to a bill query.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillResponse {
    /// Status of the bill.
    pub status: BillStatus,
    /// Amount due in yuan, with two decimals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<String>,
    /// Customer name for display, masked as the SP sees fit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payer: Option<String>,
    /// Billing period, in the SP's format.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub period: Option<String>,
    /// The SP's customer number, stable across bills. A subscriber who has paid one bill of this customer with the
    /// password can pay the next without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub customer: Option<String>,
}

impl BillResponse {
    /// The response for a bill that does not exist.
    pub const UNKNOWN: Self =
        Self { status: BillStatus::Unknown, amount: None, payer: None, period: None, customer: None };
}

/// Client of SPs' webhook endpoints.
pub trait SpGateway: Send + Sync + 'static {
    /// Sends `webhooks` to the SP at `url` and returns its per-order responses.
    fn notify<'a>(
        &'a self,
        url: &'a str,
        webhooks: Vec<Webhook>,
    ) -> BoxFuture<'a, Result<Vec<WebhookResult>, NoResponse>>;

    /// Queries the SP at `url` for a bill.
    fn bill<'a>(&'a self, url: &'a str, query: BillQuery) -> BoxFuture<'a, Result<BillResponse, NoResponse>>;
}

/// Calls SPs with JSON over HTTP.
#[derive(Debug, Clone)]
pub struct HttpSpGateway {
    restricted: reqwest::Client,
    unrestricted: reqwest::Client,
    timeout: Duration,
    policy: WebhookPolicy,
    signing: Option<WebhookSigner>,
}

impl HttpSpGateway {
    /// Creates a gateway with a per-request `timeout`. Requests are signed if `signing` is given.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(
        timeout: Duration,
        signing: Option<WebhookSigner>,
        policy: WebhookPolicy,
        tls: &ClientTls,
    ) -> Result<Self, reqwest::Error> {
        let builder = || tls.http(timeout).pool_max_idle_per_host(IDLE_CONNECTIONS_MAX);
        Ok(Self {
            restricted: builder().dns_resolver(policy.clone()).build()?,
            unrestricted: builder().build()?,
            timeout,
            policy,
            signing,
        })
    }

    async fn post<A: DeserializeOwned>(&self, url: &str, body: &impl Serialize) -> Result<A, NoResponse> {
        let url = parse_url(url)?;
        // Behind a proxy, the client resolves only the proxy's own name.
        let client = match (self.policy.check_parsed(&url)?, self.policy.name_check) {
            (Destination::Restricted, NameCheck::OnConnect) => &self.restricted,
            (Destination::Restricted, NameCheck::BeforeProxy) => {
                #[expect(clippy::disallowed_methods, reason = "the simulator replaces this gateway")]
                let checked = tokio::time::timeout(self.timeout, self.policy.check_name(&url)).await;
                checked.unwrap_or(Err(ForbiddenUrl::Unresolved))?;
                &self.unrestricted
            }
            (Destination::Restricted, NameCheck::ByProxy) | (Destination::Exempt, _) => &self.unrestricted,
        };
        let Some(signing) = &self.signing else { return super::read_json(client.post(url).json(body)).await };
        let body = serde_json::to_vec(body).expect("the request serialises to JSON");
        let headers = signing.headers(&url, &body);
        super::read_json(client.post(url).headers(headers).body(body)).await
    }
}

#[derive(Serialize)]
struct NotifyRequest {
    webhooks: Vec<Webhook>,
}

#[derive(Deserialize)]
struct NotifyResponse {
    results: Vec<WebhookResult>,
}

#[derive(Serialize)]
struct BillQueryRequest {
    bill_query: BillQuery,
}

#[derive(Deserialize)]
struct BillQueryResponse {
    bill: BillResponse,
}

impl SpGateway for HttpSpGateway {
    fn notify<'a>(
        &'a self,
        url: &'a str,
        webhooks: Vec<Webhook>,
    ) -> BoxFuture<'a, Result<Vec<WebhookResult>, NoResponse>> {
        Box::pin(async move {
            let results: NotifyResponse = self.post(url, &NotifyRequest { webhooks }).await?;
            Ok(results.results)
        })
    }

    fn bill<'a>(&'a self, url: &'a str, bill_query: BillQuery) -> BoxFuture<'a, Result<BillResponse, NoResponse>> {
        Box::pin(async move {
            let response: BillQueryResponse = self.post(url, &BillQueryRequest { bill_query }).await?;
            Ok(response.bill)
        })
    }
}
