//! Concurrent requests cannot exceed a limit, in any order or batching of the log (source §5.3).

use mpss_domain::Request;
use mpss_domain::{Command, CommandEnvelope, Money, Outcome, Refusal, Scope, command};
use proptest::prelude::*;

use crate::properties::world::{World, buying, msisdn, province};

/// Applies commands in the given order and batch sizes, each twice with the same request id. Returns one outcome per
/// command.
fn race(world: &mut World, pending: &[Command], order: &[usize], sizes: &[usize]) -> Vec<Outcome> {
    let mut commands: Vec<_> = order
        .iter()
        .flat_map(|&at| {
            let request = Some(Request { key: at as u128 + 1_000_000, content: 7 });
            [CommandEnvelope::new(request, pending[at].clone()), CommandEnvelope::new(request, pending[at].clone())]
        })
        .collect();
    let mut outcomes = Vec::new();
    let mut sizes = sizes.iter().cycle();
    while !commands.is_empty() {
        let rest = commands.split_off(commands.len().min(*sizes.next().expect("it cycles")));
        let batch = std::mem::replace(&mut commands, rest);
        for reply in world.batch(batch).replies {
            if !reply.replayed {
                outcomes.push(reply.outcome);
            }
        }
    }
    assert_eq!(outcomes.len(), pending.len(), "the second of two equal requests is replayed");
    world.state.check_all().expect("the invariants hold");
    outcomes
}

fn orders_of(count: usize) -> impl Strategy<Value = (Vec<usize>, Vec<usize>)> {
    (Just((0..count).collect::<Vec<_>>()).prop_shuffle(), prop::collection::vec(1..600_usize, 1..20))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, ..ProptestConfig::default() })]

    /// 1,000 refunds of 0.01 to 3.00 race for an order of 500.00. Every refund that fits succeeds, and no other.
    #[test]
    fn racing_refunds_never_exceed_the_amount_paid((order, sizes) in orders_of(1_000), amounts in prop::collection::vec(1..300_i64, 1_000)) {
        let mut world = World::new(44);
        let account = world.open(msisdn(44, 0), None);
        world.top_up(account, 1_000);
        let sp = world.admit();
        let product = world.publish(sp, Scope::Local, Money::yuan(500));
        let home = province(44);
        let Outcome::Order(id) = world.submit(buying(msisdn(44, 0), home, home, product, 1)) else { panic!("sold") };
        world.submit(Command::ApplyPolicy(Box::new(mpss_domain::policy::ApplyPolicy::of("quotas.order_partial_refunds=1000"))));
        world.submit(Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(id, true)] }));

        let commands: Vec<_> = amounts
            .iter()
            .map(|fen| Command::RefundOrder(command::RefundOrder { order: id, amount: Money::fen(*fen), note: String::new() }))
            .collect();
        let outcomes = race(&mut world, &commands, &order, &sizes);

        // Refunds succeed in log order while they fit.
        let mut left = 50_000;
        for (&at, outcome) in order.iter().zip(&outcomes) {
            if amounts[at] <= left {
                prop_assert!(matches!(outcome, Outcome::Refund(..)), "{outcome:?}");
                left -= amounts[at];
            } else {
                prop_assert_eq!(outcome, &Outcome::Refused(Refusal::RefundExceedsPaid));
            }
        }
        let row = world.state.order(id).expect("retained");
        prop_assert_eq!(row.refunded, Money::fen(50_000 - left));
        prop_assert_eq!(world.state.account(account).expect("retained").available, Money::fen(100_000 - left));
    }

    /// 1,000 purchases race for a daily limit of 300.00, with ample funds.
    #[test]
    fn racing_purchases_never_exceed_the_daily_limit((order, sizes) in orders_of(1_000), pieces in prop::collection::vec(1..5_u32, 1_000)) {
        let mut world = World::new(44);
        let account = world.open(msisdn(44, 0), Some((300, 300)));
        world.top_up(account, 2_000);
        let sp = world.admit();
        let product = world.publish(sp, Scope::Local, Money::fen(33));
        let home = province(44);
        let commands: Vec<_> =
            pieces.iter().map(|quantity| buying(msisdn(44, 0), home, home, product, *quantity)).collect();
        let outcomes = race(&mut world, &commands, &order, &sizes);

        let mut left = 30_000;
        for (&at, outcome) in order.iter().zip(&outcomes) {
            let amount = 33 * i64::from(pieces[at]);
            if amount <= left {
                prop_assert!(matches!(outcome, Outcome::Order(_)), "{outcome:?}");
                left -= amount;
            } else {
                prop_assert_eq!(outcome, &Outcome::Refused(Refusal::DailyLimitExceeded));
            }
        }
        let row = world.state.account(account).expect("retained");
        prop_assert_eq!(row.used, Money::fen(30_000 - left));
        prop_assert_eq!(row.available, Money::fen(200_000 - 30_000 + left));
        prop_assert!(left < 33, "the remaining limit would fit another purchase");
    }
}
