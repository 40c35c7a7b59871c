//! HTTP client of the sandbox.

use std::time::Duration;

use mpss_client::{Client, Request, Response};
use mpss_server::development;
use serde_json::{Value, json};

use crate::command_line::Failure;
use crate::sandbox::Exchange;

/// Timeout of one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// Client of a running sandbox.
pub(super) struct SandboxClient {
    client: Client,
    url: String,
}

impl SandboxClient {
    pub(super) fn new(url: &str) -> Result<Self, Failure> {
        let url = url.trim_end_matches('/').to_owned();
        // A new name per run keeps idempotency keys of different runs apart.
        let mut name = crate::command_line::pepper();
        name.truncate(16);
        Ok(Self { client: development::client(format!("conformance-{name}")), url })
    }

    /// Returns the description of the sandbox: its SP, product and subscribers.
    pub(super) async fn sandbox(&self) -> Result<Value, Failure> {
        let found = self.client.probe(&self.url, Request::get("/sandbox"), REQUEST_TIMEOUT).await;
        let found = found.map_err(|reason| Failure::usage(format!("{}: {reason}", self.url)))?;
        if found.is_success() && found.body["sp_id"].is_string() {
            Ok(found.body)
        } else {
            Err(Failure::usage(format!("{}: not a sandbox: {found}", self.url)))
        }
    }

    /// Sets the fault profile at `/sandbox/{what}`, for the SP's requests or for its webhooks.
    pub(super) async fn set_faults(&self, what: &str, variant: Value) -> Result<(), Failure> {
        let path = format!("/sandbox/{what}");
        expect_success(&path, self.send(Request::put(&path, variant)).await?).map(|_| ())
    }

    /// Returns the exchanges numbered above `after`, and the number of the last one.
    pub(super) async fn exchanges(&self, after: u64) -> Result<(Vec<Exchange>, u64), Failure> {
        let path = format!("/sandbox/traffic?after={after}");
        let response = expect_success(&path, self.send(Request::get(&path)).await?)?;
        let exchanges = serde_json::from_value(response.body["exchanges"].clone());
        let exchanges = exchanges.map_err(|error| Failure::start(format!("{path}: {error}")))?;
        Ok((exchanges, response.body["last"].as_u64().unwrap_or(after)))
    }

    /// Resends the webhooks of `orders` in the named variant and returns the SP's response status and body.
    pub(super) async fn resend_webhooks(&self, orders: &[String], variant: &str) -> Result<(u64, Value), Failure> {
        let body = json!({ "orders": orders, "as": variant });
        let response = expect_success("/sandbox/webhooks", self.send(Request::post("/sandbox/webhooks", body)).await?)?;
        Ok((response.body["status"].as_u64().unwrap_or_default(), response.body["response"].clone()))
    }

    pub(super) async fn send<T>(&self, request: Request<T>) -> Result<Response, Failure> {
        Ok(self.client.send(std::slice::from_ref(&self.url), &request).await?)
    }

    /// Posts a task to the SP's test driver.
    pub(super) async fn post_task(&self, driver: &str, task: &Value) -> Result<(), String> {
        let (url, path) = split(driver).ok_or_else(|| "expected an http or https URL".to_owned())?;
        let response = self.client.post(&[url.to_owned()], path, task).await?;
        if response.is_success() { Ok(()) } else { Err(response.to_string()) }
    }
}

/// Splits a URL into origin and path.
fn split(url: &str) -> Option<(&str, &str)> {
    let origin = url.find("://")? + "://".len();
    let end = url[origin..].find('/').map_or(url.len(), |end| origin + end);
    Some((&url[..end], &url[end..]))
}

fn expect_success(what: &str, response: Response) -> Result<Response, Failure> {
    if response.is_success() { Ok(response) } else { Err(Failure::start(format!("{what}: {response}"))) }
}

#[cfg(test)]
mod tests {
    use super::split;

    #[test]
    fn url_splits_into_origin_and_path() {
        assert_eq!(split("http://127.0.0.1:9/driver?a=b"), Some(("http://127.0.0.1:9", "/driver?a=b")));
        assert_eq!(split("https://sp.example"), Some(("https://sp.example", "")));
        assert_eq!(split("nowhere"), None);
    }
}
