//! Fault schedule: the order, targets and durations of faults, determined by the seed alone. Only how far a run gets,
//! and which replica is the leader at the time, depend on the machine.

use super::fault::{Blow, Hand};
use crate::processes::country::NATIONAL;
use crate::processes::seeded::Seeded;

/// Minimum and maximum delay before a fault, in ms.
const DELAY_MS: (u64, u64) = (300, 1_500);

/// One scheduled fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Strike {
    /// Delay after the end of the previous fault, in ms.
    pub after_ms: u64,
    /// The fault to inject.
    pub blow: Blow,
    /// Target province.
    pub province: String,
    /// Target links, for a network fault.
    pub links: Links,
    /// Duration, in ms.
    pub lasts_ms: u64,
    /// Random bits for any further choices at injection time.
    pub dice: u64,
}

/// Links that a network fault applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Links {
    /// From the province's leader to its followers.
    LeaderToFollowers,
    /// From the followers to their leader.
    FollowersToLeader,
    /// From the province's leader to all other machines.
    LeaderToAll,
    /// From every machine of the province to every machine of another.
    ToProvince(String),
}

/// The endless sequence of faults of one injector.
#[derive(Debug, Clone)]
pub struct Schedule {
    seeded: Seeded,
    provinces: Vec<String>,
    has_followers: bool,
    blows: Vec<Blow>,
    /// Faults remaining in this round. Each round has every fault once.
    round: Vec<Blow>,
}

impl Schedule {
    /// Creates the schedule of the injector `hand`, from those of `blows` that it is responsible for.
    #[must_use]
    pub fn new(seed: u64, hand: Hand, blows: &[Blow], provinces: &[String], replicas: u64) -> Self {
        let blows: Vec<Blow> = blows.iter().copied().filter(|blow| blow.hand() == hand).collect();
        let provinces = provinces.iter().cloned().chain([NATIONAL.to_owned()]).collect();
        let seeded = Seeded::new(seed).fork(&format!("schedule {hand:?}"));
        Self { seeded, provinces, has_followers: replicas > 1, blows, round: Vec::new() }
    }

    fn between(&mut self, (least, most): (u64, u64)) -> u64 {
        least + self.seeded.below(most - least + 1)
    }

    fn links(&mut self, province: &str) -> Links {
        let others: Vec<String> = self.provinces.iter().filter(|other| *other != province).cloned().collect();
        match (self.has_followers, self.seeded.below(4)) {
            (true, 0) => Links::LeaderToFollowers,
            (true, 1) => Links::FollowersToLeader,
            (true, 2) => Links::LeaderToAll,
            _ => Links::ToProvince(self.seeded.pick(&others).clone()),
        }
    }
}

impl Iterator for Schedule {
    type Item = Strike;

    fn next(&mut self) -> Option<Strike> {
        if self.blows.is_empty() {
            return None;
        }
        if self.round.is_empty() {
            self.round.clone_from(&self.blows);
            for position in (1..self.round.len()).rev() {
                let other = self.seeded.index(position + 1);
                self.round.swap(position, other);
            }
        }
        let blow = self.round.pop().expect("filled above");
        let province = self.seeded.pick(&self.provinces).clone();
        Some(Strike {
            after_ms: self.between(DELAY_MS),
            blow,
            links: self.links(&province),
            province,
            lasts_ms: self.between(blow.lasts_ms()),
            dice: self.seeded.bits(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn draw(seed: u64, hand: Hand) -> Vec<Strike> {
        let provinces = ["11".to_owned(), "44".to_owned()];
        Schedule::new(seed, hand, &Blow::ALL, &provinces, 3).take(70).collect()
    }

    #[test]
    fn schedule_depends_only_on_seed() {
        for hand in [Hand::Machines, Hand::Network] {
            assert_eq!(draw(7, hand), draw(7, hand));
            assert_ne!(draw(7, hand), draw(8, hand));
        }
    }

    #[test]
    fn each_round_has_every_fault_once_with_valid_duration() {
        for hand in [Hand::Machines, Hand::Network] {
            let mine: Vec<Blow> = Blow::ALL.into_iter().filter(|blow| blow.hand() == hand).collect();
            for round in draw(3, hand).chunks(mine.len()) {
                let mut seen: Vec<Blow> = round.iter().map(|strike| strike.blow).collect();
                seen.sort_unstable();
                assert_eq!(seen, mine);
            }
            for strike in draw(3, hand) {
                let (least, most) = strike.blow.lasts_ms();
                assert!((least..=most).contains(&strike.lasts_ms), "{strike:?}");
                assert_ne!(strike.links, Links::ToProvince(strike.province.clone()));
            }
        }
    }

    #[test]
    fn schedule_has_only_requested_and_applicable_faults() {
        let mut none = Schedule::new(1, Hand::Network, &[Blow::KillLeader], &["44".to_owned()], 1);
        assert_eq!(none.next(), None);
        let one = Schedule::new(1, Hand::Network, &[Blow::Delay], &["44".to_owned()], 1);
        for strike in one.take(20) {
            assert!(matches!(strike.links, Links::ToProvince(_)), "one replica has no group: {strike:?}");
        }
    }
}
