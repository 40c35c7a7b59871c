//! The parts that the line-by-line responses to uploaded files share.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The error of one line of a file. All fields are absent if the line was accepted.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = FileLineError)]
pub struct FileLineError {
    /// The error code, if the line was refused. It is the same as for a single request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "invalid_amount")]
    pub refused: Option<String>,
    /// The column that caused the error, or `line` if the number of fields differs from the header.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "price")]
    pub field: Option<String>,
    /// A human-readable explanation of the error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// True if the same line may succeed when retried.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retryable: bool,
}

/// The totals of a file, sent as the last line of the response.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = FileLineCounts)]
pub struct FileLineCounts {
    /// Number of accepted lines.
    pub accepted: usize,
    /// Number of refused lines.
    pub refused: usize,
    /// Number of refused lines that may succeed when the file is uploaded again.
    pub retryable: usize,
}
