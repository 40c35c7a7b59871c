//! Arguments of `mpss finance recon`.

use std::path::PathBuf;

use clap::Args;
use mpss_domain::BusinessDay;
use mpss_domain::accounting::Counterparty;

/// Arguments of `mpss finance recon`.
#[derive(Debug, Args)]
pub struct ReconArguments {
    /// The counterparty's file
    pub file: PathBuf,
    /// The node to connect to
    #[command(flatten)]
    pub options: super::staff::ReportArguments,
    /// The counterparty, such as bank, bank:NAME, wechat, custody:NAME or sp:ID
    #[arg(long, value_name = "NAME")]
    pub counterparty: Option<Counterparty>,
    /// The business day, such as 2026-11-23
    #[arg(long, value_name = "DAY", value_parser = super::notation::day)]
    pub day: Option<BusinessDay>,
    /// The file layout; by default that of the agreement
    #[arg(long, value_name = "LAYOUT")]
    pub layout: Option<String>,
    /// Only validate the file; store nothing
    #[arg(long)]
    pub check: bool,
}
