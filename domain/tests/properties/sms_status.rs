//! SMS status under arbitrary SMSC reports (source §5.4): rows, outbox and totals agree, a delivered or superseded
//! status never changes, and a snapshot restores the same state.

use std::assert_matches;

use mpss_domain::command;
use std::collections::BTreeMap;

use mpss_domain::sms::SendSms;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::sms::{PartUpdate, SmsStatus, SmsUpdate, reference_of};
use mpss_domain::{Command, Effect, EffectId, Money, Msisdn, Outcome, Scope, SmsContent};
use proptest::prelude::*;

use crate::properties::versions::restored;
use crate::properties::world::{World, buying, code_of, msisdn, province};

const NUMBERS: u64 = 3;

/// One random step.
#[derive(Debug, Clone)]
enum Move {
    /// Queues an SMS to a number.
    Sms(u64),
    /// Reports on one part of a recent SMS.
    Update(u64, u8, PartUpdate),
    /// A receipt for a message that may not exist, with the right reference, a wrong one, or none.
    Receipt(u64, u8, Option<bool>, ReceiptStatus),
    /// An SMSC without receipts accepts every queued SMS.
    Acknowledge,
    /// Log time advances and due timers fire.
    Later(u64),
}

fn update() -> impl Strategy<Value = PartUpdate> {
    prop_oneof![
        6 => (1_u8..4).prop_map(|parts| PartUpdate::Submitting { parts }),
        4 => (0_u8..40).prop_map(|id| PartUpdate::Accepted { message: format!("m{id}") }),
        2 => Just(PartUpdate::NotAccepted),
        1 => Just(PartUpdate::Refused { reason: "0x45".into() }),
        1 => Just(PartUpdate::Unknown),
    ]
}

fn receipt_status() -> impl Strategy<Value = ReceiptStatus> {
    prop_oneof![
        4 => Just(ReceiptStatus::Delivered),
        1 => Just(ReceiptStatus::EnRoute),
        1 => Just(ReceiptStatus::Failed { reason: "UNDELIV".into() }),
        1 => Just(ReceiptStatus::Deleted),
        1 => Just(ReceiptStatus::Unknown),
    ]
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let one = prop_oneof![
        3 => (0..NUMBERS).prop_map(Move::Sms),
        12 => (0_u64..6, 0_u8..4, update()).prop_map(|(back, part, news)| Move::Update(back, part, news)),
        6 => (0..NUMBERS, 0_u8..40, any::<Option<bool>>(), receipt_status())
            .prop_map(|(to, id, reference, status)| Move::Receipt(to, id, reference, status)),
        1 => Just(Move::Acknowledge),
        1 => (0_u64..100).prop_map(Move::Later),
    ];
    proptest::collection::vec(one, 1..80)
}

fn number(n: u64) -> Msisdn {
    msisdn(44, n)
}

/// Returns the id of the effect that is `back` positions before the newest.
fn sms_id(world: &World, back: u64) -> EffectId {
    let last = world.state.effects_from(EffectId(0)).last().map_or(1, |row| row.id.0);
    EffectId(last.saturating_sub(back))
}

fn run_moves(world: &mut World, step: &Move) {
    let command = match step {
        Move::Sms(to) => {
            let account =
                world.state.accounts().find(|account| account.msisdn == number(*to)).map(|account| account.id);
            let account = account.expect("opened");
            let change = Command::ChangeAccount(command::ChangeAccount {
                account,
                password_check: crate::properties::world::RIGHT,
                verifier: None,
                is_from_number: false,
                per_payment_limit: Some(mpss_domain::Money::yuan(5)),
                daily_limit: None,
            });
            assert_matches!(world.submit(change), Outcome::Account(_));
            return;
        }
        Move::Update(back, part, update) => {
            let update = SmsUpdate { sms: sms_id(world, *back), part: *part, update: update.clone() };
            Command::RecordSmsResults(command::RecordSmsResults { updates: vec![update], receipts: Vec::new() })
        }
        Move::Receipt(to, id, right, status) => {
            let to = number(*to);
            let requested = world.state.submitted_part(to);
            let reference = right.map(|right| match requested {
                Some((text, part)) if right => {
                    let attempts = world.state.sms_record(text).map_or(0, |text| text.attempts);
                    reference_of(text, part, attempts)
                }
                _ => 0x1234,
            });
            let receipt = Receipt { to, message: format!("m{id}"), reference, status: status.clone() };
            Command::RecordSmsResults(command::RecordSmsResults { updates: Vec::new(), receipts: vec![receipt] })
        }
        Move::Acknowledge => {
            let effects = world.state.effects_from(EffectId(0)).map(|row| row.id).collect();
            Command::AcknowledgeEffects(command::AcknowledgeEffects { effects })
        }
        Move::Later(hours) => {
            world.at = world.at.plus_ms(hours * 3_600_000);
            Command::Tick
        }
    };
    world.submit(command);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn rows_outbox_and_totals_agree(moves in moves()) {
        let mut world = World::new(44);
        for n in 0..NUMBERS {
            world.open(number(n), None);
        }
        let mut delivered: BTreeMap<EffectId, SmsStatus> = BTreeMap::new();
        for step in &moves {
            run_moves(&mut world, step);
            prop_assert_eq!(world.state.check_all(), Ok(()));
            let sms: Vec<_> = (0..NUMBERS).flat_map(|n| world.state.sms_records_of(number(n))).cloned().collect();
            for text in sms {
                // A delivered or superseded status must not change.
                if let Some(before) = delivered.get(&text.id) {
                    prop_assert_eq!(*before, text.status);
                }
                if matches!(text.status, SmsStatus::Delivered | SmsStatus::Superseded) {
                    delivered.insert(text.id, text.status);
                }
            }
        }
        let copy = restored(&world.state);
        prop_assert_eq!(copy.content_digest(), world.state.content_digest());
    }
}

#[test]
#[ignore = "full tier: 500 000 queued SMS"]
fn purchases_behind_500_000_queued_sms_get_one_summary() {
    let mut world = World::new(44);
    let to: Vec<_> = (0..10).map(number).collect();
    for &buyer in &to {
        let account = world.open(buyer, None);
        world.top_up(account, 100);
    }
    let sp = world.admit();
    let product = world.publish(sp, Scope::Local, Money::yuan(2));
    let queued = |world: &World| -> Vec<(EffectId, SmsContent)> {
        let rows = world.state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
            Effect::Sms { content, .. } => Some((row.id, content.clone())),
            _ => None,
        });
        rows.collect()
    };
    // One SP may send 20 000 SMS a day.
    let senders: Vec<_> = (0..25).map(|_| world.admit()).collect();
    for &sp in senders.iter().cycle().take((500_000 - queued(&world).len()) / to.len()) {
        let news = SendSms { sp, to: to.clone(), content: "news".into() };
        assert_matches!(world.submit(Command::SendSms(Box::new(news))), Outcome::SmsAccepted(_));
    }
    for _ in 0..3 {
        assert_eq!(code_of(&world.submit(buying(to[0], province(44), province(44), product, 1))), "ok");
    }
    let before = queued(&world);
    assert_eq!(before.len(), 500_000);

    world.submit(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![before[0].0] }));
    let summary = SmsContent::PurchaseSummary { since: world.at, count: 3, total: Money::yuan(6) };
    assert_eq!(queued(&world).pop().map(|(_, content)| content), Some(summary));
    assert_eq!(world.state.check_all(), Ok(()));
}
