//! The columns of a product file.

use csv::StringRecord;
use mpss_http::Problem;
use mpss_http::validation::csv_file::column_indexes;

/// A column of a product file. A file has each at most once, in any order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    Reference,
    SpId,
    Title,
    Application,
    Scope,
    Price,
    DeliveryDeadlineMs,
    OpenAmount,
}

impl Column {
    pub(super) const ALL: [Self; 8] = [
        Self::Reference,
        Self::SpId,
        Self::Title,
        Self::Application,
        Self::Scope,
        Self::Price,
        Self::DeliveryDeadlineMs,
        Self::OpenAmount,
    ];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Reference => "reference",
            Self::SpId => "sp_id",
            Self::Title => "title",
            Self::Application => "application",
            Self::Scope => "scope",
            Self::Price => "price",
            Self::DeliveryDeadlineMs => "delivery_deadline_ms",
            Self::OpenAmount => "open_amount",
        }
    }
}

/// The header line: the position of each column.
#[derive(Debug)]
pub(super) struct Header {
    /// Index of each column, in the order of [`Column::ALL`].
    positions: [Option<usize>; 8],
}

impl Header {
    /// Parses the header of a file. The `sp_id` column is optional if the request names the SP.
    ///
    /// # Errors
    /// Returns a problem that names the missing, duplicate or unknown column.
    pub(super) fn read(names: &StringRecord, sp_is_given: bool) -> Result<Self, Problem> {
        let is_required = |column: usize| match Column::ALL[column] {
            Column::DeliveryDeadlineMs | Column::OpenAmount => false,
            Column::SpId => !sp_is_given,
            _ => true,
        };
        let positions = column_indexes(names, Column::ALL.map(Column::name), is_required)?;
        Ok(Self { positions })
    }

    /// Returns a field of a line, or `None` if it is empty or the column is absent.
    pub(super) fn field<'a>(&self, row: &'a StringRecord, column: Column) -> Option<&'a str> {
        self.positions[column as usize].and_then(|position| row.get(position)).filter(|text| !text.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(names: &str, sp_is_given: bool) -> Result<Header, Problem> {
        Header::read(&names.split(',').collect(), sp_is_given)
    }

    #[test]
    fn header_accepts_any_order_and_rejects_missing_or_duplicate_columns() {
        let known = header("price,title,reference,scope,application,sp_id", false).expect("a header");
        let row = StringRecord::from(vec!["1.00", "双色球", "r1", "local", "lottery", ""]);
        assert_eq!(known.field(&row, Column::Title), Some("双色球"));
        assert_eq!(known.field(&row, Column::Price), Some("1.00"));
        assert_eq!(known.field(&row, Column::Reference), Some("r1"));
        assert_eq!(known.field(&row, Column::SpId), None);
        assert_eq!(known.field(&row, Column::DeliveryDeadlineMs), None);
        for (names, sp_is_given, code, field) in [
            ("price,title,reference,scope,application", false, "missing_field", "sp_id"),
            ("price,reference,scope,application", true, "missing_field", "title"),
            ("price,price,reference,scope,application,title", true, "duplicate_field", "price"),
            ("price,title,reference,scope,application,colour", true, "unknown_field", "colour"),
        ] {
            let problem = header(names, sp_is_given).expect_err(names);
            assert_eq!((problem.code(), problem.field_name()), (code, Some(field)), "{names}");
        }
        assert!(header("price,title,reference,scope,application", true).is_ok());
    }
}
