//! The check of a number plan, and port files.

use mpss_values::{ProvinceId, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// What a number plan would take from the provinces.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PlanCheck {
    /// The epoch of the active plan.
    pub epoch: u64,
    /// The number of blocks that the plan moves, drops or gives to another operator.
    pub changed_blocks: u32,
    /// Those that have subscribers. They keep their home.
    pub kept_blocks: Vec<KeptBlock>,
    /// The provinces that have not responded. Their blocks move once they have checked them.
    pub silent_provinces: Vec<ProvinceId>,
}

/// A block of 10 000 numbers that keeps its home.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct KeptBlock {
    /// Its seven-digit prefix.
    pub prefix: u32,
    /// Its home.
    pub province: ProvinceId,
    /// The number of its subscribers. It is 0 if it has only former owners, corporate members or listed numbers.
    pub subscribers: u32,
}

/// An approved port file and its progress.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = PortFile)]
pub struct PortFileResponse {
    /// Sequence number within the province.
    pub number: u32,
    /// SHA-256 of the file, in hexadecimal.
    pub sha256: String,
    /// Time of the approval.
    pub imported_at: Timestamp,
    /// The number of its lines, without the header.
    pub lines: u32,
    /// The number of this province's numbers in it.
    pub ports: u32,
    /// The number of those that are processed.
    pub processed: u32,
    /// The number of those that were ignored, because a later change of the line is known.
    pub outdated: u32,
    /// The number of subscribers who have left, and whose accounts were closed.
    pub leaving_subscribers: u32,
}

/// The last 100 port files.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PortFiles {
    /// Newest first.
    pub files: Vec<PortFileResponse>,
}

/// Checks a number plan for blocks with subscribers. Changes nothing.
pub fn check_plan(csv: String) -> Request<PlanCheck> {
    Request::at("POST", &["number-plan-checks"]).body("text/csv", csv)
}

/// Uploads a port file. The request awaits a checker.
pub fn upload_port_file(csv: Vec<u8>) -> Request<PortFileResponse> {
    Request::at("POST", &["port-files"]).body("text/csv", csv)
}

/// Lists the recent port files.
pub fn port_files() -> Request<PortFiles> {
    Request::at("GET", &["port-files"])
}
