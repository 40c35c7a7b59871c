//! Voucher files (记账凭证) for an ERP or a plain-text accounting tool (accounting 7.4).

mod layout;

use std::collections::BTreeSet;
use std::fmt::Write as _;

use mpss_domain::BusinessDay;
use mpss_domain::accounting::general_ledger::entries::LINES_MAX;
use mpss_domain::accounting::general_ledger::{AccountClass, ChartAccount};

pub use self::layout::VoucherLayout;
use self::layout::{Encoding, Field, Format};
use crate::amount::yuan;

/// One balanced set of postings.
#[derive(Debug, Clone, Default)]
pub struct Voucher {
    /// The accounting day.
    pub day: BusinessDay,
    /// An id that is the same in every export.
    pub id: String,
    /// The kind of transaction, such as `purchase`.
    pub reason: &'static str,
    /// The id of the transaction. Empty for a voucher of totals, which has no contra accounts.
    pub reference: String,
    /// The explanation (摘要).
    pub description: String,
    /// The user who made it.
    pub maker: String,
    /// The user who approved it; may be empty.
    pub checker: String,
    /// Postings in fen: positive debits, negative credits.
    pub lines: Vec<(ChartAccount, i128)>,
}

impl Voucher {
    /// Lists one property of the accounts on the side opposite to `fen`.
    fn contra(&self, fen: i128, property: fn(&ChartAccount) -> &str) -> String {
        if self.reference.is_empty() || self.lines.len() > LINES_MAX {
            return String::new();
        }
        let opposite = self.lines.iter().filter(|(_, other)| (*other > 0) != (fen > 0));
        let distinct: BTreeSet<_> = opposite.map(|(account, _)| property(account)).collect();
        distinct.into_iter().collect::<Vec<_>>().join(" ")
    }
}

/// Writes a voucher file in parts.
#[derive(Debug)]
pub struct VoucherWriter {
    layout: VoucherLayout,
    text: String,
    vouchers: u64,
    /// The ledger accounts that have a Beancount `open` directive.
    opened: BTreeSet<String>,
}

impl VoucherWriter {
    /// Starts a file.
    #[must_use]
    pub fn new(layout: VoucherLayout) -> Self {
        let mut text = String::from(if layout.encoding == Encoding::Utf8Bom { "\u{feff}" } else { "" });
        match layout.format {
            Format::Beancount => text.push_str("option \"operating_currency\" \"CNY\"\n"),
            Format::Csv if layout.header => {
                text += &row(&layout, layout.columns.iter().map(|column| column.title.clone()))
            }
            Format::Csv => {}
        }
        Self { layout, text, vouchers: 0, opened: BTreeSet::new() }
    }

    /// Appends a voucher with its debits first, omitting lines of zero. Vouchers must be in the order of their days.
    pub fn write(&mut self, mut voucher: Voucher) {
        voucher.lines.retain(|(_, fen)| *fen != 0);
        voucher.lines.sort_by_key(|(_, fen)| *fen < 0);
        if voucher.lines.is_empty() {
            return;
        }
        self.vouchers += 1;
        if self.layout.format == Format::Beancount {
            return self.write_beancount(&voucher);
        }
        for index in 0..voucher.lines.len() {
            let values = self.layout.columns.iter().map(|column| match column.field {
                Some(field) => self.value(field, &voucher, index),
                None => column.text.clone().unwrap_or_default(),
            });
            let line = row(&self.layout, values);
            self.text += &line;
        }
    }

    /// Returns the bytes written since the last call.
    pub fn take(&mut self) -> Vec<u8> {
        let text = std::mem::take(&mut self.text);
        match self.layout.encoding {
            Encoding::Gbk => encoding_rs::GB18030.encode(&text).0.into_owned(),
            Encoding::Utf8 | Encoding::Utf8Bom => text.into_bytes(),
        }
    }

    fn value(&self, field: Field, voucher: &Voucher, index: usize) -> String {
        let (account, fen) = (&voucher.lines[index].0, voucher.lines[index].1);
        let text = match field {
            Field::Date => date(voucher.day, &self.layout.date_format),
            Field::Year => date(voucher.day, "YYYY"),
            Field::Month => date(voucher.day, "M"),
            Field::Number => self.vouchers.to_string(),
            Field::Id => voucher.id.clone(),
            Field::Line => (index + 1).to_string(),
            Field::Reason => voucher.reason.to_owned(),
            Field::Reference => voucher.reference.clone(),
            Field::Description => voucher.description.clone(),
            Field::Code => account.code.clone(),
            Field::Name => account.name.clone(),
            Field::Account => account.account.clone(),
            Field::Owner => account.account.split_once(':').map_or("", |(_, owner)| owner).to_owned(),
            Field::ContraCode => voucher.contra(fen, |other| other.code.as_str()),
            Field::ContraName => voucher.contra(fen, |other| other.name.as_str()),
            Field::ContraAccount => voucher.contra(fen, |other| other.account.as_str()),
            Field::Debit => yuan(fen.max(0)),
            Field::Credit => yuan((-fen).max(0)),
            Field::Amount => yuan(fen.abs()),
            Field::Side => return self.layout.sides[usize::from(fen < 0)].clone(),
            Field::SignedAmount => return yuan(fen),
            Field::Maker => voucher.maker.clone(),
            Field::Checker => voucher.checker.clone(),
        };
        // Only formulas are guarded (CWE-1236). An ERP would not recognise a code or user number with an apostrophe.
        if text.trim_start().starts_with(['=', '+', '-', '@']) { format!("'{text}") } else { text }
    }

    fn write_beancount(&mut self, voucher: &Voucher) {
        let (text, day) = (&mut self.text, voucher.day);
        for (row, _) in &voucher.lines {
            if self.opened.insert(row.account.clone()) {
                let _ = writeln!(text, "\n{day} open {} CNY", beancount_account(row));
                let _ = writeln!(text, "  account: {}\n  name: {}", quoted(&row.account), quoted(&row.name));
            }
        }
        let _ = writeln!(text, "\n{day} * {}", quoted(&voucher.description));
        let values = [voucher.id.as_str(), voucher.reason, voucher.maker.as_str(), voucher.checker.as_str()];
        for (key, value) in ["id", "reason", "maker", "checker"].into_iter().zip(values) {
            if !value.is_empty() {
                let _ = writeln!(text, "  {key}: {}", quoted(value));
            }
        }
        for (row, fen) in &voucher.lines {
            let _ = writeln!(text, "  {}  {} CNY", beancount_account(row), yuan(*fen));
        }
    }
}

/// Formats one line, quoted as in RFC 4180.
fn row(layout: &VoucherLayout, values: impl Iterator<Item = String>) -> String {
    let cells = values.map(|value| {
        let value = value.replace(char::is_control, " ");
        if value.contains([layout.delimiter, '"']) { format!("\"{}\"", value.replace('"', "\"\"")) } else { value }
    });
    let ending = if layout.crlf { "\r\n" } else { "\n" };
    cells.collect::<Vec<_>>().join(layout.delimiter.to_string().as_str()) + ending
}

fn date(day: BusinessDay, pattern: &str) -> String {
    let iso = day.to_string();
    let (month, day) = (&iso[5..7], &iso[8..]);
    let parts = [
        ("YYYY", &iso[..4]),
        ("YY", &iso[2..4]),
        ("MM", month),
        ("M", month.trim_start_matches('0')),
        ("DD", day),
        ("D", day.trim_start_matches('0')),
    ];
    parts.into_iter().fold(pattern.to_owned(), |text, (letters, digits)| text.replace(letters, digits))
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace(char::is_control, " "))
}

/// Returns a name such as `Liabilities:224106:DUE-TO-51`.
fn beancount_account(row: &ChartAccount) -> String {
    let root = match row.class {
        AccountClass::Asset => "Assets",
        AccountClass::Liability => "Liabilities",
        AccountClass::Equity => "Equity",
        AccountClass::Income => "Income",
        AccountClass::Expense => "Expenses",
    };
    format!("{root}:{}:{}", row.code.replace('.', "-"), row.account.replace(['_', ':'], "-").to_ascii_uppercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(layout: &str) -> Vec<u8> {
        let account = |account: &str, code: &str| ChartAccount {
            account: account.to_owned(),
            code: code.to_owned(),
            name: "往来".to_owned(),
            class: AccountClass::Liability,
        };
        let mut writer = VoucherWriter::new(VoucherLayout::parse(layout).expect("a valid layout"));
        writer.write(Voucher::default());
        writer.write(Voucher {
            day: "2027-01-05".parse().expect("a date"),
            reference: "1".to_owned(),
            description: "=a;\"b\"\n\\".to_owned(),
            lines: vec![(account("due_to:51", "2241.06"), -1_205), (account("wallets", "0224"), 1_205)],
            ..Voucher::default()
        });
        writer.take()
    }

    #[test]
    fn delimited_file_follows_its_layout() {
        let layout = r#"
            encoding = "gbk"
            delimiter = ";"
            crlf = true
            header = false
            date_format = "YY年M月DD日"
            columns = [{ field = "date" }, { field = "number" }, { field = "code" }, { field = "contra_code" },
                { field = "signed_amount" }, { field = "description" }]"#;
        let expected = ["0224;2241.06;12.05", "2241.06;0224;-12.05"]
            .map(|line| format!("27年1月05日;1;{line};\"'=a;\"\"b\"\" \\\"\r\n"));
        assert_eq!(encoding_rs::GBK.decode(&written(layout)).0, expected.concat());
        assert!(written(VoucherLayout::BUILT_IN[1].1).starts_with("\u{feff}凭证日期,".as_bytes()));
    }

    #[test]
    fn beancount_file_opens_its_accounts_and_escapes_text() {
        let text = String::from_utf8(written("format = 'beancount'")).expect("UTF-8");
        assert!(text.contains("2027-01-05 open Liabilities:2241-06:DUE-TO-51 CNY\n"), "{text}");
        assert!(text.contains(r#"2027-01-05 * "=a;\"b\" \\""#), "{text}");
    }

    #[test]
    fn invalid_layout_names_its_key() {
        for (text, key) in [
            ("delimiter = '1'", "delimiter"),
            ("date_format = 'yyyy-MM-dd'", "date_format"),
            ("columns = [{ title = 'a' }]", "columns[0]"),
            ("columns = [{ field = 'code' }, { field = 'amount' }]", "columns"),
            ("format = 'beancount'\nencoding = 'gbk'", "format"),
        ] {
            assert_eq!(VoucherLayout::parse(text).expect_err(text).key, key);
        }
    }
}
