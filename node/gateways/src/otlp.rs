//! The client of an OpenTelemetry collector: OTLP over HTTP, with Protocol Buffers.

use std::time::Duration;

use mpss_traces::Batch;
use reqwest::header::CONTENT_TYPE;

use crate::NoResponse;
use crate::tls::ClientTls;

/// The sender of spans to one URL.
#[derive(Debug, Clone)]
pub struct Collector {
    client: reqwest::Client,
    url: String,
}

impl Collector {
    /// Creates a sender for `url`, which includes the path.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be built.
    pub fn new(url: &str, timeout: Duration, tls: &ClientTls) -> Result<Self, reqwest::Error> {
        Ok(Self { client: tls.http(timeout).build()?, url: url.to_owned() })
    }

    /// Posts `batch`, without retrying, and returns the number of its spans that the collector has rejected.
    ///
    /// # Errors
    /// Returns [`NoResponse`] unless the response is 2xx.
    pub async fn export(&self, batch: Batch) -> Result<u64, NoResponse> {
        let request = self.client.post(&self.url).header(CONTENT_TYPE, "application/x-protobuf").body(batch.body);
        Ok(Batch::rejected_spans(&crate::read_body(request).await?).min(batch.spans))
    }
}
