//! Texts in Chinese and English with placeholders.
//!
//! `{name}` stands for a value. A part in square brackets is left out if one of its values is unknown, so that a text is
//! true with and without its figures. Values are inserted as they are, and never read as templates.

use std::collections::BTreeMap;
use std::fmt::Display;

use mpss_client::support::Bilingual;
use mpss_domain::{AccountKind, LogTime, ProvinceId, RailName};

/// A template in Chinese and in English.
pub(super) type Template = (&'static str, &'static str);

/// The values of placeholders.
#[derive(Debug, Clone)]
pub(super) struct Values(BTreeMap<&'static str, Bilingual>);

impl Values {
    /// Creates the values that every template may use outside brackets, in their most general form.
    pub(super) fn new() -> Self {
        Self(BTreeMap::new())
            .with("account", ("付款账户", "the paying account"))
            .with("source", ("原付款账户", "the paying account"))
            .with("provider", ("支付渠道", "the payment provider"))
            .with("home", ("归属省", "the home province"))
            .with("serving", ("受理省", "the serving province"))
            .with("seller", ("商品所在省", "the product's province"))
            .with("in", ("", "in"))
            .with("was", ("", "was"))
    }

    pub(super) fn with(self, name: &'static str, (zh, en): (&str, &str)) -> Self {
        self.with_text(name, Some(Bilingual::new(zh, en)))
    }

    /// Sets a value if it is known.
    pub(super) fn with_text(mut self, name: &'static str, text: Option<Bilingual>) -> Self {
        self.0.extend(text.map(|text| (name, text)));
        self
    }

    /// Sets a value that is the same in both languages, if it is known.
    pub(super) fn with_figure(self, name: &'static str, figure: Option<impl Display>) -> Self {
        self.with_text(name, figure.map(|figure| Bilingual::new(figure.to_string(), figure.to_string())))
    }

    /// Sets `account`, `source` (the same after "from" or "to"), its English preposition `in`, and `provider`.
    pub(super) fn with_account(self, kind: Option<AccountKind>) -> Self {
        let (account, source, en, rail) = match kind {
            None => return self,
            Some(AccountKind::StoredValue) => ("钱包", "钱包余额", "the wallet", RailName::Upp),
            Some(AccountKind::Bank) => ("银行卡", "银行卡", "the bank card", RailName::BankRealTime),
            Some(AccountKind::Communication) => {
                ("话费账户", "话费账户", "the phone bill account", RailName::Communication)
            }
        };
        let values = if kind == Some(AccountKind::Bank) { self.with("in", ("", "on")) } else { self };
        values.with("account", (account, en)).with("source", (source, en)).with("provider", provider(rail))
    }

    /// Sets `serving`, the platform, and `seller`, its province as a place.
    pub(super) fn with_serving(self, serving: Option<ProvinceId>) -> Self {
        self.with_text("serving", serving.map(platform)).with_text("seller", serving.map(place))
    }

    /// Fills in a part of a sentence.
    pub(super) fn fill_in(&self, (zh, en): (&str, &str)) -> Bilingual {
        Bilingual { zh: self.fill(zh, |text| &text.zh), en: self.fill(en, |text| &text.en) }
    }

    /// Fills in a whole text, and capitalizes the English one.
    pub(super) fn render(&self, template: (&str, &str)) -> Bilingual {
        let mut text = self.fill_in(template);
        if let Some(first) = text.en.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        text
    }

    fn fill(&self, template: &str, language: fn(&Bilingual) -> &String) -> String {
        let fill_part = |part: &str| -> Option<String> {
            let piece = |(index, piece): (usize, &str)| match index % 2 {
                0 => Some(piece.to_owned()),
                _ => self.0.get(piece).map(|text| language(text).clone()),
            };
            part.split(['{', '}']).enumerate().map(piece).collect()
        };
        let parts = template.split(['[', ']']).enumerate().filter_map(|(index, part)| {
            let filled = fill_part(part);
            assert!(!cfg!(test) || filled.is_some() || index % 2 == 1, "a value is missing in {template:?}");
            filled
        });
        parts.collect()
    }
}

/// Names the system at the other end of a rail.
pub(super) const fn provider(rail: RailName) -> Template {
    match rail {
        RailName::Communication | RailName::Ocs => ("话费计费系统", "the phone billing system"),
        RailName::Upp => ("统一支付平台", "the unified payment platform"),
        _ => ("银行", "the bank"),
    }
}

/// Names a province as a place.
pub(super) fn place(province: ProvinceId) -> Bilingual {
    let en = if province.is_national() { "the national platform" } else { province.name_en() };
    Bilingual::new(province.name_zh(), en)
}

/// Names a province as a party to an order.
pub(super) fn platform(province: ProvinceId) -> Bilingual {
    let name = place(province);
    if province.is_national() { name } else { Bilingual::new(format!("{}平台", name.zh), name.en) }
}

/// Formats a time in China time, with seconds unless it is a whole minute.
pub(super) fn time(at: LogTime) -> Bilingual {
    let digits = at.digits_in_china();
    let [month, day, hour, minute, second] = at.month_to_second_in_china();
    let seconds = if second == 0 { String::new() } else { format!(":{second:02}") };
    let (year, clock) = (digits / 10_000_000_000, format!("{hour:02}:{minute:02}{seconds}"));
    Bilingual::new(format!("{month} 月 {day} 日 {clock}"), format!("{clock} on {year}-{month:02}-{day:02}"))
}

/// Formats a duration: in seconds up to two minutes, and otherwise in the largest unit that divides it.
pub(super) fn duration(ms: u64) -> Bilingual {
    let seconds = ms.div_ceil(1_000);
    let (count, zh, en) = match seconds {
        3_600 => (1, "小时", "hour"),
        3_601.. if seconds.is_multiple_of(3_600) => (seconds / 3_600, "小时", "hours"),
        120.. if seconds.is_multiple_of(60) => (seconds / 60, "分钟", "minutes"),
        _ => (seconds, "秒", "s"),
    };
    Bilingual::new(format!("{count} {zh}"), format!("{count} {en}"))
}
