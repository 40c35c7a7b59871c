//! Multipart forms. The fields before the file are read and checked like any form; the file is streamed and never
//! buffered whole.

use std::time::Duration;

use axum::body::Body;
use futures::channel::oneshot;
use futures::{FutureExt, StreamExt, stream};
use multer::Multipart;

use crate::form::{FIELDS_MAX, Fields};

/// Name of the file field.
pub(crate) const FILE: &str = "file";
/// Timeout of a request with a file, which must suffice for a photo from a phone.
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// The stream of an uploaded file.
pub struct Upload(multer::Field<'static>);

impl Upload {
    /// Returns the name that the browser gave; old ones include the directory, which is removed.
    pub(crate) fn file_name(&self) -> &str {
        self.0.file_name().and_then(|path| path.rsplit(['/', '\\']).next()).unwrap_or_default()
    }

    /// Returns the content as a stream.
    pub fn into_body(self) -> Body {
        Body::from_stream(self.0)
    }
}

/// Returns the fields before the file, and the file. Returns `None` if the form is malformed or the file does not start
/// within about `bytes_max`.
pub(crate) async fn read(content_type: &str, body: Body, bytes_max: usize) -> Option<(Fields, Upload)> {
    let boundary = multer::parse_boundary(content_type).ok()?;
    let (mut rest, mut head) = (body.into_data_stream().fuse(), Vec::new());
    while head.len() <= bytes_max
        && let Some(piece) = rest.next().await
    {
        head.extend_from_slice(&piece.ok()?);
    }

    // The parser buffers input until it finds a boundary. To bound memory it gets only the head until it has found the
    // file.
    let (at_file_sender, is_at_file) = oneshot::channel::<()>();
    let pieces = stream::iter([Ok(head.into())]).chain(is_at_file.map(|_| rest).flatten_stream());
    let (mut parts, mut fields) = (Multipart::new(pieces, boundary), Vec::new());
    while fields.len() < FIELDS_MAX {
        let part = parts.next_field().now_or_never()?.ok()??;
        let name = part.name()?.to_owned();
        if name == FILE {
            at_file_sender.send(()).ok()?;
            return Some((fields.into_iter().collect(), Upload(part)));
        }
        fields.push((name, part.text().now_or_never()?.ok()?));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn large_file_streams_intact_for_any_chunk_size() {
        let (file, part) = ("1,sale\r\n".repeat(1_000), "--cut\r\ncontent-disposition: form-data; name=");
        let form = format!("{part}\"day\"\r\n\r\nmonday\r\n{part}\"file\"\r\n\r\n{file}\r\n--cut--\r\n");
        for size in [1, 7, 300, form.len()] {
            let pieces: Vec<_> =
                form.as_bytes().chunks(size).map(|piece| std::io::Result::Ok(piece.to_vec())).collect();
            let read = read("multipart/form-data; boundary=cut", Body::from_stream(stream::iter(pieces)), 200).await;
            let (fields, upload) = read.expect("it is a form");
            let bytes = axum::body::to_bytes(upload.into_body(), usize::MAX).await.expect("it is whole");
            assert_eq!((fields.get("day"), &bytes[..]), ("monday", file.as_bytes()), "{size}");
        }
    }
}
