//! Arguments of `mpss verify-close`.

use std::path::PathBuf;

use clap::Args;

/// Certificates of the day-end close.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss verify-close 44-2026-11-23.json
  mpss verify-close certificates/*.json --keys keys-44.json --keys keys-00.json")]
pub struct VerifyCloseArguments {
    /// Certificates as GET /v1/accounting/days/{day}/certificate gives them, in any order
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,
    /// What GET /v1/keys has shown, of one or more provinces; may be repeated. Without it each certificate is checked with the
    /// keys that it names itself, which shows damage but no forgery
    #[arg(long, value_name = "FILE")]
    pub keys: Vec<PathBuf>,
}
