//! Reproducible random numbers from one printed seed.

/// A SplitMix64 generator. Its output does not depend on any library version.
#[derive(Debug, Clone)]
pub struct SeededRng(u64);

impl SeededRng {
    /// Creates a generator from `seed`.
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns the stream for the seed in `MPSS_TEST_SEED`, or for a fixed default, and prints the seed.
    ///
    /// # Panics
    /// When the variable is not a number.
    #[must_use]
    pub fn from_environment() -> Self {
        const VARIABLE: &str = "MPSS_TEST_SEED";
        const DEFAULT: u64 = 1;
        let seed = std::env::var(VARIABLE).map_or(DEFAULT, |text| {
            text.parse().unwrap_or_else(|_| panic!("{VARIABLE} must be a number, not {text:?}"))
        });
        eprintln!("{VARIABLE}={seed}");
        Self(seed)
    }

    /// Returns an independent stream for `label`, so that one consumer's draws do not shift another's.
    #[must_use]
    pub fn fork(&self, label: &str) -> Self {
        // FNV-1a is enough to distinguish labels.
        let hash = label
            .bytes()
            .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
        Self(self.0 ^ hash)
    }

    /// Returns 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number below `bound`.
    ///
    /// # Panics
    /// Panics if `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "the range is empty");
        self.bits() % bound
    }

    /// Returns an index below `length`.
    ///
    /// # Panics
    /// Panics if `length` is 0.
    pub fn index(&mut self, length: usize) -> usize {
        usize::try_from(self.below(length as u64)).expect("below a usize")
    }

    /// Returns one of `choices`.
    ///
    /// # Panics
    /// Panics if `choices` is empty.
    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        &choices[self.index(choices.len())]
    }

    /// Returns `true` with probability 1/`n`.
    ///
    /// # Panics
    /// Panics if `n` is 0.
    pub fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    /// Returns between 0 and `max` random bytes.
    pub fn bytes(&mut self, max: usize) -> Vec<u8> {
        let length = self.index(max + 1);
        (0..length).map(|_| self.bits().to_le_bytes()[0]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::SeededRng;

    #[test]
    fn same_seed_gives_same_stream() {
        let draw = |mut seeded: SeededRng| (0..8).map(|_| seeded.bits()).collect::<Vec<_>>();
        assert_eq!(draw(SeededRng::new(7)), draw(SeededRng::new(7)));
        assert_ne!(draw(SeededRng::new(7)), draw(SeededRng::new(8)));
        assert_ne!(draw(SeededRng::new(7).fork("a")), draw(SeededRng::new(7).fork("b")));
    }
}
