//! Page languages. Every text is written where it is used, as a Chinese and English pair passed to [`Lang::t`].

/// A page language.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lang {
    /// Simplified Chinese.
    Chinese,
    /// English.
    English,
}

impl Lang {
    /// Parses a language tag such as `zh-CN` or `en`.
    pub fn parse(code: &str) -> Option<Self> {
        let code = code.trim().to_ascii_lowercase();
        match code.split(['-', '_']).next() {
            Some("zh") => Some(Self::Chinese),
            Some("en") => Some(Self::English),
            _ => None,
        }
    }

    /// Returns the first supported language in `Accept-Language`. Browsers list the preferred one first.
    pub fn accepted(header: &str) -> Option<Self> {
        header.split(',').take(16).find_map(|part| Self::parse(part.split(';').next().unwrap_or_default()))
    }

    /// For `lang="…"`.
    pub const fn tag(self) -> &'static str {
        match self {
            Self::Chinese => "zh-CN",
            Self::English => "en",
        }
    }

    /// For `?lang=…` and the cookie.
    pub const fn code(self) -> &'static str {
        match self {
            Self::Chinese => "zh",
            Self::English => "en",
        }
    }

    /// Returns the other language.
    pub const fn other(self) -> Self {
        match self {
            Self::Chinese => Self::English,
            Self::English => Self::Chinese,
        }
    }

    /// Returns the Chinese or the English variant of a text.
    pub fn t<T>(self, zh: T, en: T) -> T {
        match self {
            Self::Chinese => zh,
            Self::English => en,
        }
    }

    /// Formats a duration without loss, so that two different values never look the same: `2 d 1 s`.
    pub fn exact_duration(self, ms: u64) -> String {
        let (mut rest, mut parts) = (ms, Vec::new());
        for (size, zh, en) in TIME_UNITS {
            if rest >= size || (size == 1 && ms == 0) {
                parts.push(format!("{} {}", rest / size, self.t(zh, en)));
                rest %= size;
            }
        }
        parts.join(" ")
    }

    /// Formats a measured duration, rounded down to its two largest units, and to whole seconds from 10 s.
    pub fn duration(self, ms: u64) -> String {
        let step = match ms {
            0..10_000 => 1,
            10_000..3_600_000 => 1_000,
            3_600_000..86_400_000 => 60_000,
            _ => 3_600_000,
        };
        self.exact_duration(ms - ms % step)
    }
}

/// Each unit's length in ms, and its Chinese and English name.
const TIME_UNITS: [(u64, &str, &str); 5] =
    [(86_400_000, "天", "d"), (3_600_000, "小时", "h"), (60_000, "分钟", "min"), (1_000, "秒", "s"), (1, "毫秒", "ms")];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measured_duration_has_at_most_two_units() {
        for (ms, text) in
            [(0, "0 ms"), (1_000, "1 s"), (2_500, "2 s 500 ms"), (61_999, "1 min 1 s"), (600_055_000, "6 d 22 h")]
        {
            assert_eq!(Lang::English.duration(ms), text);
        }
        assert_eq!(Lang::Chinese.duration(86_400_000), "1 天");
    }

    #[test]
    fn first_supported_language_is_chosen() {
        for (header, lang) in [
            ("zh-CN,zh;q=0.9,en;q=0.8", Some(Lang::Chinese)),
            ("fr-FR, en-GB;q=0.7, zh", Some(Lang::English)),
            ("fr", None),
            ("", None),
        ] {
            assert_eq!(Lang::accepted(header), lang, "{header}");
        }
    }
}
