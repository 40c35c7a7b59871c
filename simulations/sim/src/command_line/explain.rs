//! The `explain` subcommand: prints the timeline of a recorded run.

use std::io::IsTerminal;

use super::arguments::ExplainArguments;
use super::exit_code::PASSED;
use crate::record::Record;
use crate::report::explain::{ExplainOptions, render};
use crate::report::json;

#[expect(clippy::print_stdout, reason = "the command's output")]
pub(super) fn run(args: &ExplainArguments) -> Result<u8, String> {
    let record: Record = json::read(&args.record).map_err(|error| error.to_string())?;
    let options = ExplainOptions {
        order: args.order.clone(),
        from_ms: args.from,
        to_ms: args.to,
        client: args.client.clone(),
        property: args.property.clone(),
        colour: std::io::stdout().is_terminal(),
    };
    print!("{}", render(&record, &options));
    Ok(PASSED)
}
