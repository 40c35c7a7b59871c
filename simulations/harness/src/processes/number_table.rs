//! An independent parser of the national number plan, used as an oracle for the nodes' lookups.

use std::sync::LazyLock;

use mpss_routing::national_plan::NATIONAL_PLAN_TEXT;

use super::seeded::SeededRng;

/// One row of the plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// Lowest seven-digit prefix.
    pub first: u64,
    /// Highest seven-digit prefix.
    pub last: u64,
    /// Home province.
    pub province: String,
    /// Operator that serves the range.
    pub operator: String,
}

/// Returns all rows.
///
/// # Panics
/// Panics if the built-in plan is malformed.
pub fn rows() -> &'static [Row] {
    static ROWS: LazyLock<Vec<Row>> = LazyLock::new(|| {
        let row = |line: &str| {
            let mut fields = line.split(',').map(str::trim);
            let mut next = || fields.next().unwrap_or_else(|| panic!("{line:?} has four fields"));
            let first = next();
            let last = next();
            let province = next();
            let operator = next();
            let number = |text: &str| text.parse().unwrap_or_else(|_| panic!("{line:?}: {text:?} is a prefix"));
            Row { first: number(first), last: number(last), province: province.into(), operator: operator.into() }
        };
        NATIONAL_PLAN_TEXT.lines().skip(1).filter(|line| !line.trim().is_empty()).map(row).collect()
    });
    &ROWS
}

/// Returns the row that contains `msisdn`, by linear search.
#[must_use]
pub fn row_of(msisdn: &str) -> Option<&'static Row> {
    let prefix: u64 = msisdn.get(..7)?.parse().ok()?;
    rows().iter().find(|row| row.first <= prefix && prefix <= row.last)
}

/// Returns a random number in `row`.
#[must_use]
pub fn number_in(row: &Row, seeded: &mut SeededRng) -> String {
    let prefix = row.first + seeded.below(row.last - row.first + 1);
    format!("{prefix}{:04}", seeded.below(10_000))
}

/// Returns a random China Telecom number in `province`. Two calls may return the same number.
///
/// # Panics
/// Panics if the province has none.
#[must_use]
pub fn subscriber_of(province: &str, seeded: &mut SeededRng) -> String {
    let ranges: Vec<_> =
        rows().iter().filter(|row| row.province == province && row.operator == "china-telecom").collect();
    assert!(!ranges.is_empty(), "no China Telecom numbers in {province}");
    number_in(ranges[seeded.index(ranges.len())], seeded)
}

/// Returns `count` distinct China Telecom numbers in `province`.
///
/// # Panics
/// Panics if the province has none.
#[must_use]
pub fn subscribers_of(province: &str, count: usize, seeded: &mut SeededRng) -> Vec<String> {
    let mut numbers = std::collections::BTreeSet::new();
    while numbers.len() < count {
        numbers.insert(subscriber_of(province, seeded));
    }
    numbers.into_iter().collect()
}

/// Returns a random number that is not in the plan.
#[must_use]
pub fn unassigned(seeded: &mut SeededRng) -> String {
    loop {
        let number = format!("1{:010}", seeded.below(10_000_000_000));
        if row_of(&number).is_none() {
            return number;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_covers_all_provinces() {
        assert_eq!(rows().len(), 25_319);
        let provinces: std::collections::BTreeSet<_> = rows().iter().map(|row| &row.province).collect();
        assert_eq!(provinces.len(), 31);
        assert_eq!(rows().iter().filter(|row| row.operator == "china-telecom").count(), 4_416);
        assert!(rows().windows(2).all(|pair| pair[0].last < pair[1].first), "ascending, without overlaps");
    }

    #[test]
    fn random_numbers_are_in_the_requested_ranges() {
        let mut seeded = SeededRng::new(1);
        for _ in 0..200 {
            let row = row_of(&subscriber_of("44", &mut seeded)).expect("inside");
            assert_eq!((row.province.as_str(), row.operator.as_str()), ("44", "china-telecom"));
            assert!(row_of(&unassigned(&mut seeded)).is_none());
        }
    }
}
