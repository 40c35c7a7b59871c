//! Attachments of work orders and disputes, and scans of documents: their validation, storage in the blob store, and
//! download.

use axum::body::Body;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use axum::response::Response;
use mpss_client::encoded;
use mpss_client::support::work_orders::AttachmentInfo;
use mpss_cluster::blobs::{BlobError, BlobId};
use mpss_core::accounting::import::not_stored;
use mpss_domain::base::notation::{file_text, without_byte_order_mark};
use mpss_domain::support::notes::Attachment;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem};
use sha2::{Digest, Sha256};

use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;
use crate::upload;

const TEXT: &str = "text/plain";

/// Returns the media type of an accepted file and its extensions, the usual one first.
fn detect(file: &[u8]) -> Option<(&'static str, &'static [&'static str])> {
    let is_text = || {
        let is_printable = |letter: char| !letter.is_control() || letter.is_ascii_whitespace();
        std::str::from_utf8(file).map(file_text).is_ok_and(|text| !text.is_empty() && text.chars().all(is_printable))
    };
    Some(match file {
        [0x89, b'P', b'N', b'G', b'\r', b'\n', 0x1a, b'\n', ..] => ("image/png", &["png"][..]),
        [0xff, 0xd8, 0xff, ..] => ("image/jpeg", &["jpg", "jpeg"][..]),
        [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => ("image/gif", &["gif"][..]),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => ("image/webp", &["webp"][..]),
        // Servers put a byte order mark or line breaks before a PDF file, and readers skip them.
        _ if without_byte_order_mark(file.trim_ascii_start()).trim_ascii_start().starts_with(b"%PDF-") => {
            ("application/pdf", &["pdf"][..])
        }
        // Not `csv`: a spreadsheet would evaluate a stranger's formulas.
        _ if is_text() => (TEXT, &["txt"][..]),
        _ => return None,
    })
}

/// Returns the name without directories, and with an extension under which the reader's system opens the file as what it
/// is.
fn file_name(given: &str, extensions: &[&str]) -> String {
    let name = given.rsplit(['/', '\\']).next().unwrap_or(given);
    let extension = name.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase());
    if extension.is_some_and(|extension| extensions.contains(&extension.as_str())) {
        name.to_owned()
    } else {
        format!("{name}.{}", extensions[0])
    }
}

/// Validates an upload, whose body is the file and whose query has its `name`. Stores nothing.
pub fn describe(call: &ApiRequest) -> Result<Attachment, Problem> {
    let own = call.parts.uri.query().unwrap_or_default().split('&').filter(|part| part.starts_with("name="));
    let query = mpss_http::query::Query::read(&own.collect::<Vec<_>>().join("&"), &["name"])?;
    let name = text::text("name", query.required("name")?, text::TITLE_CHARS_MAX)?;
    upload::check_uncompressed(call)?;
    let bytes = u32::try_from(call.body.len()).ok().filter(|bytes| *bytes <= Attachment::BYTES_MAX);
    let bytes = bytes.ok_or(ErrorCode::BodyTooLarge)?;
    let (media_type, extensions) = detect(&call.body).ok_or_else(|| {
        Problem::detailed(
            ErrorCode::UnsupportedMediaType,
            "attach a PNG, JPEG, GIF, WebP or PDF file, or text in UTF-8",
        )
    })?;
    let blob = Sha256::digest(&call.body).into();
    Ok(Attachment { blob, name: file_name(&name, extensions), media_type: media_type.to_owned(), bytes })
}

/// Validates an upload like [`describe`], and stores it on a majority of the replicas, so that a command may refer to it.
///
/// A blob that no command refers to is deleted only after some minutes, so check first that the command will be accepted.
pub async fn store(api: &ApiState, call: &ApiRequest) -> Result<Attachment, Problem> {
    let (attachment, blobs) = (describe(call)?, api.context.replica.blobs());
    let failed = |error: BlobError| Problem::from(not_stored(&api.context, &error));
    let bytes = u64::from(attachment.bytes);
    let staged =
        Box::pin(upload::store_blob(api, &call.caller, (call.body.clone().into(), Some(bytes)), bytes)).await?;
    let id = Box::pin(staged.keep()).await.map_err(failed)?;
    api.context.alarms.report_part(mpss_domain::alarms::AlarmCode::DiskFailed, "new blobs", None);
    Box::pin(blobs.replicate(id)).await.map_err(failed)?;
    Ok(attachment)
}

/// Like [`store`], for the scan of a document, which is a picture or a PDF file.
pub async fn store_scan(api: &ApiState, call: &ApiRequest) -> Result<Attachment, Problem> {
    if detect_scan(&call.body).is_none() {
        return Err(ErrorCode::ScanUnsupported.into());
    }
    store(api, call).await
}

/// Checks that `blob` is a stored scan, and keeps it on a majority of the replicas, so that a command may refer to it.
/// Returns `name` with the extension of the contents.
///
/// Other blobs are refused, so that the digest of a bank's statement cannot be used to read it as a document.
pub async fn keep_scan(api: &ApiState, blob: BlobId, name: &str) -> Result<String, Problem> {
    let blobs = api.context.replica.blobs();
    let missing = || Problem::new(ErrorCode::ScanNotUploaded).with_field("documents.sha256");
    let failed = |error: BlobError| match error {
        BlobError::Missing => missing(),
        error => not_stored(&api.context, &error).into(),
    };
    if Box::pin(blobs.open(blob)).await.map_err(failed)?.bytes() > Attachment::BYTES_MAX.into() {
        return Err(missing());
    }
    let extensions = detect_scan(&Box::pin(blobs.read(blob)).await.map_err(failed)?).ok_or_else(missing)?;
    Box::pin(blobs.replicate(blob)).await.map_err(failed)?;
    Ok(file_name(name, extensions))
}

/// Returns the extensions of a picture or a PDF file.
fn detect_scan(file: &[u8]) -> Option<&'static [&'static str]> {
    detect(file).filter(|(media_type, _)| *media_type != TEXT).map(|(_, extensions)| extensions)
}

/// Returns the media type of a stored file that is a picture. Its extension has been made to match its contents.
pub fn picture_type(name: &str) -> Option<&'static str> {
    match name.rsplit_once('.')?.1.to_ascii_lowercase().as_str() {
        "png" => Some("image/png"),
        "jpg" | "jpeg" => Some("image/jpeg"),
        "gif" => Some("image/gif"),
        "webp" => Some("image/webp"),
        _ => None,
    }
}

/// Responds with the file as an `application/octet-stream` download, so that no browser renders it in our origin.
pub async fn serve(api: &ApiState, blob: BlobId, name: &str) -> HandlerResult {
    let blob = Box::pin(api.context.replica.blobs().read(blob)).await;
    let file = blob.map_err(|error| Problem::detailed(ErrorCode::Unavailable, error.to_string()))?;
    let response = Response::builder()
        .header(CONTENT_TYPE, "application/octet-stream")
        .header(CONTENT_DISPOSITION, format!("attachment; filename*=UTF-8''{}", encoded(name)))
        .header(X_CONTENT_TYPE_OPTIONS, "nosniff");
    response.body(Body::from(file)).map_err(|_| ErrorCode::Internal.into())
}

/// Returns the description of an attachment in a response.
pub fn info(attachment: &Attachment) -> AttachmentInfo {
    let Attachment { name, media_type, bytes, .. } = attachment.clone();
    AttachmentInfo { name, media_type, bytes }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn type_and_extension_follow_the_contents() {
        let cases: [(&[u8], &str, Option<&str>); 12] = [
            (b"\x89PNG\r\n\x1a\n\0", "C:\\Users\\li\\receipt.PNG", Some("image/png receipt.PNG")),
            (b"\xff\xd8\xff\xe0", "../photo", Some("image/jpeg photo.jpg")),
            (b"%PDF-1.7", "setup.exe", Some("application/pdf setup.exe.pdf")),
            (b"\xef\xbb\xbf%PDF-1.7\n%\xe2\xe3", "bill.pdf", Some("application/pdf bill.pdf")),
            (b"\r\n%PDF-1.7\n%\xe2\xe3", "bill.pdf", Some("application/pdf bill.pdf")),
            (b"\xef\xbb\xbf\n%PDF-1.4", "bill.pdf", Some("application/pdf bill.pdf")),
            (b"MZ\x90\0%PDF-1.7", "bill.pdf", None),
            (b"\xef\xbb\xbfpaid\r\n\x1a", "log.txt", Some("text/plain log.txt")),
            (b"<script>\r\n", "page.html", Some("text/plain page.html.txt")),
            (b"MZ\x90\0", "receipt.png", None),
            (b"PK\x03\x04", "receipt.txt", None),
            (b"", "empty.txt", None),
        ];
        for (file, name, expected) in cases {
            let found = detect(file).map(|(media_type, known)| format!("{media_type} {}", file_name(name, known)));
            assert_eq!(found.as_deref(), expected, "{name}");
        }
    }
}
