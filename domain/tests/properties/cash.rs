//! Cash application: in any order of statements, corrections and staff actions, the custody account equals the bank's
//! and nothing is booked twice.

use std::collections::BTreeMap;

use mpss_domain::accounting::balancing::AdjustmentStatus;
use mpss_domain::accounting::cash::CashTarget;
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::{LedgerAccount, Money, State};
use proptest::prelude::*;

use crate::script::run_script;

/// Two instructed payouts, and an agent that owes 200.00 and 80.00 for two unsettled days.
const SETUP: &str = "
province 44
agreement custody
agreement sp:*
cdr-policy version=1 holder=mpss bank=icbc account=3602000001
admit shop
upload shop-item sp=shop price=132.43 application=pay_per_use by=anna
review shop-item by=ben
publish shop-item
admit cafe
upload cafe-item sp=cafe price=10.00 application=pay_per_use by=anna
review cafe-item by=ben
publish cafe-item
payout-account shop
payout-account cafe
open alice msisdn=18900000001
top-up alice amount=200.00
order o1 buyer=alice product=shop-item
deliver o1 accepted
order o2 buyer=alice product=cafe-item
deliver o2 accepted
later 24h
settle n1 with=shop upto=0
settle n2 with=cafe upto=0
instruct n1 n2
top-up alice amount=80.00
agreement agent:agent payer=kiosk
later 2d
user mei roles=finance
enrol mei
user lan roles=finance
enrol lan
";

/// Statement entries: the effect on the balance in fen, and the other fields.
const ENTRIES: [(i64, &str); 12] = [
    (-13_243, "kind=payout our_id=@n1.0"),
    (-13_243, "kind=payout our_id=@n1"),
    (13_243, "kind=payout status=failed our_id=@n1.0"),
    (12_743, r#"kind=expected_in text="退票 @n1""#),
    (13_243, "kind=expected_in text=退汇"),
    (-14_243, "kind=payout"),
    (28_000, "kind=expected_in text=kiosk"),
    (7_999, "kind=expected_in text=kiosk"),
    (-7_999, "kind=expected_in status=failed"),
    (8_000, "kind=expected_in"),
    (-200, "kind=charge text=@n1"),
    (37, "kind=interest"),
];

/// Staff actions, which may be refused. `$` is an entry.
const ACTIONS: [&str; 14] = [
    "settle r1 with=agent:agent upto=0",
    "settle r2 with=agent:agent upto=1",
    "payout-result n1 paid",
    "payout-result n1 returned",
    "payout-account shop\ninstruct n1",
    "cancel-payouts n1",
    "apply-cash $ undo",
    "apply-cash $ undo payout:n1.0/-132.43",
    "apply-cash $ undo payout:n1/132.43",
    "apply-cash $ settlement:r2/80.00 written_off/-0.01",
    "apply-cash $ entry:x0/79.99",
    "apply-cash $ settlement:r1/50.00 staff=mei request=pending",
    "checker pending by=lan",
    "adjust j1 $ resolution=write_off by=mei -> any\ncheck-adjustment j1 by=lan",
];

/// Checks that the settlements and payouts show exactly what the entries have allocated, and no more than was open.
fn check_allocations(state: &State) {
    let allocated = |wanted: CashTarget| -> Vec<Money> {
        let all = state.statement_entries().flat_map(|entry| &entry.allocations);
        all.filter(|(target, _)| *target == wanted).map(|(_, amount)| *amount).collect()
    };
    for entry in state.statement_entries() {
        let applied: Money = entry.allocations.iter().map(|(_, amount)| *amount).sum();
        let posted = state.adjustments().filter(|row| row.status == AdjustmentStatus::Posted);
        let decisions = posted.flat_map(|row| &row.decisions);
        let adjusted: Money =
            decisions.filter(|(decision, _)| decision.difference == entry.id).map(|(_, item)| *item).sum();
        assert_eq!(applied + adjusted + state.unapplied(entry.id), entry.amount, "{entry:?}");
    }
    for payout in state.payouts() {
        let mut amounts = allocated(CashTarget::Payout(payout.reference));
        amounts.sort();
        let shown = [payout.paid_on.map(|_| -payout.amount), payout.returned_on.map(|_| payout.amount)];
        assert_eq!(amounts, shown.into_iter().flatten().collect::<Vec<_>>(), "{payout:?}");
    }
    for row in state.settlements().filter(|row| row.expected.is_positive()) {
        let received: Money = allocated(CashTarget::Settlement(row.id)).into_iter().sum();
        assert!(received <= row.expected, "{row:?}");
        assert_eq!(row.status == SettlementStatus::Paid, received == row.expected, "{row:?}");
    }
    // What an SP was paid, is about to be paid and is still owed adds up to its sales.
    for row in state.settlements().filter(|row| row.payout.is_positive()) {
        let paid =
            state.payouts().filter(|payout| payout.settlement == row.id && payout.is_paid && !payout.is_returned);
        let is_in_flight = matches!(row.status, SettlementStatus::Approved | SettlementStatus::Instructed);
        let sent: Money = paid.map(|payout| payout.amount).chain(is_in_flight.then_some(row.payout)).sum();
        assert_eq!(state.balance(row.account()), i128::from((sent - row.sums.sales).as_fen()), "{row:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    /// Each event adds an entry to one of three statements, replaces or removes one, and is followed by a staff action.
    #[test]
    fn any_order_of_events_books_each_entry_once(
        events in prop::collection::vec((0..6_usize, prop::option::weighted(0.85, 0..ENTRIES.len()), 0..ACTIONS.len(), 0..6_usize), 1..24),
    ) {
        let mut script = SETUP.to_owned();
        let mut bank = BTreeMap::<usize, (i64, &str)>::new();
        let mut balance = 0_i64;
        for (number, (slot, entry, action, subject)) in events.into_iter().enumerate() {
            bank.remove(&slot);
            bank.extend(entry.map(|index| (slot, ENTRIES[index])));
            // The pending entry moves no money. It makes each version of the statement a new file.
            script += &format!("file custody day={} empty\ntheir p{number} new kind=payout status=open\n", 1 + slot / 2);
            for (name, (fen, fields)) in bank.iter().filter(|(other, _)| **other / 2 == slot / 2) {
                script += &format!("their x{name} new amount={} {fields}\n", Money::fen(fen.abs()));
            }
            balance = bank.values().map(|(fen, _)| *fen).sum();
            let action = ACTIONS[action].replace('$', &format!("x{subject}"));
            script += &format!("import-file\n{action} -> any\nbooks settlement_account={}\n", Money::fen(-balance));
        }
        let (province, log) = run_script("cash", &script).logs.pop().expect("the script has a province");
        let mut state = State::new(province);
        for batch in &log {
            state.apply(state.index() + 1, batch);
            check_allocations(&state);
        }
        prop_assert_eq!(state.balance(LedgerAccount::SettlementAccount), i128::from(balance));
    }
}
