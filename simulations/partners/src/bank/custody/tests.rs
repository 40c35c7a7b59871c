//! The custody bank on fixed dates. Day 0 is Monday, 2026-11-23.

use std::io::Cursor;

use mpss_formats::{FileExpectations, FileLimits, Layout, payout};

use super::*;
use crate::bank::PayerProfile;

const ALWAYS: u32 = 1_000_000;
const ACCOUNT: &str = "3602440001";
const REFERENCE: &str = "4426112300000001";

fn day(nth: u32) -> BusinessDay {
    BusinessDay("2026-11-23".parse::<BusinessDay>().expect("a date").0 + nth)
}

fn guangdong() -> ProvinceId {
    ProvinceId::new(44).expect("a province")
}

/// Returns a bank without random behaviour or charges.
fn plain_bank() -> Custody {
    let mut bank = Custody::new(1, day(0).start());
    (bank.profile.rejected, bank.profile.returned, bank.profile.return_days_max) = (0, 0, 1);
    (bank.profile.payout_charge_fen, bank.profile.monthly_charge_fen) = (0, 0);
    bank.payers.set_profile("*", PayerProfile::punctual());
    bank
}

fn collect(bank: &mut Custody, proceeds: &[(u32, i64)]) {
    for (nth, fen) in proceeds {
        bank.payers.collect("bank", guangdong(), day(*nth), Money::fen(*fen));
    }
}

/// Advances to the start of day `until`, and returns the day and signed amount of each entry.
fn entries(bank: &mut Custody, until: u32) -> Vec<(u32, i64)> {
    bank.advance(day(until).start());
    let entries = bank.entries(ACCOUNT).iter();
    entries.map(|entry| (entry.at.business_day().0 - day(0).0, entry.booking.signed().as_fen())).collect()
}

/// Returns a payout of 132.43 as the platform writes it, in `pain.001` and CSV.
fn files(name: &str, number: &str, pay_on: BusinessDay) -> [String; 2] {
    let to = payout::Account { name, bank: "01020000", number };
    let from = payout::Account { name: "示例支付平台", number: ACCOUNT, ..to };
    let payouts = [payout::Payout { to, amount_fen: 13_243, pay_on, reference: REFERENCE, note: "" }];
    let batch = payout::Batch { id: "I1", created_at: day(0).start(), from, payouts: &payouts };
    [payout::pain001(&batch).expect("a file"), payout::csv(&batch)].map(|file| String::from_utf8(file).expect("text"))
}

fn submit(bank: &mut Custody, file: &str) -> Result<Vec<BusinessDay>, String> {
    bank.submit(&Instruction::read(file)?)
}

#[test]
fn proceeds_of_weekends_and_holidays_arrive_as_one_transfer() {
    let mut bank = plain_bank();
    bank.profile.holidays.insert(day(7));
    bank.profile.working_days.insert(day(12));
    collect(&mut bank, &[(3, 100), (4, 4_000), (5, 8_000), (7, 1), (11, 500)]);
    assert_eq!(entries(&mut bank, 14), [(4, 100), (8, 12_001), (12, 500)]);
}

#[test]
fn payer_with_forced_behaviour_pays_the_whole_amount_on_other_days() {
    let usual = || PayerProfile { late_days_max: 1, ..PayerProfile::punctual() };
    for (profile, expected) in [
        (PayerProfile { early: ALWAYS, ..usual() }, vec![3]),
        (PayerProfile { early: ALWAYS, delay_days: 3, ..usual() }, vec![7]),
        (PayerProfile { late: ALWAYS, ..usual() }, vec![7]),
        (PayerProfile { split: ALWAYS, ..usual() }, vec![4, 4]),
        (PayerProfile { short: ALWAYS, ..usual() }, vec![4, 7]),
        (PayerProfile { suspended: true, ..usual() }, vec![9]),
    ] {
        let mut bank = plain_bank();
        bank.payers.set_profile("bank", profile);
        collect(&mut bank, &[(3, 8_000)]);
        bank.advance(day(9).start());
        bank.payers.set_profile("bank", usual());
        let (days, amounts): (Vec<u32>, Vec<i64>) = entries(&mut bank, 14).into_iter().unzip();
        assert_eq!((days, amounts.iter().sum::<i64>()), (expected, 8_000));
    }
}

#[test]
fn negative_proceeds_are_collected_once_by_payout_or_deduction() {
    for (pay_on, expected) in [(1, vec![(1, -13_243), (2, 20_000)]), (3, vec![(2, 6_757), (3, -13_243), (4, 13_243)])] {
        let mut bank = plain_bank();
        collect(&mut bank, &[(0, -13_243), (1, 20_000)]);
        let [file, _] = files(&bank.payers.profile("bank").name, "111", day(pay_on));
        submit(&mut bank, &file).expect("accepted");
        assert_eq!(entries(&mut bank, 14), expected);
    }
}

#[test]
fn entries_depend_on_the_seed_and_not_on_polling() {
    let run = |seed: u64, is_polled: bool| {
        let mut bank = Custody::new(seed, day(0).start());
        for nth in 0..90 {
            collect(&mut bank, &[(nth, 10_001)]);
            if is_polled {
                bank.advance(day(nth).start().plus_ms(1_000));
            }
        }
        bank.advance(day(110).start());
        let received = bank.entries(ACCOUNT).iter().filter(|entry| entry.booking.movement == Movement::Received);
        assert_eq!(received.map(|entry| entry.booking.amount.as_fen()).sum::<i64>(), 900_090);
        bank.entries(ACCOUNT).to_vec()
    };
    for seed in 0..5 {
        assert_eq!(run(seed, true), run(seed, false));
    }
    assert_ne!(run(0, false), run(1, false));
}

#[test]
fn payout_to_a_closed_account_is_paid_once_on_a_working_day_and_returned_later() {
    for file in files("珠江商户", "222", day(5)) {
        let mut bank = plain_bank();
        bank.close_accounts(["222".to_owned()].into());
        for _ in 0..2 {
            assert_eq!(submit(&mut bank, &file), Ok(vec![day(7)]));
        }
        assert!(!bank.return_payout(REFERENCE), "not executed yet");
        assert_eq!(entries(&mut bank, 14), [(7, -13_243), (8, 13_243)]);
        let credit = &bank.entries(ACCOUNT)[1].booking;
        assert!(credit.movement == Movement::Received && credit.note.contains(REFERENCE));
        assert!(!bank.return_payout(REFERENCE), "already returned");
    }
}

#[test]
fn invalid_or_rejected_file_pays_nothing() {
    let (mut bank, [xml, csv]) = (plain_bank(), files("珠江商户", "111", day(0)));
    for (file, reason) in [
        (xml.replacen("132.43", "132.44", 1), "GrpHdr/CtrlSum"),
        (xml.replace("132.43</InstdAmt>", "132.44</InstdAmt>"), "PmtInf/CtrlSum"),
        (xml.replace("<NbOfTxs>1", "<NbOfTxs>2"), "NbOfTxs"),
        (xml.replace("CNY", "USD"), "InstdAmt"),
        (xml.replace(ACCOUNT, "NOT-CONFIGURED"), "AC02"),
        (csv.replace(ACCOUNT, "999"), "AC02"),
        (csv.replace(",111,", ",'111,"), "the account"),
        (csv.replace("13243", "-5"), "the amount"),
        (format!("{csv}{}", csv.lines().nth(1).expect("a row")), "repeated"),
    ] {
        let error = submit(&mut bank, &file).expect_err(reason);
        assert!(error.contains(reason), "{error}");
    }
    for rate in [ALWAYS, 0] {
        bank.profile.rejected = rate;
        assert!(submit(&mut bank, &xml).is_err_and(|error| error.starts_with("MS03")));
    }
    assert!(entries(&mut bank, 1).is_empty());
    assert_eq!(submit(&mut bank, &xml.replace(">I1", ">I2")), Ok(vec![day(1)]));
}

#[test]
fn payout_to_another_custody_account_is_credited_there() {
    let (mut bank, [file, _]) = (plain_bank(), files("示例支付平台", "3602510001", day(0)));
    bank.profile.returned = ALWAYS;
    submit(&mut bank, &file).expect("accepted");
    assert_eq!(entries(&mut bank, 7), [(0, -13_243)]);
    assert_eq!(bank.balance("3602510001", day(0)), Money::fen(13_243));
}

#[test]
fn statements_of_working_days_list_every_entry_including_charges_and_interest() {
    let (mut bank, [file, _]) = (plain_bank(), files("珠江商户", "111", day(0)));
    bank.profile = CustodyProfile { rejected: 0, returned: 0, ..CustodyProfile::default() };
    bank.book(ACCOUNT, Booking::new(Movement::Received, Money::fen(3_613_293), "示例支付平台", "自有资金"));
    submit(&mut bank, &file).expect("accepted");
    bank.advance(day(5).start());
    bank.book(ACCOUNT, Booking::new(Movement::Payout, Money::fen(250), "", ""));
    bank.advance(day(29).start());
    for (format, layout) in [
        (StatementFormat::Camt053, "camt053"),
        (StatementFormat::Camt053V08, "camt053"),
        (StatementFormat::Mt940, "mt940"),
    ] {
        let layout = Layout::built_in(layout).expect("a layout");
        let mut lines = Vec::new();
        let mut last_closing_fen = Some(0);
        for nth in 0..31 {
            let file = bank.statement(ACCOUNT, day(nth), format).expect("fits");
            assert_eq!(file.is_some(), nth % 7 < 5 && nth <= 29);
            let Some(file) = file else { continue };
            let expected = FileExpectations {
                last_closing_fen,
                account: Some(ACCOUNT),
                ..FileExpectations::new("custody", day(nth))
            };
            let summary = mpss_formats::read(&layout, Cursor::new(file), &expected, FileLimits::default(), |line| {
                lines.push(format!("{nth} {} {}", line.kind, line.amount_fen));
            });
            last_closing_fen = summary.expect("a whole file").closing_fen;
        }
        // 36 000.00 earn 0.35 a day, for 28 days.
        assert_eq!(
            lines,
            [
                "0 expected_in 3613293",
                "0 payout 13243",
                "0 charge 50",
                "7 payout 250",
                "7 charge 1500",
                "28 interest 980"
            ]
        );
    }
}
