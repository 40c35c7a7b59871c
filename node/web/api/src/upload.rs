//! Uploads, which are streamed into the blob store within their sender's quota.

use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use http_body_util::BodyExt;
use mpss_cluster::DiskSpace;
use mpss_cluster::blobs::{BlobError, StagedBlob};
use mpss_core::accounting::import::not_stored;
use mpss_core::caller::{Caller, CallerIdentity, CallerRequest};
use mpss_core::request_error::accepted;
use mpss_domain::Command;
use mpss_domain::command::ReserveUpload;
use mpss_domain::support::work_orders::Customer;
use mpss_http::{ErrorCode, Problem};

use crate::access::MIB;
use crate::api_request::ApiRequest;
use crate::api_state::ApiState;

/// Returns a request without its body, and the unread body with its announced length in bytes.
pub async fn split(api: &ApiState, request: Request) -> Result<(ApiRequest, (Body, Option<u64>)), Problem> {
    let (mut parts, body) = request.into_parts();
    let announced = parts.headers.remove(CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
    let call = ApiRequest::from_request(Request::from_parts(parts, Body::empty()), api).await?;
    Ok((call, (body, announced)))
}

/// Checks that the body has no content encoding.
pub fn check_uncompressed(call: &ApiRequest) -> Result<(), Problem> {
    let encodings = call.headers().get_all(CONTENT_ENCODING);
    if encodings.iter().any(|encoding| !encoding.as_bytes().eq_ignore_ascii_case(b"identity")) {
        return Err(Problem::field(ErrorCode::UnsupportedMediaType, "content-encoding", "send the file uncompressed"));
    }
    Ok(())
}

/// The space that an upload has reserved.
struct Reservation {
    /// `None` for the operator's staff, who have no quota.
    by: Option<Customer>,
    mib: u32,
}

impl Reservation {
    fn new(caller: &Caller) -> Self {
        let by = match &caller.identity {
            CallerIdentity::Subscriber(msisdn) => Some(Customer::Subscriber(*msisdn)),
            CallerIdentity::Sp(sp) => Some(Customer::Merchant(*sp)),
            _ => caller.principal().and_then(|user| user.sp).map(Customer::Merchant),
        };
        Self { by, mib: 0 }
    }

    /// Extends the reservation to `bytes` in all.
    async fn extend(&mut self, api: &ApiState, bytes: u64) -> Result<(), Problem> {
        let mib = u32::try_from(bytes.div_ceil(MIB as u64)).unwrap_or(u32::MAX);
        let Some(by) = self.by.filter(|_| mib > self.mib) else { return Ok(()) };
        // An encrypted blob is copied once.
        if api.context.replica.disk_space().upload_room() / 2 < bytes {
            let detail = format!(
                "uploads are paused until this node has {} times replication.disk_reserve_bytes free; payments are not affected",
                DiskSpace::UPLOAD_RESERVES
            );
            return Err(Problem::detailed(ErrorCode::DiskSpaceLow, detail));
        }
        let command = Command::ReserveUpload(ReserveUpload { by, mib: mib - self.mib });
        // Not a staff command, so that it needs no permission of its own.
        accepted(Box::pin(api.context.propose(&CallerRequest::without_id(Caller::ANONYMOUS), command)).await?)?;
        self.mib = mib;
        Ok(())
    }
}

/// Streams the body into an uncommitted blob. The timeout applies to each frame, not to the whole upload.
pub async fn store_blob(
    api: &ApiState,
    caller: &Caller,
    (mut body, announced): (Body, Option<u64>),
    bytes_max: u64,
) -> Result<StagedBlob, Problem> {
    let context = &api.context;
    let failed = |error: BlobError| Problem::from(not_stored(context, &error));
    if announced.is_some_and(|bytes| bytes > bytes_max) {
        return Err(failed(BlobError::TooLarge { bytes_max }));
    }
    let mut reservation = Reservation::new(caller);
    reservation.extend(api, announced.unwrap_or(0).max(1)).await?;
    let mut received = 0;
    let mut draft = context.replica.blobs().begin(bytes_max).await.map_err(failed)?;
    loop {
        let frame = tokio::select! {
            biased;
            frame = body.frame() => frame,
            () = context.env.clock.sleep(api.options.body_timeout) => return Err(ErrorCode::BodyIncomplete.into()),
        };
        let Some(frame) = frame else { return draft.finish().await.map_err(failed) };
        if let Ok(data) = frame.map_err(|_| ErrorCode::BodyIncomplete)?.into_data() {
            received += data.len() as u64;
            reservation.extend(api, received).await?;
            draft.write(&data).await.map_err(failed)?;
        }
    }
}
