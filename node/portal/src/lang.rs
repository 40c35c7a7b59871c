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
}

#[cfg(test)]
mod tests {
    use super::*;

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
