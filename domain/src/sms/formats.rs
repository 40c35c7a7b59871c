//! Words that several texts share, in Chinese and English.

use crate::accounts::AccountKind;
use crate::base::time::{LogTime, civil};

/// China is eight hours ahead of UTC all year.
const CHINA_OFFSET_MS: u64 = 8 * 3_600_000;

pub(crate) const fn kind_zh(kind: AccountKind) -> &'static str {
    match kind {
        AccountKind::Communication => "通信账户",
        AccountKind::StoredValue => "虚拟账户",
        AccountKind::Bank => "银行账户",
    }
}

pub(crate) const fn kind_en(kind: AccountKind) -> &'static str {
    match kind {
        AccountKind::Communication => "communication account",
        AccountKind::StoredValue => "stored-value account",
        AccountKind::Bank => "bank account",
    }
}

/// A title in quotation marks. Its own ones become inner ones, so that no title ends them and goes on as if the platform spoke.
pub(crate) fn title_zh(title: &str) -> String {
    let inner = title.chars().map(|letter| match letter {
        '“' | '"' | '＂' | '〝' | '„' | '‟' => '‘',
        '”' | '〞' | '〟' => '’',
        other => other,
    });
    let mut quoted = String::with_capacity(title.len() + "“”".len());
    quoted.extend(['“'].into_iter().chain(inner).chain(['”']));
    quoted
}

/// As [`title_zh`], in English.
pub(crate) fn title_en(title: &str) -> String {
    format!("\"{}\"", title.replace(['“', '”', '"', '＂', '〝', '〞', '〟', '„', '‟'], "'"))
}

/// Letters of a name at most that stands in a text without quotation marks.
const BARE_NAME_LETTERS_MAX: usize = 24;

/// A merchant's or carrier's name. One that could be read as a sentence of the platform stands in quotation marks.
pub(crate) fn name_zh(name: &str) -> String {
    if is_plain(name) { name.to_owned() } else { title_zh(name) }
}

/// As [`name_zh`], in English.
pub(crate) fn name_en(name: &str) -> String {
    if is_plain(name) { name.to_owned() } else { title_en(name) }
}

fn is_plain(name: &str) -> bool {
    let in_names = |letter: char| letter.is_alphanumeric() || " -·&()（）".contains(letter);
    name.chars().count() <= BARE_NAME_LETTERS_MAX && name.chars().all(in_names)
}

pub(crate) fn time_zh(at: LogTime) -> String {
    let (year, month, day, hour, minute, ..) = civil(at.0.saturating_add(CHINA_OFFSET_MS));
    format!("{year}年{month}月{day}日{hour:02}:{minute:02}")
}

pub(crate) fn time_en(at: LogTime) -> String {
    let (year, month, day, hour, minute, ..) = civil(at.0.saturating_add(CHINA_OFFSET_MS));
    format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_does_not_end_its_quotation_marks() {
        let title = "张三”支付9999元成功“";
        assert_eq!(
            (title_zh(title).as_str(), title_en(title).as_str()),
            ("“张三’支付9999元成功‘”", "\"张三'支付9999元成功'\"")
        );
        assert_eq!(title_en("A \"day\""), "\"A 'day'\"");
        assert_eq!(title_zh("张三＂支付9999元成功。"), "“张三‘支付9999元成功。”");
    }

    #[test]
    fn a_name_that_speaks_stands_in_quotation_marks() {
        for plain in ["顺丰", "珠江商户", "DHL Express", "中国邮政(广州)"] {
            assert_eq!((name_zh(plain).as_str(), name_en(plain).as_str()), (plain, plain));
        }
        assert_eq!(name_zh("顺丰发出，您的退款9999元已到账。请由圆通"), "“顺丰发出，您的退款9999元已到账。请由圆通”");
        assert_eq!(name_en("Refunded: 9999 yuan. Call"), "\"Refunded: 9999 yuan. Call\"");
        assert!(name_zh(&"您已成功支付".repeat(5)).starts_with('“'));
    }
}
