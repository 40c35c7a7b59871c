//! Mutation tests: each deliberate fault is detected by the property designed for it.

use mpss_domain::{Command, CommandEnvelope, Money, Request, Scope, command};
use mpss_mutants::Mutant;

use crate::properties::federation::{Federation, Moves};
use crate::properties::world::{World, buying, msisdn, province};
use crate::properties::{card_vault, tickets};

#[test]
#[should_panic(expected = "debits and credits of a posting differ")]
fn unbalanced_posting_stops_the_replica() {
    let mut world = World::new(44);
    let account = world.open(msisdn(44, 0), None);
    Mutant::CreditWithoutDebit.plant();
    world.submit(Command::TopUpCash(command::TopUpCash { account, amount: Money::yuan(1) }));
}

#[test]
#[should_panic(expected = "expected refused wrong_password")]
fn former_owner_who_keeps_access_can_sign_in() {
    let script = "mutant former-owner-keeps-access
        open alice msisdn=18900000001
        line alice terminated sequence=1
        sign-in msisdn=18900000001 -> refused wrong_password";
    crate::script::run_script("inline", script);
}

#[test]
#[should_panic(expected = "expected credential ended")]
fn credential_that_apply_does_not_check_outlasts_a_sign_out() {
    let script = "mutant credential-outside-apply
        open alice msisdn=18900000001
        sign-out msisdn=18900000001
        sign-in msisdn=18900000001 credential=session:alice:old -> credential ended";
    crate::script::run_script("inline", script);
}

#[test]
fn double_debit_on_retry_shows_in_the_balance() {
    let mut world = World::new(44);
    let account = world.open(msisdn(44, 0), None);
    world.top_up(account, 10);
    let sp = world.admit();
    let product = world.publish(sp, Scope::Local, Money::yuan(1));
    let purchase = buying(msisdn(44, 0), province(44), province(44), product, 1);
    Mutant::DoubleDebitOnRetry.plant();
    for _ in 0..2 {
        let request = Some(Request { key: 9, content: 1 });
        world.batch(vec![CommandEnvelope::new(request, purchase.clone())]);
    }
    assert_eq!(world.state.account(account).expect("opened").available, Money::yuan(8));
}

#[test]
#[should_panic(expected = "clearing between")]
fn clearing_booked_on_one_side_does_not_net_to_zero() {
    let mut federation = Federation::new();
    Mutant::ClearingOneSide.plant();
    federation.run_script(&Moves::fixed(400));
    federation.settle();
    federation.check_at_rest();
}

#[test]
fn double_award_and_reversed_winning_bet_are_detected() {
    for mutant in [Mutant::BetAwardedTwice, Mutant::AwardedBetReversed] {
        let found = crate::properties::awards::one_bet_twice_and_back(mutant);
        assert!(found.is_err(), "{} was not found", mutant.name());
    }
}

#[test]
#[should_panic(expected = "bill 1 for the 0. of [1]")]
fn bill_paid_twice_is_detected() {
    crate::properties::bills::run_with(Mutant::BillPaidTwice);
}

#[test]
#[should_panic(expected = "sold without a card")]
fn sale_without_stock_is_detected() {
    card_vault::run_with(Mutant::StockOutsideApply);
}

#[test]
#[should_panic(expected = "reversal of")]
fn restocked_revealed_card_is_detected() {
    card_vault::run_with(Mutant::RevealedCardRestocked);
}

#[test]
#[should_panic(expected = "at gate 2")]
fn ticket_checked_twice_is_detected() {
    tickets::run_with(Mutant::TicketCheckedTwice);
}

#[test]
#[should_panic(expected = "returned: ")]
fn reversal_of_used_ticket_is_detected() {
    tickets::run_with(Mutant::UsedTicketRefunded);
}

#[test]
#[should_panic(expected = "is used: true")]
fn recharge_credited_before_capture_is_detected() {
    crate::properties::recharge::run_with(Mutant::RechargeCreditedBeforeUse, 0);
}

#[test]
#[should_panic(expected = "is used, and was not credited")]
fn uncredited_used_recharge_card_is_detected() {
    crate::properties::recharge::run_with(Mutant::RechargeLostAfterTimeout, 100);
}

#[test]
#[should_panic(expected = "payments for")]
fn upp_order_paid_twice_is_detected() {
    crate::properties::upp::run_with(Mutant::UppOrderPaidTwice);
}

#[test]
#[should_panic(expected = "was reversed, but the response is")]
fn upp_payment_after_reversal_is_detected() {
    crate::properties::upp::run_with(Mutant::LateUppPaymentRevives);
}

#[test]
#[should_panic(expected = "and its notification status is")]
fn missing_upp_notification_is_detected() {
    crate::properties::upp::run_with(Mutant::UppNotNotified);
}

#[test]
#[should_panic(expected = "100 yuan of 0 by StoredValue")]
fn unauthorized_bill_without_password_is_detected() {
    crate::properties::bill_allowance::run_with(Mutant::AnyBillWithoutPassword);
}

#[test]
#[should_panic(expected = "bills of")]
fn unrestored_bill_usage_is_detected() {
    crate::properties::bill_allowance::run_with(Mutant::BillUsageNotRestored);
}

#[test]
#[should_panic(expected = "is requested: true")]
fn bank_top_up_credited_before_response_is_detected() {
    crate::properties::bank_top_ups::run_with(Mutant::BankTopUpCreditedEarly);
}

#[test]
#[should_panic(expected = "Order(")]
fn payment_code_used_twice_is_detected() {
    crate::properties::payment_codes::run_with(Mutant::CodePaysTwice);
}

#[test]
fn missing_checker_fails_the_single_user_script() {
    for mutant in [Mutant::PoolFundedAlone, Mutant::PayoutRedirectedAlone, Mutant::ThresholdPerCommand] {
        let steps = format!("\nprovince 44\nmutant {}\n", mutant.name());
        let script = include_str!("../scripts/76_single_user.txt").replace("\nprovince 44\n", &steps);
        let result = std::panic::catch_unwind(|| crate::script::run_script(mutant.name(), &script));
        assert!(result.is_err(), "{} was not found", mutant.name());
    }
}

#[test]
fn missing_fence_hold_and_deduction_fail_the_restore_script() {
    for mutant in [Mutant::NumbersNotFenced, Mutant::PayoutsNotHeld, Mutant::LostPayoutNotDeducted] {
        let steps = format!("\nrestore\nmutant {}\n", mutant.name());
        let script = include_str!("../scripts/66_restore.txt").replace("\nrestore\n", &steps);
        let result = std::panic::catch_unwind(|| crate::script::run_script(mutant.name(), &script));
        assert!(result.is_err(), "{} was not found", mutant.name());
    }
}
