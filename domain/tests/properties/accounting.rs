//! Accounting arithmetic and file format: fees and shares lose no fen, and the bytes of CDR layout 1 never change.

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::cdrs::render::{RenderError, Renderer, render};
use mpss_domain::accounting::cdrs::{
    Cdr, CdrFile, CdrKind, CloseReason, ProductDetails, RECORD_BYTES_MAX, RenderedDigest, Source,
};
use mpss_domain::accounting::clearing::{ClearingKind, clearing_digest};
use mpss_domain::accounting::fees::{FeePlan, FeeRule, RefundFee, Tier};
use mpss_domain::accounting::terms::{AccountingPolicy, Agreement, Period};
use mpss_domain::command::{RecordDeliveries, RefundOrder};
use mpss_domain::products::Application;
use mpss_domain::rails::funding::Billing;
use mpss_domain::{AccountKind, AnyId, BusinessDay, Channel, Command, LogTime, Money, Outcome, RailName, Scope, SpId};
use proptest::prelude::*;

use crate::properties::world::{START, World, buying, msisdn, province};

fn id<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().expect("well written")
}

/// Returns the three records of the documented sample (accounting 1.3).
fn sample() -> (CdrFile, Vec<(LogTime, Cdr)>) {
    let top_up: AnyId = id("U20261123011500120-44-00000");
    let order: AnyId = id("O20261123074210120-44-00000");
    let reversal: AnyId = id("V20261123074212003-44-00000");
    let cash = Cdr {
        number: 1041,
        kind: CdrKind::TopUp,
        requested_at: top_up.issued_at(),
        msisdn: id("13300046201"),
        other: None,
        account: AccountKind::StoredValue,
        source: Source::Agent,
        amount: Money::yuan(100),
        tax: Money::ZERO,
        order: None,
        payment: None,
        event: Some(top_up),
        product_details: None,
        is_upp: false,
        serving: province(44),
        billing: None,
        call: None,
        reference: String::new(),
        external_id: String::new(),
        reason: "agent-17".to_owned(),
    };
    let (sp, product) = (id("S20261120020000000-44-00000"), id("G20261120021000000-44-00000"));
    let charge = Cdr {
        number: 1042,
        kind: CdrKind::Charge,
        requested_at: order.issued_at(),
        source: Source::Wallet,
        amount: Money::yuan(4),
        order: order.as_id(),
        payment: Some(id("P20261123074210120-44-00000")),
        event: None,
        product_details: Some(ProductDetails {
            sp,
            product,
            quantity: 2,
            application: Application::Lottery,
            channel: Channel::Sms,
            scope: Scope::Local,
            location: province(44),
        }),
        reason: String::new(),
        ..cash.clone()
    };
    let back = Cdr {
        number: 1043,
        kind: CdrKind::Reversal,
        event: Some(reversal),
        reason: "sp_refused".to_owned(),
        ..charge.clone()
    };
    let times = Some((top_up.issued_at(), reversal.issued_at()));
    let file = CdrFile {
        number: 57,
        province: province(44),
        day: id("2026-11-23"),
        first: 1041,
        records: 3,
        reason: CloseReason::DayCut,
        times,
        layout: 1,
    };
    (file, vec![(top_up.issued_at(), cash), (order.issued_at(), charge), (reversal.issued_at(), back)])
}

fn text_of(file: &CdrFile, records: &[(LogTime, Cdr)]) -> Result<String, RenderError> {
    render(file, records.iter().map(|(at, cdr)| (*at, cdr))).map(|bytes| String::from_utf8(bytes).expect("ASCII"))
}

#[test]
fn cdr_layout_1_matches_golden_bytes() {
    let (file, records) = sample();
    let text = text_of(&file, &records).expect("whole");
    let rendered = RenderedDigest::of(text.as_bytes());
    let mut renderer = Renderer::new(file).expect("layout 1");
    records.iter().for_each(|(at, cdr)| renderer.record(*at, cdr));
    assert_eq!(renderer.finish().expect("whole").1, rendered);
    assert_eq!(
        (hex::encode(rendered.sha256).as_str(), rendered.bytes),
        ("d1d84be619bd6dceeb19e681623dd0b60236596eacf4bc85ecfa4d4b474ed776", 798),
        "{text}"
    );
    assert_eq!(file.name(), "CDR-44-20261123-0000000057.txt");
    let empty = text_of(&CdrFile { records: 0, times: None, ..file }, &[]).expect("whole");
    assert!(empty.starts_with("H|MPSS-CDR|1|44|57|20261123|1041|1040|0|0|||28\nT|0|0|0|"), "{empty}");
    assert_eq!(text_of(&file, &[records[0].clone(), records[2].clone()]), Err(RenderError::Missing(1042)));
    assert_eq!(text_of(&CdrFile { layout: 2, ..file }, &records), Err(RenderError::Layout(2)));
}

#[test]
fn clearing_digest_matches_documented_vector() {
    let purchase = clearing_digest(ClearingKind::Purchase, Some(id("P20261123074210120-44-00000")), Money::fen(8_000));
    let refund = clearing_digest(ClearingKind::Refund, Some(id("R20261123080000000-44-00000")), Money::fen(1_000));
    assert_eq!(
        (purchase, purchase.wrapping_add(refund)),
        (0x3178f331a675d3c538481214635e0be2, 0x6337588eac8e3464e63e759ad15e2a16)
    );
}

#[test]
fn order_spanning_tiers_uses_each_tier_rate() {
    let tiers = vec![Tier { upto: Some(Money::yuan(1_000)), ppm: 10_000 }, Tier { upto: None, ppm: 5_000 }];
    let rule = FeeRule { tiers, fixed: Money::fen(3), max: Some(Money::yuan(20)), ..FeeRule::default() };
    let fee = |fen, before| rule.fee(Money::fen(fen), Money::fen(before)).as_fen();
    assert_eq!(
        [fee(10_000, 0), fee(10_000, 95_000), fee(10_000, 100_000), fee(900_000, 0), fee(2, 0)],
        [103, 78, 53, 2_000, 2]
    );
    // The two parts of 0.4 fen are added before rounding.
    assert_eq!(fee(120, 99_960), 4);
}

#[test]
fn pay_day_counts_working_days_after_period_end() {
    let mut terms = Agreement::default_for(Counterparty::Bank, BusinessDay(0)).settle;
    let policy = AccountingPolicy {
        holidays: vec![id("2027-01-01")],
        working_days: vec![id("2027-01-03")],
        ..AccountingPolicy::default()
    };
    let mut paid = |period, day: &str| {
        terms.period = period;
        policy.pay_day(&terms, id(day)).to_string()
    };
    assert_eq!(
        [paid(Period::Daily, "2026-11-23"), paid(Period::Daily, "2026-11-27"), paid(Period::Daily, "2026-12-31")],
        ["2026-11-24", "2026-11-30", "2027-01-03"]
    );
    assert_eq!(
        [paid(Period::Weekly(3), "2026-11-26"), paid(Period::Monthly(31), "2026-11-02")],
        ["2026-12-03", "2026-12-01"]
    );
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn cdr_with_arbitrary_strings_has_28_ascii_fields(reference in ".{0,200}", external in ".{0,200}", reason in ".{0,400}") {
        let (file, mut records) = sample();
        let (source, call) = (Source::Rail(RailName::BankPreFreeze), Some(id("C20261123074210120-44-00000")));
        let other = Some(id("13300046202"));
        let billing = Some(Billing::Prepaid);
        let amount = Money::REQUEST_MAX;
        records[2].1 = Cdr { reference, external_id: external, reason, source, call, other, billing, amount, tax: amount, ..records[2].1.clone() };
        let text = text_of(&file, &records).expect("whole");
        let record = text.lines().nth(3).expect("the third record");
        prop_assert!(record.len() < RECORD_BYTES_MAX && record.bytes().all(|byte| byte.is_ascii_graphic()), "{record}");
        prop_assert_eq!((record.split('|').count(), text.lines().count()), (28, 5));
    }

    /// After any refunds, the shares and the fee sum to the unrefunded amount. After a full refund, all are zero.
    #[test]
    fn fees_and_shares_lose_no_fen(price in 1..50_000_i64, ppm in 0..200_000_u32, cuts in (0..=1_000_000_u32, 0..=1_000_000_u32), refunds in prop::collection::vec(1..20_000_i64, 0..6)) {
        let mut world = World::new(44);
        let account = world.open(msisdn(44, 0), None);
        world.top_up(account, 500);
        let sps: Vec<SpId> = (0..3).map(|_| world.admit()).collect();
        let product = world.publish(sps[0], Scope::Local, Money::fen(price));
        let (low, high) = (cuts.0.min(cuts.1), cuts.0.max(cuts.1));
        let shares = sps.iter().copied().zip([low, high - low, 1_000_000 - high]).collect();
        let rules = vec![FeeRule { ppm, min: Money::fen(1), ..FeeRule::default() }];
        let plan = FeePlan { sp: sps[0], valid_from: START.business_day().next(), refund_fee: RefundFee::Returned, rules, shares };
        prop_assert_eq!(world.submit(Command::SetFeePlan(Box::new(plan.clone()))), Outcome::Done);
        world.at = START.plus_ms(86_400_000);
        let Outcome::Order(order) = world.submit(buying(msisdn(44, 0), province(44), province(44), product, 1)) else { panic!("not sold") };
        world.submit(Command::RecordDeliveries(RecordDeliveries { responses: vec![(order, true)] }));
        let mut left = price;
        for amount in refunds.into_iter().chain([price]) {
            let due = |sp: &SpId| world.state.settlement_preview(&Counterparty::Sp(*sp), plan.valid_from).map_or((0, 0), |row| ((row.payout + row.carried).as_fen(), row.sums.fees.as_fen()));
            let (parts, fee): (Vec<_>, _) = (sps.iter().map(|sp| due(sp).0).collect(), due(&sps[0]).1);
            prop_assert_eq!(parts.iter().sum::<i64>() + fee, left);
            for (part, (_, ppm)) in parts.iter().zip(&plan.shares) {
                prop_assert!((part * 1_000_000 - (left - fee) * i64::from(*ppm)).abs() < 1_000_000, "{parts:?} of {left} less {fee}");
            }
            let amount = amount.min(left);
            world.submit(Command::RefundOrder(RefundOrder { order, amount: Money::fen(amount), note: String::new() }));
            left -= amount;
            world.state.check_all().map_err(TestCaseError::fail)?;
        }
        for sp in sps {
            prop_assert_eq!((world.balance(&format!("sp_payable:{sp}")), world.state.unsettled(&Counterparty::Sp(sp)).map(|(_, sums)| sums.fees).sum::<Money>()), (0, Money::ZERO));
        }
    }
}
