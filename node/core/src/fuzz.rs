//! Fuzzing entry point for the data that a node fetches from other provinces.

use mpss_domain::nation::Report;
use serde_json::from_slice;

use crate::accounting::close::digests::{BucketEntries, DayDigests, Event};
use crate::accounting::close::netting::ProvinceReport;
use crate::staff::checkpoints::WitnessResponse;

/// Parses `bytes` as each kind of response. Returns `true` if they are valid as one of them.
#[must_use]
pub fn is_response(bytes: &[u8]) -> bool {
    from_slice::<BucketEntries>(bytes).is_ok_and(|bucket| bucket.lines.iter().all(|line| Event::parse(line).is_some()))
        | from_slice::<DayDigests>(bytes).is_ok()
        | from_slice::<ProvinceReport>(bytes).is_ok()
        | from_slice::<WitnessResponse>(bytes).is_ok()
        | from_slice::<Report>(bytes).is_ok_and(|report| report.is_well_formed())
}
