//! The same notations of a number and of an amount, at entry points that share no form and no file format.

use mpss_core::amount::parse_amount;
use mpss_core::sms::is_command;
use mpss_domain::Month;
use mpss_formats::phone_bills;
use mpss_http::validation::field;
use mpss_pages::form::Fields;
use mpss_pages::lang::Lang;
use mpss_pages::task::input;

use super::*;

/// Notations, and whether each is 18900000110. The others must not be read as any number.
const NUMBERS: [(&str, bool); 12] = [
    ("18900000110", true),
    ("+86 189 0000 0110", true),
    ("0086-18900000110", true),
    ("018900000110", true),
    ("１８９０００００１１０", true),
    ("\u{202d}189 0000 0110\u{202c}", true),
    ("'18900000110", true),
    ("18900000110.0", true),
    ("1890000011.0", false),
    ("1.89E+10", false),
    ("+1 890 000 0110 5", false),
    ("189****0110", false),
];

/// Notations, and whether each is 1200.50 yuan. The others must not be read as any amount.
const AMOUNTS: [(&str, bool); 11] = [
    ("1200.5", true),
    ("¥1,200.50", true),
    ("￥１２００．５０", true),
    ("1200。50元", true),
    ("RMB 1200.50", true),
    ("1200 50", false),
    ("1200,50", false),
    ("1.200,50", false),
    ("1200.505", false),
    ("1.2E+3", false),
    ("$1200.50", false),
];

fn form(name: &str, text: &str) -> Fields {
    Fields::read(&format!("{name}={}", encoded(text)))
}

#[test]
fn every_entry_point_reads_a_number_alike() {
    let december: Month = "2026-12".parse().unwrap();
    for (text, is_valid) in NUMBERS {
        let expected = is_valid.then(|| "18900000110".to_owned());
        let by_api = |text: &str| field::msisdn("msisdn", text).ok().map(|number| number.to_string());
        assert_eq!(by_api(&form("msisdn", text).number("msisdn")), expected, "page: {text}");

        let entered = input::phone("payee", "", "").parse(Lang::Chinese, text).ok();
        assert_eq!(entered, expected.clone().map(Into::into), "task: {text}");

        let cell = field::lenient_msisdn("msisdn", text).ok();
        assert_eq!(cell.map(|number| number.to_string()), expected, "uploaded file: {text}");

        let bills = format!("msisdn,period,item,fen,expiring_credit_fen\n{text},2026/11,voice,100,\n\x1a");
        let bills = phone_bills::read(bills.as_bytes(), [0; 32], december).ok();
        assert_eq!(bills.map(|file| file.bills[0].number.to_string()), expected, "phone bills: {text}");

        assert_eq!(is_command(format!("ZF {text} 5 739164").as_bytes()), is_valid, "SMS: {text}");
    }
}

#[test]
fn every_entry_point_reads_an_amount_alike() {
    for (text, is_valid) in AMOUNTS {
        let entered = input::yuan("limit_fen", "", "").parse(Lang::Chinese, text).ok();
        assert_eq!(entered, is_valid.then(|| 120_050.into()), "task: {text}");
        for name in ["amount", "price", "daily_limit", "cap_data", "recent_order.amount"] {
            let read = parse_amount(form(name, text).get(name)).ok();
            assert_eq!(read, is_valid.then_some(Money::fen(120_050)), "{name}: {text}");
        }
        assert_eq!(is_command(format!("ZF 18900000110 {text} 739164").as_bytes()), is_valid, "SMS: {text}");
    }
}
