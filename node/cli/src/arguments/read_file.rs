//! Arguments of `mpss finance read-file`.

use std::path::PathBuf;

use clap::Args;
use mpss_domain::BusinessDay;

/// Arguments of `mpss finance read-file`.
#[derive(Debug, Args)]
pub struct ReadFileArguments {
    /// The counterparty's file
    pub file: PathBuf,
    /// A built-in layout, such as mt940, or the path of a layout file
    #[arg(long, value_name = "LAYOUT")]
    pub layout: String,
    /// Print the lines that an import for this day would read, such as 2026-11-23
    #[arg(long, value_name = "DAY", value_parser = super::notation::day)]
    pub day: Option<BusinessDay>,
    /// Skip the statements up to this day, as if they had been imported
    #[arg(long, value_name = "DAY", requires = "day", value_parser = super::notation::day)]
    pub after: Option<BusinessDay>,
    /// The bank account or merchant number
    #[arg(long, value_name = "NUMBER", requires = "day")]
    pub account: Option<String>,
    /// The currency
    #[arg(long, value_name = "CODE", default_value = "CNY")]
    pub currency: String,
    /// The counterparty that a canonical file must name
    #[arg(long, value_name = "NAME", default_value = "bank")]
    pub counterparty: String,
}
