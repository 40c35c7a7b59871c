//! Arguments of `mpss accept`.

use std::path::PathBuf;

use clap::Args;

/// Arguments of `mpss accept`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss accept staging.toml --dry-run              show the money and the steps that would be skipped
  mpss accept staging.toml --flow 6.3.3           run the roaming purchase, write acceptance.html
  mpss accept staging.toml --yes --junit all.xml  run all 16 flows without a question")]
pub(crate) struct AcceptArguments {
    /// The environment file, such as docs/examples/environment.toml
    #[arg(value_name = "ENVIRONMENT")]
    pub environment: PathBuf,

    /// A number such as 6.3.3, all, or the path of a scenario file; may be repeated
    #[arg(long, value_name = "FLOW", default_value = "all")]
    pub flow: Vec<String>,

    /// Sign in, print the money and the steps that cannot be performed, and change nothing
    #[arg(long)]
    pub dry_run: bool,

    /// Move the stated money without asking
    #[arg(short, long, conflicts_with = "dry_run")]
    pub yes: bool,

    /// Exit 1 also if a step is skipped
    #[arg(long, conflicts_with = "dry_run")]
    pub no_skips: bool,

    /// Write the acceptance report to this HTML file
    #[arg(long, value_name = "FILE", default_value = "acceptance.html")]
    pub report: PathBuf,

    /// Also write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
}
