//! The groups of `mpss --help`, and the hint for a command that is given at the wrong level.

use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};

/// The heading of each group of users, with its commands. A build without the development tools lacks some.
pub const COMMAND_GROUPS: [(&str, &[&str]); 6] = [
    ("Evaluators and testers", &["demo", "accept", "bench", "simulate"]),
    ("Merchants' developers", &["sandbox"]),
    ("Operators of a province", &["init", "serve", "status", "config", "node", "ca", "secrets", "backup", "data"]),
    ("All staff", &["login", "approval", "api"]),
    ("Administration", &["admin"]),
    ("Business and finance", &["sales", "finance"]),
];

/// Makes the help of `root` list its subcommands in [`COMMAND_GROUPS`].
#[must_use]
pub fn with_groups(root: Command) -> Command {
    let heading = *root.get_styles().get_header();
    let literal = *root.get_styles().get_literal();
    let row = |name: &str, about: &str| format!("  {literal}{name:<8}{literal:#}  {about}\n");
    let mut list = String::new();
    for (title, names) in COMMAND_GROUPS {
        let commands = names.iter().filter_map(|name| root.find_subcommand(name));
        let rows: String = commands
            .map(|command| row(command.get_name(), &command.get_about().map(ToString::to_string).unwrap_or_default()))
            .collect();
        if !rows.is_empty() {
            list.push_str(&format!("{heading}{title}:{heading:#}\n{rows}\n"));
        }
    }
    let help = row("help", "Explain a command: mpss help backup restore");
    let order: Vec<&str> = COMMAND_GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
    root.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}{heading}Help:{heading:#}\n{help}\n\
         {heading}Options:{heading:#}\n{{options}}{{after-help}}"
    ))
    .mut_subcommands(|command| {
        let position = order.iter().position(|name| *name == command.get_name());
        command.display_order(position.unwrap_or(order.len()))
    })
}

/// If `error` is about an unknown subcommand that exists elsewhere below `root`, suggests its full name.
#[must_use]
pub fn with_full_names(mut error: clap::Error, root: &Command) -> clap::Error {
    let Some(ContextValue::String(name)) = error.get(ContextKind::InvalidSubcommand) else { return error };
    let mut found = Vec::new();
    find(root, "mpss", name, &mut found);
    if error.kind() == ErrorKind::InvalidSubcommand && !found.is_empty() {
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(found));
    }
    error
}

/// Collects the full names of the commands below `parent` that are called `name`, or have it as one of their words.
fn find(parent: &Command, path: &str, name: &str, found: &mut Vec<String>) {
    for command in parent.get_subcommands().filter(|command| !command.is_hide_set()) {
        let own = command.get_name();
        let path = format!("{path} {own}");
        if own == name || own.split('-').any(|word| word == name) {
            found.push(path.clone());
        }
        find(command, &path, name, found);
    }
}
