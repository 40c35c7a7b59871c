//! The model notices a faulty state machine. Each test shows it a result that the real one does not produce.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::LineEvent;
use mpss_domain::number_plan::{PortFileSummary, PortedNumber};
use mpss_domain::orders::ReversalReason;
use mpss_domain::products::Application;
use mpss_domain::{
    AccountKind, AccountSelector, ApplyResult, Batch, BusinessDay, Channel, Command, CommandEnvelope, Money, Operator,
    Order, OrderId, Outcome, PasswordCheck, Purchase, PurchaseKind, Refusal, State, command,
};

use super::payments::{msisdn, province_of};
use super::province::Province;
use super::walk::Walk;

const DAY_MS: u64 = 86_400_000;

/// Returns Guangdong, with accounts on every rail and a prize pool.
fn guangdong() -> Province {
    Walk::on_rails().provinces.remove(1)
}

fn batch(province: &Province, commands: &[Command]) -> Batch {
    Batch { at: province.at, commands: commands.iter().cloned().map(CommandEnvelope::internal).collect() }
}

/// Returns the result of an entry, and leaves the province as it is.
fn result_of(province: &Province, commands: &[Command]) -> (ApplyResult, State) {
    let mut state = province.state.clone();
    let applied = state.apply(state.index() + 1, &batch(province, commands));
    (applied, state)
}

/// Returns the result of a command that succeeds and changes nothing.
fn idle_result(province: &Province) -> (ApplyResult, State) {
    result_of(province, &[Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: Vec::new() })])
}

/// Tells the model that `command` has had this result, and returns the differences.
fn differences(province: &mut Province, command: Command, applied: &ApplyResult, after: &State) -> String {
    assert_eq!(province.difference, None);
    let batch = batch(province, &[command]);
    province.reference.compare(&batch, &applied.replies, &applied.journal, after).differences.join("\n")
}

/// Returns the differences of a state machine that silently executes `hidden` together with `shown`.
fn differences_with_hidden(province: &mut Province, shown: Command, hidden: Command) -> String {
    let (applied, _) = result_of(province, std::slice::from_ref(&shown));
    let (_, after) = result_of(province, &[shown.clone(), hidden]);
    differences(province, shown, &applied, &after)
}

/// Returns the differences of a state machine that refuses `command` and changes nothing.
fn differences_with_refusal(province: &mut Province, command: Command, refusal: Refusal) -> String {
    let (mut applied, after) = idle_result(province);
    applied.replies[0].outcome = Outcome::Refused(refusal);
    differences(province, command, &applied, &after)
}

#[track_caller]
fn assert_names(differences: &str, what: &str) {
    assert!(differences.contains(what), "expected `{what}` in `{differences}`");
}

/// Returns a command that the model does not implement, and that changes none of its rows.
fn unknown_command() -> Command {
    Command::CountGuess(command::CountGuess { by: province_of(51) })
}

fn top_up(province: &Province, position: usize) -> Command {
    Command::TopUpCash(command::TopUpCash { account: province.accounts[position], amount: Money::yuan(1) })
}

fn bet(province: &Province, kind: AccountKind) -> Command {
    let mut catalogue = province.state.catalogue(province.id, province.id);
    let lottery = catalogue
        .find(|(product, visibility)| visibility.is_ok() && product.terms().application == Application::Lottery);
    let buyer = msisdn(44, 0);
    let verifier_version = province.state.password_version(buyer);
    Command::PlaceOrder(Purchase {
        msisdn: buyer,
        home: province.id,
        epoch: province.state.plan().epoch,
        location: province.id,
        product: lottery.expect("a lottery").0.id,
        quantity: 1,
        amount: None,
        reference: None,
        account: AccountSelector::Kind(kind),
        channel: Channel::Web,
        password_check: Some(PasswordCheck { verifier_version, matches: true, by_owner: true }),
        kind: PurchaseKind::Plain,
    })
}

fn paid_bet(province: &mut Province) -> OrderId {
    let outcome = province.propose_internal(bet(province, AccountKind::StoredValue));
    let Outcome::Order(order) = outcome else { panic!("{outcome:?}") };
    order
}

fn delivery(order: OrderId) -> Command {
    Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order, true)] })
}

fn delivered_bet(province: &mut Province) -> OrderId {
    let order = paid_bet(province);
    province.propose_internal(delivery(order));
    order
}

fn award(province: &Province, order: OrderId, key: u128) -> Command {
    let &Order { sp, msisdn, .. } = province.state.order(order).expect("a bet");
    let reference = key.to_string();
    let requested_kind = AccountKind::StoredValue;
    Command::RequestAward(command::RequestAward {
        sp,
        reference,
        key,
        order,
        msisdn,
        prize: Money::yuan(2),
        requested_kind,
    })
}

fn reversal(order: OrderId) -> Command {
    Command::ReverseOrder(command::ReverseOrder { order, reason: ReversalReason::Requested, note: String::new() })
}

fn tick_after(province: &mut Province, ms: u64) {
    province.at = province.at.plus_ms(ms);
    province.propose_internal(Command::Tick);
}

#[test]
fn bet_whose_award_is_evicted_stays_awarded() {
    let mut province = guangdong();
    province.propose_internal(Command::SetColdPolicy(command::ColdPolicy { after_ms: 10_000, rows_max: 1_000 }));
    let order = delivered_bet(&mut province);
    province.propose_internal(award(&province, order, 1));
    // Each command that names the bet keeps it in memory.
    for _ in 0..20 {
        tick_after(&mut province, 1_000);
        province.propose_internal(delivery(order));
    }
    assert_eq!(province.state.awards().count(), 0);
    assert_eq!(province.propose_internal(award(&province, order, 2)), Outcome::Refused(Refusal::AlreadyAwarded));
    assert_eq!(province.propose_internal(reversal(order)), Outcome::Refused(Refusal::OrderAwarded));
    assert_eq!(province.difference, None);
}

#[test]
fn change_of_another_account_differs() {
    let mut province = guangdong();
    let other = province.accounts[1];
    let shown = top_up(&province, 0);
    let hidden = top_up(&province, 1);
    assert_names(&differences_with_hidden(&mut province, shown, hidden), &format!("no rule changes {other:?}"));
}

#[test]
fn unknown_command_that_moves_money_without_a_record_differs() {
    let mut province = guangdong();
    let hidden = top_up(&province, 1);
    assert_names(&differences_with_hidden(&mut province, unknown_command(), hidden), "available");
    assert_names(&province.reference.check_state().concat(), "the balance of");
}

#[test]
fn additional_order_payment_and_call_differ() {
    let mut province = guangdong();
    let hidden = bet(&province, AccountKind::Bank);
    let found = differences_with_hidden(&mut province, unknown_command(), hidden);
    for row in [": Order {", ": Payment {", ": Call {"] {
        assert_names(&found, row);
    }
}

#[test]
fn additional_award_and_prize_differ() {
    let mut province = guangdong();
    let order = delivered_bet(&mut province);
    let hidden = award(&province, order, 1);
    let found = differences_with_hidden(&mut province, unknown_command(), hidden);
    assert_names(&found, ": Award {");
    assert_names(&found, ": Prize {");
}

#[test]
fn change_of_another_order_differs() {
    let mut province = guangdong();
    let first = paid_bet(&mut province);
    let second = paid_bet(&mut province);
    let found = differences_with_hidden(&mut province, delivery(first), reversal(second));
    assert_names(&found, &format!("no rule changes {second:?}"));
}

#[test]
fn open_order_that_a_tick_removes_differs() {
    let mut province = guangdong();
    province.propose_internal(Command::SetColdPolicy(command::ColdPolicy { after_ms: 10_000, rows_max: 1_000 }));
    let mut without = province.state.clone();
    let order = paid_bet(&mut province);
    let applied = without.apply(province.state.index() + 1, &batch(&province, &[Command::Tick]));
    assert_names(&differences(&mut province, Command::Tick, &applied, &without), &format!("no rule removes {order:?}"));
}

#[test]
fn id_that_is_issued_again_differs() {
    let mut province = guangdong();
    let admit = || Command::AdmitSp(command::AdmitSp { name: "SP".into(), webhook_url: "http://sp.example".into() });
    let mut forgetful = province.state.clone();
    province.propose_internal(admit());
    let applied = forgetful.apply(province.state.index() + 1, &batch(&province, &[admit()]));
    assert_names(&differences(&mut province, admit(), &applied, &forgetful), "is not new");
}

#[test]
fn order_that_is_never_pruned_differs() {
    let mut province = guangdong();
    let order = delivered_bet(&mut province);
    province.at = province.at.plus_ms(province.state.policy().retention_ms + 1);
    // The model starts each new day on a copy of the state, which would prune the order itself.
    province.entry(Vec::new());
    let mut found = Vec::new();
    for _ in 0..2 {
        let (applied, after) = idle_result(&province);
        found.push(differences(&mut province, Command::Tick, &applied, &after));
        province.state = after;
        province.at = province.at.plus_ms(3 * DAY_MS);
        province.entry(Vec::new());
    }
    assert_eq!(found[0], "");
    assert_names(&found[1], &format!("{order} is not pruned"));
}

#[test]
fn port_to_another_operator_than_the_file_names_differs() {
    let mut province = guangdong();
    let summary = PortFileSummary { sha256: [0; 32], blob: [0; 32], lines: 2, ports: 2, leaving: 0 };
    province.propose_internal(Command::ImportPortFile(Box::new(command::ImportPortFile { summary })));
    let page = |from: u32, operator| {
        let ports = vec![PortedNumber { msisdn: msisdn(44, 9), operator, day: BusinessDay(from) }];
        Command::ApplyPorts(command::ApplyPorts { file: 1, from, ports })
    };
    province.propose_internal(page(0, Operator::ChinaMobile));
    let (applied, after) = result_of(&province, &[page(1, Operator::ChinaMobile)]);
    assert_names(&differences(&mut province, page(1, Operator::ChinaTelecom), &applied, &after), "a ported number");
}

#[test]
fn port_event_that_is_not_stored_differs() {
    let mut province = guangdong();
    let event = LineEvent::Ported(Operator::ChinaMobile);
    let port = Command::RecordLineEvent(command::RecordLineEvent { msisdn: msisdn(44, 9), sequence: 1, event });
    let (applied, after) = idle_result(&province);
    assert_names(&differences(&mut province, port, &applied, &after), "a ported number");
}

#[test]
fn refusal_by_a_control_that_is_absent_or_idle_differs() {
    let commands: [fn(&Province, OrderId) -> Command; 3] = [
        |province, _| bet(province, AccountKind::StoredValue),
        |province, order| award(province, order, 1),
        |_, order| reversal(order),
    ];
    let refusals =
        [Refusal::TransactionNotAllowed, Refusal::ProvinceDisconnected, Refusal::NotPermitted, Refusal::Quarantined];
    for command in commands {
        for refusal in refusals {
            let mut province = guangdong();
            let order = delivered_bet(&mut province);
            let command = command(&province, order);
            assert_names(&differences_with_refusal(&mut province, command, refusal), "the outcome");
        }
    }
}

#[test]
fn refusal_for_lack_of_funds_is_accepted_only_for_a_merchants_return() {
    let mut province = guangdong();
    let order = delivered_bet(&mut province);
    assert_eq!(differences_with_refusal(&mut province, reversal(order), Refusal::SpFundsInsufficient), "");
    let mut province = guangdong();
    let request = command::ReversePayment {
        payment: IssuedId::issue(province.at, province_of(51), 1),
        reversal: IssuedId::from_bits(1),
        order: IssuedId::from_bits(2),
    };
    let found = differences_with_refusal(&mut province, Command::ReversePayment(request), Refusal::SpFundsInsufficient);
    assert_names(&found, "the outcome");
}
