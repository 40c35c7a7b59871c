//! Deterministic generator of a province's subscriber numbers, for demos, benchmarks and simulations.

use mpss_domain::{Msisdn, NumberPlan, Operator, ProvinceId};

/// China Telecom's three-digit prefixes for handsets. The plan also has its satellite, machine-to-machine and MVNO
/// ranges, which are implausible for payers.
const HANDSETS: [u32; 11] = [133, 153, 173, 177, 180, 181, 189, 190, 191, 193, 199];

/// Count of numbers per seven-digit prefix.
const NUMBERS_PER_PREFIX: u64 = 10_000;

/// Coprime with [`NUMBERS_PER_PREFIX`], so that stepping by it visits every number once.
const SUFFIX_STEP: u64 = 6_173;

/// Iterator over the China Telecom numbers of one home province, each once. Consecutive numbers have different
/// prefixes, so that even a short run covers many ranges.
#[derive(Debug, Clone)]
pub struct Subscribers {
    prefixes: Vec<u32>,
    /// Coprime with the number of prefixes.
    prefix_step: u64,
    next: u64,
}

/// Returns China Telecom's numbers in `province`.
#[must_use]
pub fn subscribers_of(plan: &NumberPlan, province: ProvinceId) -> Subscribers {
    let prefixes: Vec<u32> = plan
        .ranges
        .iter()
        .filter(|range| range.province == province && range.operator == Operator::ChinaTelecom)
        .flat_map(|range| range.first..=range.last)
        .filter(|prefix| HANDSETS.contains(&(prefix / 10_000)))
        .collect();
    let count = prefixes.len() as u64;
    // A step near the golden ratio of the count spreads most evenly.
    let prefix_step = (count * 618 / 1_000..).find(|step| greatest_common_divisor(*step, count) == 1).unwrap_or(1);
    Subscribers { prefixes, prefix_step, next: 0 }
}

impl Subscribers {
    /// Returns the count of numbers.
    #[must_use]
    pub fn numbers(&self) -> u64 {
        self.prefixes.len() as u64 * NUMBERS_PER_PREFIX
    }

    /// Returns the number at `position`, or `None` if it is out of range.
    #[must_use]
    pub fn at(&self, position: u64) -> Option<Msisdn> {
        if position >= self.numbers() {
            return None;
        }
        let count = self.prefixes.len() as u64;
        let (round, turn) = (position / count, position % count);
        let prefix = u64::from(*self.prefixes.get(usize::try_from(turn * self.prefix_step % count).ok()?)?);
        let suffix = ((round + 1) * SUFFIX_STEP + prefix * 7) % NUMBERS_PER_PREFIX;
        Msisdn::new(prefix * NUMBERS_PER_PREFIX + suffix)
    }
}

impl Iterator for Subscribers {
    type Item = Msisdn;

    fn next(&mut self) -> Option<Msisdn> {
        self.at(self.next).inspect(|_| self.next += 1)
    }
}

const fn greatest_common_divisor(mut a: u64, mut b: u64) -> u64 {
    while b > 0 {
        (a, b) = (b, a % b);
    }
    a
}
