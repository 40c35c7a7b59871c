//! Arguments of `mpss recon`.

use std::path::PathBuf;

use clap::Args;
use mpss_domain::BusinessDay;
use mpss_domain::accounting::Counterparty;

/// Arguments of `mpss recon`.
#[derive(Debug, Args)]
pub struct ReconArguments {
    /// The counterparty's file
    pub file: PathBuf,
    /// A node of the province; in production mode its operator listener, with MPSS_TOKEN and MPSS_CA
    #[arg(long, value_name = "URL")]
    pub node: String,
    /// The counterparty, such as bank, bank:NAME, wechat, custody:NAME or sp:ID
    #[arg(long, value_name = "NAME")]
    pub counterparty: Option<Counterparty>,
    /// The business day, such as 2026-11-23
    #[arg(long)]
    pub day: Option<BusinessDay>,
    /// The file layout; by default that of the agreement
    #[arg(long, value_name = "NAME")]
    pub layout: Option<String>,
    /// Only validate the file; store nothing
    #[arg(long)]
    pub check: bool,
}
