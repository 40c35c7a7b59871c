//! Writer tests: output is compared with golden files, and read back where a reader exists.

use super::{Reader, at, day};
use crate::csv::{self, Cell};
use crate::payout::{self, Account, Batch, Payout};
use crate::receipt::{Receipt, RejectedRecord};
use crate::statement::{self, CamtVersion, Entry, Movement, Statement};
use crate::{Fault, FileLimits};

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).expect("UTF-8")
}

#[test]
fn csv_guards_leading_zeros_and_formulas() {
    let names = ["007", "=1+1", "+1", "-1", "@a", "\t=1", "'x", "a,\"b\"", "two\nlines", "7a"];
    let mut file = csv::Writer::new(&["name", "fen"]);
    names.iter().for_each(|name| file.row(&[Cell::Named(name), Cell::Number(-5)]));
    let file = text(file.take());
    assert_eq!(file.replace(",-5\n", ";"), "name,fen\n'007;'=1+1;'+1;'-1;'@a;' =1;''x;\"a,\"\"b\"\"\";two lines;7a;");
    let mut read = Vec::new();
    let each = |row: Result<csv::Row<'_>, Fault>| read.push(row.expect("a row").get("name").to_owned());
    csv::read(file.as_bytes(), &["name"], FileLimits::default(), each).expect("valid");
    assert_eq!(read, names.map(|name| name.replace(['\t', '\n'], " ")));
}

#[test]
fn hand_edited_csv_yields_one_result_per_row() {
    let file = "\u{feff}note,way,id\r\nok,claim,D1\r\n,,\r\n\"open,claim,D2\r\nx,claim\r\n,write_off,D4";
    let mut results = Vec::new();
    let each = |row: Result<csv::Row<'_>, Fault>| {
        results.push(row.map(|row| (row.line(), row.get("id").to_owned())).map_err(|fault| (fault.line, fault.column)));
    };
    csv::read(file.as_bytes(), &["id", "way"], FileLimits::default(), each).expect("a header");
    assert_eq!(results, [Ok((2, "D1".into())), Err((4, "note".into())), Err((5, "id".into())), Ok((6, "D4".into()))]);
    assert!(csv::read(file.as_bytes(), &["by"], FileLimits::default(), |_| {}).is_err());
}

#[test]
fn payouts_with_two_dates_form_two_groups_with_own_ids_and_totals() {
    let to = Account { name: "彩票", bank: "中国银行", number: "6222020200112233445" };
    let later = Payout { to, amount_fen: 100, pay_on: day().next(), reference: "1", note: "" };
    let payouts = [later, Payout { pay_on: day(), reference: "2", ..later }, Payout { reference: "3", ..later }];
    let file =
        text(payout::pain001(&Batch { id: "I1", created_at: at(10), from: to, payouts: &payouts }).expect("fits"));
    let values = |tag: &str| file.split(tag).skip(1).filter_map(|rest| rest.split('<').next()).collect::<Vec<_>>();
    assert_eq!(values("<PmtInfId>"), ["I1", "I1-2"]);
    assert_eq!(values("<Dt>"), ["2026-11-23", "2026-11-24"]);
    assert_eq!(values("<NbOfTxs>"), ["3", "1", "2"]);
    assert_eq!(values("<CtrlSum>"), ["3.00", "1.00", "2.00"]);
    assert_eq!(values("<EndToEndId>"), ["2", "1", "3"]);
}

#[test]
fn bank_given_by_code_is_written_as_clearing_member_or_bic() {
    let member = "<ClrSysMmbId><ClrSysId><Cd>CNAPS</Cd></ClrSysId><MmbId>102100099996</MmbId></ClrSysMmbId>";
    for (bank, expected) in [
        ("102100099996", member),
        ("1021 0009 9996", member),
        ("ICBKCNBJ", "<BICFI>ICBKCNBJ</BICFI>"),
        ("BKCHCNBJ400", "<BICFI>BKCHCNBJ400</BICFI>"),
        ("10210009999", "<Nm>10210009999</Nm>"),
        ("CITIBANK", "<Nm>CITIBANK</Nm>"),
        ("HSBCHKHH", "<BICFI>HSBCHKHH</BICFI>"),
        ("Citibank", "<Nm>Citibank</Nm>"),
    ] {
        let to = Account { name: "彩票", bank, number: "6222020200112233445" };
        let payouts = &[Payout { to, amount_fen: 100, pay_on: day(), reference: "1", note: "" }];
        let file = text(payout::pain001(&Batch { id: "I1", created_at: at(10), from: to, payouts }).expect("fits"));
        let file: String = file.lines().map(str::trim).collect();
        for role in ["DbtrAgt", "CdtrAgt"] {
            assert!(file.contains(&format!("<{role}><FinInstnId>{expected}</FinInstnId></{role}>")), "{file}");
        }
    }
}

#[test]
fn payout_file_matches_golden_bytes() {
    let to = Account { name: "彩票 <A&B>", bank: "中国银行", number: "0062220001" };
    let payout = Payout { to, amount_fen: 13_243, pay_on: day(), reference: "4426112300000001", note: "=结算" };
    let payouts = [payout, Payout { amount_fen: 5, reference: "4426112300000002", note: "", ..payout }];
    let from = Account { name: "备付金", bank: "工商银行", number: "4400000001" };
    let batch = Batch { id: "I20261123020000000-44-00000", created_at: at(10), from, payouts: &payouts };
    assert_eq!(text(payout::pain001(&batch).expect("fits")), include_str!("../../golden/written_pain001.xml"));
    assert_eq!(
        text(payout::csv(&batch)),
        "name,bank,account,amount_fen,reference,note,pay_on,from_account\n\
         彩票 <A&B>,中国银行,0062220001,13243,4426112300000001,结算,2026-11-23,4400000001\n\
         彩票 <A&B>,中国银行,0062220001,5,4426112300000002,,2026-11-23,4400000001\n"
    );
    let refused = |batch| payout::pain001(&batch).expect_err("refused").field;
    assert_eq!(refused(Batch { payouts: &[], ..batch }), "payouts");
    assert_eq!(refused(Batch { from: Account { number: "", ..from }, ..batch }), "number");
}

#[test]
fn statement_yields_same_lines_in_every_format() {
    let (movement, reference) = (Movement::Payout, "4426112300000001");
    let paid =
        Entry {
            movement, amount_fen: 13_243, time: at(10), reference, bank_reference: "B1", party: "彩票", note: ""
        };
    let note = format!("{}:62F:C261123CNY0,", "x".repeat(61));
    let received = Entry { movement: Movement::Received, amount_fen: 5, reference: "", bank_reference: "", ..paid };
    let returned = Entry { movement: Movement::Returned, bank_reference: "B2", ..paid };
    let entries = &[paid, returned, Entry { party: "银联", note: &note, ..received }];
    let of_day =
        Statement { id: "S261123", account: "4400000001", day: day(), created_at: at(25), opening_fen: 100, entries };
    for (layout, file, frozen) in [
        ("camt053", statement::camt053(&of_day, CamtVersion::V02), include_str!("../../golden/written_camt053_02.xml")),
        ("camt053", statement::camt053(&of_day, CamtVersion::V08), include_str!("../../golden/written_camt053_08.xml")),
        ("mt940", statement::mt940(&of_day), include_str!("../../golden/written_mt940.txt")),
        ("canonical", statement::canonical(&of_day), include_str!("../../golden/written_custody.csv")),
    ] {
        let (mut reader, file) = (Reader::of(layout), file.expect("fits"));
        reader.expected.counterparty = "custody";
        let (lines, summary) = reader.read(&file).expect(layout);
        // Omit time and party, which not every format has.
        let shared = |line: &String| [0, 1, 2, 4, 6].map(|at| line.split('|').nth(at).expect("a field")).join("|");
        assert_eq!(
            lines.iter().map(shared).collect::<Vec<_>>(),
            [
                "payout|4426112300000001|B1|13243|done",
                "payout|4426112300000001|B2|13243|failed",
                "expected_in||2026-11-23#3|5|done"
            ]
        );
        assert_eq!((summary.opening_fen, summary.closing_fen), (Some(100), Some(105)));
        assert_eq!(text(file), frozen);
    }
}

pub(super) fn receipt() -> String {
    format!("H|MPSS-CDR-RECEIPT|1|44|57|{}|1|2\nR|1041|E7|号码不存在|停机\nR|1043|E9|\nT|2\n", "d1".repeat(32))
}

#[test]
fn receipt_round_trips_and_invalid_receipt_is_rejected() {
    let rejected = [(1041, "E7", "号码不存在|停机"), (1043, "E9", "")].map(|(cdr_number, code, text)| RejectedRecord {
        cdr_number,
        code: code.into(),
        text: text.into(),
    });
    let parsed =
        Receipt { province: 44, file_number: 57, sha256: [0xd1; 32], accepted: 1, rejected: rejected.to_vec() };
    assert_eq!(text(parsed.to_bytes()), receipt());
    for end in ["", "\r\n\r\n", "\n \n", "\x1a", "\r\n\x1a"] {
        let file = format!("\u{feff}{}{end}", receipt().replace('\n', "\r\n").trim_end());
        assert_eq!(Receipt::parse(file.as_bytes()).as_ref(), Ok(&parsed), "{end:?}");
    }
    for (from, to, line, column) in [
        ("RECEIPT|1", "RECEIPT|2", 1, "version"),
        ("|d1", "|", 1, "sha256"),
        ("|1|2\n", "|1|3\n", 1, "rejected"),
        ("T|2", "T|1", 4, "rejected"),
        ("1043", "1041", 3, "cdr_number"),
        ("T|2\n", "", 4, ""),
        ("T|2\n", "T|2\nT|2\n", 5, ""),
    ] {
        let fault = Receipt::parse(receipt().replace(from, to).as_bytes()).expect_err(to);
        assert_eq!((fault.line, fault.column.as_str()), (line, column));
    }
}
