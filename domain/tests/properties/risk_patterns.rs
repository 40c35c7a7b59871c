//! The detector on a generated month of ordinary trade, with 30 planted stories and 30 that just miss a threshold.

use std::collections::BTreeSet;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::compliance::risk::detector::Detector;
use mpss_domain::compliance::risk::hit::{Hit, Transaction, TransactionKind};
use mpss_domain::compliance::risk::observe::{Event, Observation, Reversal};
use mpss_domain::compliance::risk::{Pattern, RiskPolicy, RiskSubject};
use mpss_domain::{AnyId, LogTime, Money, Msisdn, OrderId, ProvinceId, RecordPosition, SpId};

const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
/// 2026-11-23 00:00 in China. All SPs are admitted then.
const START: u64 = 1_795_363_200_000;
const BUYERS: u64 = 8_000;
const SPS: u64 = 60;
/// Prices in yuan. Each SP has six of them.
const PRICES: [i64; 12] = [1, 30, 2, 50, 5, 100, 10, 180, 15, 6, 20, 68];
/// A limit in yuan that no amount is close to.
const HIGH_LIMIT: i64 = 50_000;

fn number(index: u64) -> RiskSubject {
    RiskSubject::Number(Msisdn::new(18_900_000_000 + index).expect("a valid number"))
}

fn sp(index: u64) -> SpId {
    SpId::issue(LogTime(START), ProvinceId::NATIONAL, index as u16)
}

fn time_of(observation: &Observation) -> LogTime {
    match observation {
        Observation::Event(event) => event.transaction.at,
        Observation::Reversal(reversal) => reversal.at,
    }
}

/// A month of observations. Times are in ms from [`START`], and amounts in yuan.
#[derive(Default)]
struct Trade {
    seed: u64,
    observations: Vec<Observation>,
    planted: BTreeSet<(Pattern, RiskSubject)>,
    near_misses: BTreeSet<RiskSubject>,
}

impl Trade {
    fn generate(purchases: u64) -> Self {
        let mut trade = Self::default();
        trade.ordinary(purchases);
        for (story, pattern) in (0..60).zip(Pattern::SEARCHED.into_iter().cycle()) {
            let is_miss = story >= 30;
            let subject = trade.story(pattern, (10 + story % 16) * DAY + 9 * HOUR, story, is_miss);
            if is_miss {
                trade.near_misses.insert(subject);
            } else {
                trade.planted.insert((pattern, subject));
            }
        }
        trade.observations.sort_by_key(time_of);
        for (index, observation) in (1..).zip(&mut trade.observations) {
            if let Observation::Event(event) = observation {
                event.position = RecordPosition::new(index, 0);
            }
        }
        trade
    }

    /// Returns a uniform number below `end`.
    fn draw(&mut self, end: u64) -> u64 {
        self.seed = self.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.seed >> 24) % end
    }

    /// Returns a number below `end`, with a strong preference for low ones.
    fn draw_popular(&mut self, end: u64) -> u64 {
        self.draw(100 * end).pow(2) / (10_000 * end)
    }

    /// Returns a time of the month, most often in the afternoon.
    fn draw_time(&mut self) -> u64 {
        self.draw(30) * DAY + 6 * HOUR + self.draw(9 * HOUR) + self.draw(9 * HOUR)
    }

    fn event(&self, at: u64, kind: TransactionKind, subject: RiskSubject, yuan: i64) -> Event {
        let (at, amount) = (LogTime(START + at), Money::yuan(yuan));
        let id = Some(AnyId::of(OrderId::from_bits(self.observations.len() as u64)));
        let transaction = Transaction { at, kind, id, amount, msisdn: None, other: None, sp: None };
        Event { position: RecordPosition::new(0, 0), transaction, subject, other: None, limit: None, is_wallet: true }
    }

    /// Adds a debit and its sale, and returns the debit.
    fn buy(&mut self, at: u64, buyer: u64, seller: u64, yuan: i64, limit: i64) -> Event {
        let mut debit = self.event(at, TransactionKind::Purchase, number(buyer), yuan);
        (debit.transaction.sp, debit.other) = (Some(sp(seller)), Some(RiskSubject::Sp(sp(seller))));
        debit.limit = Some(Money::yuan(limit));
        let sale = self.event(at + 1_000, TransactionKind::Sale, RiskSubject::Sp(sp(seller)), yuan);
        self.observations.extend([Observation::Event(debit), Observation::Event(sale)]);
        debit
    }

    /// Reverses a debit and its sale.
    fn reverse(&mut self, debit: &Event, after_ms: u64) {
        let Transaction { at, id, amount, sp: seller, .. } = debit.transaction;
        for sale in [None, seller.map(|seller| (seller, at.plus_ms(1_000).business_day()))] {
            let reversal = Reversal { at: at.plus_ms(after_ms), id: id.expect("a purchase has an id"), amount, sale };
            self.observations.push(Observation::Reversal(reversal));
        }
    }

    fn refund(&mut self, at: u64, seller: u64, yuan: i64) {
        let refund = self.event(at, TransactionKind::Refund, RiskSubject::Sp(sp(seller)), yuan);
        self.observations.push(Observation::Event(refund));
    }

    fn transfer(&mut self, at: u64, payer: u64, payee: u64, yuan: i64) {
        for (kind, own, other) in
            [(TransactionKind::TransferOut, payer, payee), (TransactionKind::TransferIn, payee, payer)]
        {
            let event = Event { other: Some(number(other)), ..self.event(at, kind, number(own), yuan) };
            self.observations.push(Observation::Event(event));
        }
    }

    /// Adds purchases with popular SPs, heavy buyers, repeats, reversals and refunds, and some transfers.
    fn ordinary(&mut self, purchases: u64) {
        let mut last = (0, 0, 0, 1);
        for index in 0..purchases {
            let (at, buyer, seller, yuan) = if index % 10 == 9 {
                (last.0 + self.draw(5 * MINUTE), last.1, last.2, last.3)
            } else {
                let seller = self.draw_popular(SPS);
                let price = PRICES[(seller + self.draw(6)) as usize % PRICES.len()];
                (self.draw_time(), self.draw_popular(BUYERS), seller, price)
            };
            last = (at, buyer, seller, yuan);
            let debit = self.buy(at, buyer, seller, yuan, if buyer % 2 == 1 { 200 } else { 1_000 });
            let delay = 2_000 + self.draw(HOUR);
            match self.draw(100) {
                0 => self.reverse(&debit, delay),
                1 | 2 => self.refund(at + 24 * delay, seller, yuan),
                3..=7 => {
                    let payee = self.draw(BUYERS);
                    self.transfer(at + delay, buyer, payee, yuan);
                }
                _ => {}
            }
        }
    }

    /// Adds a story with its own subscribers and its own SP, exactly at the default thresholds or just below them.
    fn story(&mut self, pattern: Pattern, at: u64, story: u64, is_miss: bool) -> RiskSubject {
        let own = BUYERS + 100 * story;
        let seller = SPS + story;
        let short = u64::from(is_miss);
        match pattern {
            Pattern::Structuring => {
                self.buy(at, own, seller, 160, 200);
                self.buy(at + 30 * MINUTE, own, seller, 200, 200);
                let last = self.buy(at + HOUR, own, seller, 199, 200);
                if is_miss {
                    self.reverse(&last, 30_000);
                }
                return number(own);
            }
            Pattern::PassThrough => {
                for (payer, yuan) in [(1, 2_000), (2, 2_000), (3, 1_000)] {
                    self.transfer(at + payer * 5 * HOUR, own + payer, own, yuan);
                }
                self.transfer(at + 16 * HOUR, own, own + 4, 4_000);
                self.buy(at + 17 * HOUR + short, own, seller, 500, HIGH_LIMIT);
                return number(own);
            }
            Pattern::ManyToOne => {
                (1..=20_u64).for_each(|index| self.transfer(at + index * HOUR, own + index.min(20 - short), own, 50));
                return number(own);
            }
            Pattern::MerchantRefunds => {
                for index in 0..100 + short {
                    self.buy(at + index, own + index % 100, seller, 10, HIGH_LIMIT);
                }
                (1..=20).for_each(|index| self.refund(at + index * 4 * HOUR, seller, 10));
            }
            Pattern::MerchantSpike => {
                for day in 1..=10 {
                    self.buy(at - day * DAY, own, seller, 900, HIGH_LIMIT);
                }
                for index in 0..10 - short {
                    self.buy(at + index * HOUR, own + index, seller, 1_000, HIGH_LIMIT);
                }
            }
            Pattern::FakeTrade | Pattern::BlocklistAlert => {
                for index in 0..10 {
                    self.buy(at + index * 2 * HOUR, own + index % (2 + short), seller, 88, HIGH_LIMIT);
                }
            }
        }
        RiskSubject::Sp(sp(seller))
    }

    /// Returns the hits from `from` on of a detector that starts then, and the rows that it has at the end of the month.
    fn search(&self, policy: &RiskPolicy, from: LogTime) -> (Vec<Hit>, usize) {
        let mut detector = Detector::new(policy.clone());
        let warm_up = detector.warm_up(from);
        let start = warm_up.first_day.start();
        assert!(from.ms_since(start) < 5 * DAY, "the warm-up begins at {start}");
        let first = self.observations.partition_point(|observation| time_of(observation) < start);
        let mut refunds = Vec::new();
        for earlier in self.observations[..first].iter().filter(|one| time_of(one) >= warm_up.sales_from.start()) {
            let day = time_of(earlier).business_day();
            match *earlier {
                Observation::Event(Event { subject: RiskSubject::Sp(sp), transaction, .. }) => match transaction.kind {
                    TransactionKind::Sale => detector.add_sales(sp, day, 1, transaction.amount),
                    _ => refunds.extend((day >= warm_up.refunds_from).then_some(earlier)),
                },
                Observation::Reversal(Reversal { sale: Some((sp, sold_on)), amount, .. }) => {
                    detector.add_sales(sp, sold_on, -1, -amount);
                }
                _ => {}
            }
        }
        refunds.into_iter().for_each(|refund| detector.push(refund));
        self.observations[first..].iter().for_each(|observation| detector.push(observation));
        detector.advance(LogTime(START + 30 * DAY));
        let rows = detector.rows();
        detector.advance(LogTime(START + 33 * DAY));
        (detector.take_hits().into_iter().filter(|hit| hit.at >= from).collect(), rows)
    }

    /// Restarts the detector at the time of each hit, and just after it.
    fn assert_restarts_agree(&self, policy: &RiskPolicy) {
        let (all, _) = self.search(policy, LogTime(START));
        assert!(all.len() >= 30, "{} hits", all.len());
        let times: BTreeSet<LogTime> = all.iter().flat_map(|hit| [hit.at, hit.at.plus_ms(1)]).collect();
        for from in times {
            let later: Vec<Hit> = all.iter().filter(|hit| hit.at >= from).cloned().collect();
            assert_eq!(self.search(policy, from).0, later, "after a restart at {from}");
        }
    }
}

#[test]
fn month_of_100_000_purchases_gives_all_30_stories_and_at_most_10_other_cases() {
    let trade = Trade::generate(100_000);
    let (hits, rows) = trade.search(&RiskPolicy::default(), LogTime(START));
    let cases: BTreeSet<_> = hits.iter().map(|hit| (hit.finding.pattern(), hit.subject)).collect();
    let missed: Vec<_> = trade.planted.difference(&cases).collect();
    assert!(trade.planted.len() == 30 && missed.is_empty(), "missed: {missed:?}");
    let others: Vec<_> = cases.difference(&trade.planted).collect();
    assert!(others.len() <= 10 && !others.iter().any(|(_, subject)| trade.near_misses.contains(subject)), "{others:?}");
    assert!(hits.windows(2).all(|pair| pair[0].key() < pair[1].key()), "the keys of the hits ascend");
    assert!(rows < trade.observations.len() / 10, "{rows} rows are in memory");
}

/// Returns a policy whose warm-up is much shorter than the month, so that a restart really forgets something.
fn short_memory() -> RiskPolicy {
    let mut policy = RiskPolicy::default();
    policy.merchant_spike.average_days = 7;
    policy
}

#[test]
fn restarted_detector_gives_the_same_later_hits() {
    Trade::generate(3_000).assert_restarts_agree(&short_memory());
}

#[test]
#[ignore = "full tier: searches 100 000 purchases more than 100 times"]
fn restarted_detector_gives_the_same_later_hits_in_a_full_month() {
    let trade = Trade::generate(100_000);
    trade.assert_restarts_agree(&short_memory());
    trade.assert_restarts_agree(&RiskPolicy::default());
}
