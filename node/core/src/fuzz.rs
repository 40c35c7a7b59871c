//! Fuzzing entry point for the data that a node fetches from other provinces.

use mpss_domain::directory::Directory;
use serde_json::from_slice;

use crate::accounting::close::digests::{BucketEntries, DayDigests, Event};
use crate::accounting::close::netting::ProvinceReport;
use crate::national_products::ProductChangesResponse;
use crate::staff::checkpoints::WitnessResponse;

/// Parses `bytes` as each kind of response. Returns `true` if they are valid as one of them.
#[must_use]
pub fn is_response(bytes: &[u8]) -> bool {
    let (products, bucket) = (from_slice::<ProductChangesResponse>(bytes), from_slice::<BucketEntries>(bytes));
    products.is_ok_and(|page| page.changes.into_iter().all(|change| change.parse().is_some()))
        | bucket.is_ok_and(|bucket| bucket.lines.iter().all(|line| Event::parse(line).is_some()))
        | from_slice::<DayDigests>(bytes).is_ok()
        | from_slice::<ProvinceReport>(bytes).is_ok()
        | from_slice::<WitnessResponse>(bytes).is_ok()
        | from_slice::<Directory>(bytes).is_ok()
}
