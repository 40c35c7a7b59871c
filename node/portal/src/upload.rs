//! Forms with a file: `multipart/form-data`. The fields before the file are read, and judged like those of any form; the file
//! is passed on as it comes, and is never held whole.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use axum::body::Body;
use futures::StreamExt;
use multer::{Constraints, Multipart, SizeLimit};

use crate::form::{FIELDS_MAX, Fields};

/// The field that has the file.
pub(crate) const FILE: &str = "file";
/// How the paths end that take a file.
pub(crate) const PATH_END: &str = "/upload";

/// A file that is still coming.
pub(crate) struct Upload(multer::Field<'static>);

impl Upload {
    pub(crate) fn into_body(self) -> Body {
        Body::from_stream(self.0)
    }
}

/// The fields before the file, and the file; `None` for what is no such form, or has more than `bytes_max` before the file.
pub(crate) async fn read(content_type: &str, body: Body, bytes_max: usize) -> Option<(Fields, Upload)> {
    // The parser takes all that has arrived, and keeps a part's headers however long they are. Until the form has shown whose
    // it is, it is given one piece at a time, and no more than a form may have.
    let (is_at_file, mut taken) = (Arc::new(AtomicBool::new(false)), 0_usize);
    let is_unbounded = Arc::clone(&is_at_file);
    let pieces = body.into_data_stream().then(move |piece| {
        let is_too_much = taken > bytes_max && !is_unbounded.load(Relaxed);
        taken = taken.saturating_add(piece.as_ref().map_or(0, |bytes| bytes.len()));
        async move {
            not_yet().await;
            if is_too_much { Err(axum::Error::new("too much before the file")) } else { piece }
        }
    });
    let bounds = Constraints::new().size_limit(SizeLimit::new().per_field(bytes_max as u64).for_field(FILE, u64::MAX));
    let mut parts = Multipart::with_constraints(pieces, multer::parse_boundary(content_type).ok()?, bounds);

    let mut fields = Vec::new();
    while fields.len() < FIELDS_MAX {
        let part = parts.next_field().await.ok()??;
        let name = part.name()?.to_owned();
        if name == FILE {
            is_at_file.store(true, Relaxed);
            return Some((fields.into_iter().collect(), Upload(part)));
        }
        fields.push((name, part.text().await.ok()?));
    }
    None
}

/// Is pending once, so that whoever polls goes on with what it has.
async fn not_yet() {
    let mut was_asked = false;
    std::future::poll_fn(|context| {
        if std::mem::replace(&mut was_asked, true) {
            return std::task::Poll::Ready(());
        }
        context.waker().wake_by_ref();
        std::task::Poll::Pending
    })
    .await;
}
