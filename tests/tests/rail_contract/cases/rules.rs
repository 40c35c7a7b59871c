//! Rules other than balances: limits, account status, SMS, and the keys and order of calls.

use mpss_domain::rails::call::{CallReport, CallResult, CallStep, Phase};
use mpss_domain::{Command, Money, Outcome, PaymentStatus, Refusal, command};
use mpss_partners::faults::ScriptedFault;

use super::{is, paid, refused, spendable};
use crate::fixture::{Check, Fixture, MONEY, Rail, ensure};

pub(super) fn used_limits_are_restored(fixture: &mut Fixture) -> Check {
    let used = |fixture: &Fixture| fixture.account().used_on(fixture.state.now().business_day());
    paid(fixture, 1, 120)?;
    ensure(used(fixture) == Money::yuan(120), || format!("{} is used", used(fixture)))?;
    fixture.reverse(1);
    fixture.pay(2, 499);
    fixture.pay(3, 2);
    ensure(used(fixture) == Money::yuan(499), || format!("{} is used", used(fixture)))?;
    fixture.reverse(2);
    fixture.hold(4, 300);
    fixture.capture(4, Some(100));
    ensure(used(fixture) == Money::yuan(100), || format!("{} is used", used(fixture)))
}

pub(super) fn concurrent_payments_respect_limit(fixture: &mut Fixture) -> Check {
    fixture.apply(Command::ChangeAccount(command::ChangeAccount {
        account: fixture.account,
        password_check: mpss_domain::PasswordCheck { verifier_version: 1, matches: true, by_owner: false },
        verifier: None,
        is_from_number: false,
        per_payment_limit: Some(Money::yuan(100)),
        daily_limit: Some(Money::yuan(150)),
    }));
    fixture.begin_payment(1, 100);
    refused(&fixture.begin_payment(2, 51), Refusal::DailyLimitExceeded)?;
    fixture.begin_payment(3, 50);
    refused(&fixture.begin_payment(4, 101), Refusal::PerPaymentLimitExceeded)?;
    fixture.drive();
    spendable(fixture, 350)
}

pub(super) fn frozen_account_is_credited(fixture: &mut Fixture) -> Check {
    paid(fixture, 1, 120)?;
    let verification = mpss_domain::PasswordCheck { verifier_version: 1, matches: true, by_owner: false };
    fixture.apply(Command::FreezeAccount(command::FreezeAccount {
        account: fixture.account,
        password_check: verification,
        until: None,
    }));
    refused(&fixture.pay(2, 10), Refusal::AccountFrozen)?;
    fixture.refund(1, 1, 50);
    spendable(fixture, 430)
}

pub(super) fn account_with_open_call_cannot_close(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.begin_capture(1, Some(100));
    let verification = mpss_domain::PasswordCheck { verifier_version: 1, matches: true, by_owner: false };
    let close = Command::CloseAccount(command::CloseAccount {
        account: fixture.account,
        password_check: verification,
        pay_out_agent: None,
    });
    let outcome = fixture.apply(close.clone());
    match fixture.rail {
        Rail::StoredValue => refused(&outcome, Refusal::BalanceRemains)?,
        _ => {
            refused(&outcome, Refusal::OpenOrdersRemain)?;
            fixture.settle();
            let outcome = fixture.apply(close);
            ensure(matches!(outcome, Outcome::Account(_)), || format!("{outcome:?}"))?;
        }
    }
    fixture.settle();
    spendable(fixture, 400)
}

pub(super) fn each_change_sends_one_sms(fixture: &mut Fixture) -> Check {
    fixture.script_faults(&[
        ScriptedFault::Twice,
        ScriptedFault::Twice,
        ScriptedFault::ResponseLost,
        ScriptedFault::Twice,
    ]);
    fixture.pay(1, 120);
    fixture.capture(1, None);
    fixture.settle();
    if fixture.status(1) == Some(PaymentStatus::Captured) {
        fixture.refund(1, 1, 50);
        fixture.settle();
        let reported = (fixture.sms_containing("已付120.00元"), fixture.sms_containing("退款50.00元"));
        ensure(reported == (1, 1), || format!("SMS counts are {reported:?}"))?;
    }
    Ok(())
}

pub(super) fn retry_reuses_keys(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.begin_capture(1, Some(100));
    let mut keys = Vec::new();
    for _ in 0..4 {
        let started = fixture.begin();
        keys.extend(started.iter().map(|request| (request.call.id, request.call.keys, request.call.amount)));
        for request in started {
            let response = CallResult::NoResponse;
            fixture.apply(Command::RecordCalls(command::RecordCalls {
                results: vec![CallReport { call: request.call.id, result: response }],
            }));
        }
        fixture.advance_without_leader(3_600_000);
    }
    keys.dedup();
    ensure(keys.len() <= 1, || format!("{} different calls for one capture", keys.len()))?;
    fixture.settle();
    spendable(fixture, 400)
}

pub(super) fn calls_stay_in_order(fixture: &mut Fixture) -> Check {
    fixture.hold(1, 300);
    fixture.begin_capture(1, None);
    fixture.begin_reversal(1);
    if let Some(void) = fixture.state.calls_of(Fixture::payment(1)).find(|call| call.step == CallStep::Void) {
        // On a two-step rail, the capture precedes the void.
        let waits = void.phase == Phase::Queued || fixture.rail == Rail::BankRealTime;
        ensure(waits, || format!("the void is {:?}", void.phase))?;
    }
    fixture.settle();
    is(fixture, 1, PaymentStatus::Reversed)?;
    ensure(fixture.spendable() == MONEY, || format!("{} can be spent", fixture.spendable()))
}
