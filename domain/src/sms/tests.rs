//! The limits on SMS in memory.

use crate::accounts::Language;
use crate::base::ids::{EffectId, IssuedId, Msisdn, OrderId, ProvinceId};
use crate::base::money::Money;
use crate::base::time::LogTime;
use crate::sms::backlog::{queue_or_merge, queue_summaries};
use crate::sms::check::check_sms;
use crate::sms::receipt::{Receipt, ReceiptStatus};
use crate::sms::record::{RecordSmsResults, record_sms_results};
use crate::sms::retention::{ROW_LIMITS, RowLimits, prune_excess_sms, prune_sms, prune_sms_due};
use crate::sms::templates::SmsContent;
use crate::sms::{LateKey, LatePart, PartUpdate, SmsStatus, SmsUpdate};
use crate::state::State;
use crate::state::effect::Effect;

const SMALL: RowLimits = RowLimits { newest: 10, kept: 20, awaited: 10, late: 200 };

fn new_state() -> State {
    let mut state = State::new(ProvinceId::new(44).expect("a province"));
    state.now = LogTime(1_795_399_200_000);
    state
}

fn number(n: u64) -> Msisdn {
    Msisdn::new(18_900_000_000 + n).expect("a number")
}

fn purchase(fen: i64) -> SmsContent {
    let (order, amount) = (OrderId::from_bits(1), Money::fen(fen));
    SmsContent::Debited { order, title: "song".into(), amount, balance: Money::ZERO }
}

fn queue(state: &mut State, n: u64) -> EffectId {
    state.add_effect(Effect::Sms { to: number(n), language: Language::Chinese, content: purchase(100) })
}

fn update(state: &mut State, sms: EffectId, part: u8, update: PartUpdate) {
    let updates = vec![SmsUpdate { sms, part, update }];
    record_sms_results(state, &RecordSmsResults { updates, receipts: Vec::new() });
}

fn message_id(n: u64, part: u8) -> u64 {
    0xA00_0000 + n * 16 + u64::from(part)
}

/// Sends an SMS to the `n`-th number. The SMSC accepts each part under a hexadecimal id.
fn send(state: &mut State, n: u64, parts: u8) -> EffectId {
    let id = queue(state, n);
    for part in 0..parts {
        update(state, id, part, PartUpdate::Submitting { parts });
        update(state, id, part, PartUpdate::Accepted { message: format!("{:08X}", message_id(n, part)) });
    }
    id
}

fn receive_as(state: &mut State, n: u64, message: String, status: ReceiptStatus) {
    let receipts = vec![Receipt { to: number(n), message, reference: None, status }];
    record_sms_results(state, &RecordSmsResults { updates: Vec::new(), receipts });
}

fn receive(state: &mut State, n: u64, part: u8, status: ReceiptStatus) {
    receive_as(state, n, format!("{:08X}", message_id(n, part)), status);
}

/// Sends an SMS to each number and applies the small limits.
fn send_all(state: &mut State, numbers: std::ops::Range<u64>, receipt: Option<&ReceiptStatus>) {
    for n in numbers {
        send(state, n, 1);
        if let Some(status) = receipt {
            receive(state, n, 0, status.clone());
        }
        prune_excess_sms(state, SMALL);
    }
    assert_eq!(check_sms(state), Ok(()));
}

fn status(state: &State, id: EffectId) -> Option<SmsStatus> {
    state.sms_record(id).map(|record| record.status)
}

fn pass_hours(state: &mut State, hours: u64) {
    state.now = state.now.plus_ms(hours * 3_600_000);
    prune_sms(state, 1_000);
    assert_eq!(check_sms(state), Ok(()));
}

#[test]
fn undelivered_sms_outlasts_newer_delivered_ones_for_three_days() {
    let mut state = new_state();
    let [delivered, awaited, unknown, failed] = [0, 1, 2, 3].map(|n| send(&mut state, n, 1));
    receive(&mut state, 0, 0, ReceiptStatus::Delivered);
    update(&mut state, unknown, 0, PartUpdate::Unknown);
    receive(&mut state, 3, 0, ReceiptStatus::Failed { reason: "UNDELIV".into() });
    send_all(&mut state, 10..500, Some(&ReceiptStatus::Delivered));
    assert_eq!((status(&state, delivered), state.sms.rows.len()), (None, SMALL.newest + 3));

    pass_hours(&mut state, 71);
    for (n, id) in [(1, awaited), (2, unknown)] {
        receive(&mut state, n, 0, ReceiptStatus::Delivered);
        assert_eq!(status(&state, id), Some(SmsStatus::Delivered));
    }
    assert_eq!((status(&state, failed), state.sms_totals().unmatched), (Some(SmsStatus::Failed), 0));
    pass_hours(&mut state, 2);
    assert_eq!(state.sms.rows.len(), 2);
}

#[test]
fn repeated_receipt_is_not_attributed_to_an_unanswered_part() {
    let mut state = new_state();
    send_all(&mut state, 0..1, Some(&ReceiptStatus::Delivered));
    let unanswered = queue(&mut state, 0);
    update(&mut state, unanswered, 0, PartUpdate::Submitting { parts: 1 });
    send_all(&mut state, 10..100, Some(&ReceiptStatus::Delivered));
    receive(&mut state, 0, 0, ReceiptStatus::Delivered);
    assert_eq!(status(&state, unanswered), Some(SmsStatus::Sending));
}

#[test]
fn receipt_a_day_late_rebuilds_a_compacted_record() {
    let mut state = new_state();
    let [exact, decimal, split, broken] = [(0, 1), (1, 1), (2, 2), (3, 2)].map(|(n, parts)| send(&mut state, n, parts));
    send_all(&mut state, 10..100, None);
    assert_eq!((status(&state, exact), state.sms.rows.len()), (None, SMALL.awaited));
    assert!(state.awaits_late_receipt(number(0)) && !state.awaits_late_receipt(number(5)));

    pass_hours(&mut state, 25);
    receive(&mut state, 0, 0, ReceiptStatus::Delivered);
    receive_as(&mut state, 1, message_id(1, 0).to_string(), ReceiptStatus::Delivered);
    receive(&mut state, 2, 1, ReceiptStatus::Delivered);
    assert_eq!(status(&state, split), None);
    receive(&mut state, 2, 0, ReceiptStatus::Delivered);
    receive(&mut state, 3, 0, ReceiptStatus::Failed { reason: "EXPIRED".into() });
    assert_eq!([exact, decimal, split].map(|id| status(&state, id)), [Some(SmsStatus::Delivered); 3]);
    assert_eq!((status(&state, broken), state.sms_totals().unmatched), (Some(SmsStatus::Failed), 0));
    assert_eq!(check_sms(&state), Ok(()));
}

#[test]
fn smsc_without_receipts_needs_bounded_memory() {
    assert_eq!(size_of::<LateKey>() + size_of::<Option<LatePart>>(), 40);
    let mut state = new_state();
    send_all(&mut state, 0..500, None);
    assert_eq!((state.sms.rows.len(), state.sms.late.len()), (SMALL.awaited, SMALL.late));
    pass_hours(&mut state, 33);
    assert_eq!([SmsStatus::Sent, SmsStatus::Unknown].map(|status| state.sms_totals().of(status)), [10, 490]);
    assert_eq!(prune_sms_due(&state), None);
}

#[test]
fn failing_smsc_needs_bounded_memory() {
    let mut state = new_state();
    send_all(&mut state, 0..100, Some(&ReceiptStatus::Failed { reason: "UNDELIV".into() }));
    assert_eq!(state.sms.rows.len(), SMALL.newest + SMALL.kept);
}

#[test]
#[ignore = "full tier: 1.3 million SMS"]
fn receipt_is_matched_after_a_million_later_sms() {
    let mut state = new_state();
    let [awaited, unknown] = [0, 1].map(|n| send(&mut state, n, 1));
    update(&mut state, unknown, 0, PartUpdate::Unknown);
    for n in 2..1_300_000 {
        // 23 million a day are one every 4 ms.
        state.now = state.now.plus_ms(4);
        send(&mut state, n, 1);
        if n % 5 == 0 {
            receive(&mut state, n, 0, ReceiptStatus::Delivered);
        }
    }
    assert_eq!((status(&state, awaited), state.sms.rows.len()), (None, ROW_LIMITS.awaited + ROW_LIMITS.newest + 1));
    pass_hours(&mut state, 24);
    for (n, id) in [(0, awaited), (1, unknown)] {
        receive(&mut state, n, 0, ReceiptStatus::Delivered);
        assert_eq!(status(&state, id), Some(SmsStatus::Delivered));
    }
    assert_eq!(state.sms_totals().unmatched, 0);
}

#[test]
fn full_outbox_merges_purchases_and_nothing_else() {
    let mut state = new_state();
    for n in 0..1_000 {
        queue_or_merge(&mut state, number(n % 5), Language::Chinese, purchase(100), 10);
    }
    assert_eq!((state.outbox.sms_count, state.sms.merged.len()), (10, 5));
    let code = SmsContent::ConfirmOpening { code: 1, until: state.now };
    queue_or_merge(&mut state, number(0), Language::Chinese, code, 10);
    assert_eq!((state.outbox.sms_count, check_sms(&state)), (11, Ok(())));
}

#[test]
fn slow_smsc_reports_every_purchase_once_and_starves_no_number() {
    let mut state = new_state();
    let mut reported = [(0, Money::ZERO); 20];
    for round in 0..200 {
        if round < 100 {
            for n in 0..20 {
                queue_or_merge(&mut state, number(n), Language::Chinese, purchase(7), 10);
            }
        }
        assert!(state.outbox.sms_count <= 10 && state.sms.merged.len() <= 20);
        let Some(row) = state.effects_from(EffectId(0)).next().cloned() else { break };
        let Effect::Sms { to, content, .. } = row.effect else { panic!("not an SMS") };
        let (count, total) = match content {
            SmsContent::Debited { amount, .. } => (1, amount),
            SmsContent::PurchaseSummary { count, total, .. } => (count, total),
            other => panic!("{other:?}"),
        };
        let sum = &mut reported[usize::try_from(to.number() % 100).expect("small")];
        *sum = (sum.0 + count, sum.1 + total);
        state.remove_effect(row.id);
        queue_summaries(&mut state, 10);
        assert!(round != 40 || reported.iter().all(|(count, _)| *count > 0));
    }
    assert_eq!(reported, [(100, Money::fen(700)); 20]);
}

#[test]
fn sms_in_every_stage_is_a_candidate_once_and_waits_only_until_it_is_submitted() {
    let mut state = new_state();
    let sent = send(&mut state, 0, 1);
    let waiting = queue(&mut state, 0);
    send(&mut state, 1, 1);
    let sending = queue(&mut state, 0);
    update(&mut state, sending, 0, PartUpdate::Submitting { parts: 1 });
    let to_another = queue(&mut state, 1);
    let below = |end| state.sms_candidates(number(0), end).collect::<Vec<_>>();
    assert_eq!(below(EffectId(u64::MAX)), [to_another, sending, waiting, sent]);
    assert_eq!(below(sending), [waiting, sent]);
    assert_eq!(state.waiting_sms(), 2);
}
