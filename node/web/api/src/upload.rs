//! Uploads that are streamed into the blob store, because they are too large for memory.

use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use http_body_util::BodyExt;
use mpss_cluster::blobs::{BlobError, StagedBlob};
use mpss_core::accounting::import::not_stored;
use mpss_http::{ErrorCode, Problem};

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

/// Streams the body into an uncommitted blob. The timeout applies to each frame, not to the whole upload.
pub async fn store_blob(
    api: &ApiState,
    (mut body, announced): (Body, Option<u64>),
    bytes_max: u64,
) -> Result<StagedBlob, Problem> {
    let context = &api.context;
    let failed = |error: BlobError| Problem::from(not_stored(context, &error));
    if announced.is_some_and(|bytes| bytes > bytes_max) {
        return Err(failed(BlobError::TooLarge { bytes_max }));
    }
    let mut draft = context.replica.blobs().begin(bytes_max).await.map_err(failed)?;
    loop {
        let frame = tokio::select! {
            biased;
            frame = body.frame() => frame,
            () = context.env.clock.sleep(api.options.body_timeout) => return Err(ErrorCode::BodyIncomplete.into()),
        };
        let Some(frame) = frame else { return draft.finish().await.map_err(failed) };
        if let Ok(data) = frame.map_err(|_| ErrorCode::BodyIncomplete)?.into_data() {
            draft.write(&data).await.map_err(failed)?;
        }
    }
}
