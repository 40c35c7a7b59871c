//! Arguments of `mpss finance verify-close`.

use std::path::PathBuf;

use clap::Args;

/// Arguments of `mpss finance verify-close`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss finance verify-close 44-2026-11-23.json
  mpss finance verify-close certificates/*.json --keys keys-44.json --keys keys-00.json")]
pub struct VerifyCloseArguments {
    /// Certificates from GET /v1/accounting/days/{day}/certificate, in any order
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,
    /// The response of GET /v1/keys from one or more provinces; may be repeated. Without it, each certificate is
    /// checked against its own embedded keys, which detects corruption but not forgery
    #[arg(long, value_name = "FILE")]
    pub keys: Vec<PathBuf>,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}
