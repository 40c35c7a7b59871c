//! Layouts: declarative descriptions of counterparty file formats (accounting 3.3).

use serde::Deserialize;

use crate::LayoutError;
use crate::statement::Syntax;
use crate::table::Table;
use crate::text_lines::Encoding;

/// Description of a counterparty's file format. `docs/reference/layouts.md` explains the keys.
#[derive(Debug, Clone)]
pub struct Layout {
    pub(crate) format: Format,
}

#[derive(Debug, Clone)]
pub(crate) enum Format {
    Canonical,
    Table(Box<Table>),
    Statement(Syntax),
}

macro_rules! built_in {
    ($($name:literal),*) => { &[$(($name, include_str!(concat!("../../../../config/layouts/", $name, ".toml")))),*] };
}

impl Layout {
    /// Name and TOML source of each built-in layout.
    pub const BUILT_IN: &[(&str, &str)] = built_in![
        "canonical",
        "unionpay_com",
        "unionpay_merchant",
        "unionpay_merchant_disputes",
        "wechat_trade",
        "alipay_trade",
        "camt053",
        "mt940"
    ];

    /// Returns the built-in layout called `name`, if any.
    #[must_use]
    pub fn built_in(name: &str) -> Option<Self> {
        let (_, text) = Self::BUILT_IN.iter().find(|(known, _)| *known == name)?;
        Some(Self::parse(text).expect("a test reads a golden file with each built-in layout"))
    }

    /// Parses a layout from TOML.
    ///
    /// # Errors
    /// Names the first key that is unknown, missing or inconsistent with the others.
    pub fn parse(toml: &str) -> Result<Self, LayoutError> {
        let document = toml::Deserializer::parse(toml).map_err(|error| LayoutError::new(".", error.to_string()))?;
        let RawLayout { format, encoding, table } = serde_path_to_error::deserialize(document)
            .map_err(|error| LayoutError::new(error.path().to_string(), error.inner().message()))?;
        let unused = [
            ("table", table.is_some() && format != Name::Table),
            ("encoding", encoding.is_some() && !matches!(format, Name::Table | Name::Mt940)),
        ];
        if let Some((key, _)) = unused.into_iter().find(|(_, unused)| *unused) {
            return Err(LayoutError::new(key, "does not apply to this format"));
        }
        let encoding = encoding.unwrap_or_default();
        let format = match format {
            Name::Canonical => Format::Canonical,
            Name::Camt053 => Format::Statement(Syntax::Camt053),
            Name::Mt940 => Format::Statement(Syntax::Mt940(encoding)),
            Name::Table => {
                let mut table = table.ok_or_else(|| LayoutError::new("table", "is missing"))?;
                table.encoding = encoding;
                table.validate()?;
                Format::Table(table)
            }
        };
        Ok(Self { format })
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawLayout {
    format: Name,
    encoding: Option<Encoding>,
    table: Option<Box<Table>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Name {
    Canonical,
    Table,
    Camt053,
    Mt940,
}
