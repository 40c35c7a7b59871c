//! Forwarding of cluster status and membership requests to this province's leader.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use mpss_cluster::{Member, ReplicaStatus};
use mpss_http::validation::request_id::IDEMPOTENCY_KEY;
use mpss_http::{ErrorCode, Problem};
use mpss_routing::PeerCall;
use mpss_routing::http::{NoReply, NodeLink};

use crate::api_request::{ApiRequest, HandlerResult};

/// Marks a request that a node forwarded to its leader. It is not forwarded again.
pub const TO_LEADER: HeaderName = HeaderName::from_static("mpss-to-leader");

/// Returns the leader, unless it is this node or is unknown.
pub fn remote_leader(status: &ReplicaStatus) -> Option<&Member> {
    status.leader.filter(|leader| *leader != status.node).and_then(|leader| status.voters.get(&leader))
}

/// The client for requests to the current leader.
pub struct LeaderLink {
    link: Arc<dyn NodeLink>,
    timeout: Duration,
}

impl LeaderLink {
    pub(crate) fn new(link: Arc<dyn NodeLink>, timeout: Duration) -> Self {
        Self { link, timeout }
    }

    /// Forwards the request to `leader` and returns its response.
    pub async fn forward(&self, call: &ApiRequest, leader: &Member) -> HandlerResult {
        let none = || Problem::detailed(ErrorCode::Unavailable, "the leader of this province cannot be reached");
        if call.headers().contains_key(TO_LEADER) {
            return Err(none());
        }
        let mut headers = vec![(TO_LEADER.as_str().to_owned(), "1".to_owned())];
        for name in [CONTENT_TYPE, IDEMPOTENCY_KEY] {
            if let Some(Ok(value)) = call.headers().get(&name).map(HeaderValue::to_str) {
                headers.push((name.as_str().to_owned(), value.to_owned()));
            }
        }
        let mut passed = PeerCall {
            method: call.method().as_str().to_owned(),
            path: call.target().to_owned(),
            headers,
            body: call.body.clone(),
        };
        mpss_core::traces::propagate(&mut passed);
        let reply = match self.link.send(&leader.http_url, &passed, self.timeout).await {
            Ok(reply) => reply,
            Err(NoReply::NotSent) => return Err(none()),
            Err(NoReply::Unknown) => return Err(ErrorCode::OutcomeUnknown.into()),
        };
        let status = StatusCode::from_u16(reply.status).map_err(|_| none())?;
        let media = reply.header(CONTENT_TYPE.as_str()).and_then(|media| HeaderValue::from_str(media).ok());
        let mut response = Response::new(Body::from(reply.body));
        *response.status_mut() = status;
        let media = media.unwrap_or(HeaderValue::from_static("application/json"));
        response.headers_mut().insert(CONTENT_TYPE, media);
        Ok(response)
    }
}
