//! The parser of all arguments that are paths.

use std::any::TypeId;
use std::path::PathBuf;

use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::{Arg, Command};
use mpss_config::check_local_path;

/// Makes `argument` refuse URLs and remote locations if its type is [`PathBuf`].
#[must_use]
pub fn with_local_path(argument: Arg) -> Arg {
    if argument.get_value_parser().type_id() == TypeId::of::<PathBuf>() {
        argument.value_parser(PathBufValueParser::new().try_map(|path| check_local_path(&path).map(|()| path)))
    } else {
        argument
    }
}

/// Applies [`with_local_path`] to the arguments of `command` and of all commands below it.
#[must_use]
pub fn with_local_paths(command: Command) -> Command {
    command.mut_args(with_local_path).mut_subcommands(with_local_paths)
}
