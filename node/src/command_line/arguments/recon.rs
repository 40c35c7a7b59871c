//! Arguments of `mpss recon`.

use std::path::PathBuf;

use clap::Args;
use mpss_domain::BusinessDay;
use mpss_domain::accounting::Counterparty;

/// A counterparty's file, and the node that is to take it.
#[derive(Debug, Args)]
pub struct ReconArguments {
    /// The file
    pub file: PathBuf,
    /// A node of the province; in production mode its operator listener, with MPSS_TOKEN and MPSS_CA
    #[arg(long, value_name = "URL")]
    pub node: String,
    /// Whose file it is, such as bank or sp:ID
    #[arg(long, value_name = "NAME")]
    pub counterparty: Option<Counterparty>,
    /// Its day, such as 2026-11-23
    #[arg(long)]
    pub day: Option<BusinessDay>,
    /// Its layout, when not that of the agreement
    #[arg(long, value_name = "NAME")]
    pub layout: Option<String>,
    /// Only say what would be read; nothing is kept
    #[arg(long)]
    pub check: bool,
}
