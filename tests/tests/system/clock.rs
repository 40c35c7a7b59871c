//! The fixed start of business time, on which the other tests rely.

use mpss_tests::fixture::{plan, with_cluster};

#[test]
fn business_time_starts_on_the_fixed_day() {
    with_cluster(plan(&["44"], 1), async |harness| {
        // An id contains the log time at which it was issued.
        let sp = harness.admit_sp("44", "sp").await;
        assert!(sp.starts_with("S20261123"), "{sp}: mpss must be built with the mutants feature");
    });
}
