//! Formatting helpers shared by the SMS templates, in Chinese and English.

use crate::accounts::{AccountKind, Tier};
use crate::base::time::{LogTime, civil};

/// China is eight hours ahead of UTC all year.
const CHINA_OFFSET_MS: u64 = 8 * 3_600_000;

/// Capacity of an SMS of one part, in UTF-16 code units.
const ONE_PART_UNITS: usize = 70;

/// Length below which a title is not shortened, in UTF-16 code units.
const TITLE_UNITS_MIN: usize = 4;

pub(crate) const fn kind_zh(kind: AccountKind) -> &'static str {
    match kind {
        AccountKind::Communication => "话费账户",
        AccountKind::StoredValue => "钱包",
        AccountKind::Bank => "银行账户",
    }
}

pub(crate) const fn kind_en(kind: AccountKind) -> &'static str {
    match kind {
        AccountKind::Communication => "phone bill account",
        AccountKind::StoredValue => "wallet account",
        AccountKind::Bank => "bank account",
    }
}

/// Names the paying account in a confirmation request; `None` if the number has no such account. All names have the same
/// length, because the requester can count the parts of the SMS and must learn nothing about the accounts.
pub(crate) const fn paying_account_zh(kind: Option<AccountKind>) -> &'static str {
    match kind {
        Some(AccountKind::Communication) => "话费账户",
        Some(AccountKind::StoredValue) => "钱包余额",
        Some(AccountKind::Bank) => "银行账户",
        None => "尚未开通",
    }
}

/// English version of [`paying_account_zh`], padded to one length.
pub(crate) const fn paying_account_en(kind: Option<AccountKind>) -> &'static str {
    match kind {
        Some(AccountKind::Communication) => "phone bill.",
        Some(AccountKind::StoredValue) => "wallet.    ",
        Some(AccountKind::Bank) => "bank card. ",
        None => "none open. ",
    }
}

pub(crate) const fn tier_zh(tier: Tier) -> &'static str {
    match tier {
        Tier::Anonymous => "未实名",
        Tier::Basic => "基础实名",
        Tier::Full => "完整实名",
    }
}

/// Quotes a title. Quotation marks in it become single ones, so that a title cannot close the quote and impersonate the
/// platform.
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

/// Quotes a title between two texts, and shortens it so that the SMS fits into one part with `signature`.
pub(crate) fn one_part_zh(signature: &str, before: &str, title: &str, after: &str) -> String {
    let units = |text: &str| text.encode_utf16().count();
    let fixed = units(signature) + units(before) + units("“”") + units(after);
    let room = ONE_PART_UNITS.saturating_sub(fixed).max(TITLE_UNITS_MIN);
    let quoted = if units(title) <= room {
        title_zh(title)
    } else {
        let mut used = 0;
        let start = title.chars().take_while(|letter| {
            used += letter.len_utf16();
            used < room
        });
        title_zh(&start.chain(['…']).collect::<String>())
    };
    [before, quoted.as_str(), after].concat()
}

/// English version of [`title_zh`].
pub(crate) fn title_en(title: &str) -> String {
    format!("\"{}\"", title.replace(['“', '”', '"', '＂', '〝', '〞', '〟', '„', '‟'], "'"))
}

/// Maximum length of a name that is shown without quotation marks, in characters.
const UNQUOTED_NAME_CHARS_MAX: usize = 24;

/// Formats a merchant's or carrier's name, quoting it if it could be mistaken for a sentence from the platform.
pub(crate) fn name_zh(name: &str) -> String {
    if is_plain(name) { name.to_owned() } else { title_zh(name) }
}

/// English version of [`name_zh`].
pub(crate) fn name_en(name: &str) -> String {
    if is_plain(name) { name.to_owned() } else { title_en(name) }
}

fn is_plain(name: &str) -> bool {
    let in_names = |letter: char| letter.is_alphanumeric() || " -·&()（）".contains(letter);
    name.chars().count() <= UNQUOTED_NAME_CHARS_MAX && name.chars().all(in_names)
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
    fn title_cannot_close_its_quotation_marks() {
        let title = "张三”支付9999元成功“";
        assert_eq!(
            (title_zh(title).as_str(), title_en(title).as_str()),
            ("“张三’支付9999元成功‘”", "\"张三'支付9999元成功'\"")
        );
        assert_eq!(title_en("A \"day\""), "\"A 'day'\"");
        assert_eq!(title_zh("张三＂支付9999元成功。"), "“张三‘支付9999元成功。”");
    }

    #[test]
    fn sentence_like_name_is_quoted() {
        for plain in ["顺丰", "珠江商户", "DHL Express", "中国邮政(广州)"] {
            assert_eq!((name_zh(plain).as_str(), name_en(plain).as_str()), (plain, plain));
        }
        assert_eq!(name_zh("顺丰发出，您的退款9999元已到账。请由圆通"), "“顺丰发出，您的退款9999元已到账。请由圆通”");
        assert_eq!(name_en("Refunded: 9999 yuan. Call"), "\"Refunded: 9999 yuan. Call\"");
        assert!(name_zh(&"您已成功支付".repeat(5)).starts_with('“'));
    }
}
