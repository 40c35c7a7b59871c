//! Incremental CSV writer for files that are opened in spreadsheets (accounting 3.2).

use bytes::Bytes;
use futures::stream::BoxStream;
use mpss_domain::{LogTime, Money};
use mpss_formats::china_time;
use mpss_formats::csv::{Cell, Writer};

use crate::request_error::RequestError;

/// A file that is generated while it is streamed. A failure yields an error, never a silently truncated file.
pub type Download = BoxStream<'static, Result<Bytes, RequestError>>;

/// One field of a row.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Field {
    /// A keyword, id or number that this system generated.
    Trusted(String),
    /// An untrusted string, escaped so that a spreadsheet treats it as neither a formula nor a number.
    Untrusted(String),
}

pub(super) const EMPTY: Field = Field::Trusted(String::new());

pub(super) fn trusted(value: impl ToString) -> Field {
    Field::Trusted(value.to_string())
}

pub(super) fn optional(value: Option<impl ToString>) -> Field {
    value.map_or(EMPTY, trusted)
}

pub(super) fn untrusted(text: &str) -> Field {
    Field::Untrusted(text.to_owned())
}

pub(super) fn fen(amount: Money) -> Field {
    trusted(amount.as_fen())
}

pub(super) fn time(at: LogTime) -> Field {
    trusted(china_time(at))
}

/// A CSV file being written.
pub(super) struct CsvWriter(Writer);

impl CsvWriter {
    pub(super) fn new(columns: &str) -> Self {
        let columns: Vec<_> = columns.split_whitespace().collect();
        Self(Writer::new(&columns))
    }

    pub(super) fn row(&mut self, fields: &[Field]) {
        let cells = fields.iter().map(|field| match field {
            Field::Trusted(text) => Cell::Plain(text),
            Field::Untrusted(text) => Cell::Named(text),
        });
        self.0.row(&cells.collect::<Vec<_>>());
    }

    /// Returns the first bytes of the file after a byte order mark, without which Excel reads Chinese text as GBK.
    pub(super) fn take_with_bom(&mut self) -> Bytes {
        let mut bytes = "\u{feff}".as_bytes().to_vec();
        bytes.extend_from_slice(&self.take());
        bytes.into()
    }

    /// Returns the bytes written since the last call.
    pub(super) fn take(&mut self) -> Bytes {
        self.0.take().into()
    }
}
