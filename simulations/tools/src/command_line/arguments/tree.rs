//! Tests that walk the tree of commands: its size, its groups, and the consistency of its options.

use std::collections::BTreeMap;

use clap::{Arg, Command};
use mpss_cli::{COMMAND_GROUPS, with_full_names};

use super::command;

/// The most commands that `mpss --help` may list, besides `help`.
const COMMANDS_MAX: usize = 20;

/// Returns each command that has no subcommands, or needs none, with its full name and all its arguments.
fn runnable() -> Vec<(String, Command)> {
    let mut root = command();
    root.build();
    let mut found = Vec::new();
    let mut open = vec![("mpss".to_owned(), root)];
    while let Some((path, command)) = open.pop() {
        let below = command.get_subcommands().filter(|sub| sub.get_name() != "help");
        open.extend(below.map(|sub| (format!("{path} {}", sub.get_name()), sub.clone())));
        if !command.is_subcommand_required_set() {
            found.push((path, command));
        }
    }
    found
}

fn value_name(argument: &Arg) -> Option<&str> {
    let is_flag = argument.get_num_args().is_some_and(|range| range.min_values() == 0);
    argument.get_value_names()?.first().map(clap::builder::Str::as_str).filter(|_| !is_flag)
}

#[test]
fn help_lists_every_command_once_in_a_group_and_at_most_twenty() {
    for mut root in [command(), mpss_cli::command()] {
        let help = root.render_help().to_string();
        let (list, _) = help.split_once("Options:").expect("the options follow the commands");
        let rows = list.lines().filter(|line| line.starts_with("  "));
        let mut listed: Vec<_> = rows.filter_map(|line| line.split_whitespace().next()).collect();
        assert!(listed.iter().filter(|name| **name != "help").count() <= COMMANDS_MAX, "{help}");
        assert!(help.lines().all(|line| line.chars().count() <= 100), "{help}");
        assert!(help.contains("Operators of a province:\n  init "), "{help}");

        // Only tests and the benchmark start these two.
        let mut all: Vec<_> = root.get_subcommands().map(Command::get_name).collect();
        all.retain(|name| !["bench-node", "test-node"].contains(name));
        listed.sort_unstable();
        all.sort_unstable();
        assert_eq!(listed, all);
    }
    let root = command();
    assert!(COMMAND_GROUPS.iter().flat_map(|(_, names)| *names).all(|name| root.find_subcommand(name).is_some()));
}

#[test]
fn option_has_the_same_short_form_variable_and_value_everywhere() {
    let mut forms = BTreeMap::<String, BTreeMap<String, String>>::new();
    let mut add = |key: String, form: String, path: &str| {
        forms.entry(key).or_default().insert(form, path.to_owned());
    };
    for (path, command) in runnable() {
        assert_eq!(command.get_all_aliases().count(), 0, "{path}");
        for argument in command.get_arguments() {
            let Some(long) = argument.get_long() else { continue };
            assert!(argument.get_help().is_some() && argument.get_all_aliases().is_none(), "{path} --{long}");
            assert!(!["-ms", "-s", "seconds"].iter().any(|unit| long.ends_with(unit)), "{path} --{long} has a unit");
            let form = format!("{:?} {:?} {:?}", argument.get_short(), argument.get_env(), value_name(argument));
            add(format!("--{long}"), form, &path);
            let others =
                [argument.get_short().map(String::from), argument.get_env().map(|name| name.display().to_string())];
            others.into_iter().flatten().for_each(|other| add(other, long.to_owned(), &path));
        }
    }
    assert!(forms.len() > 100);
    forms.retain(|_, forms| forms.len() > 1);
    assert!(forms.is_empty(), "{forms:#?}");
}

#[test]
fn command_that_calls_a_node_takes_the_common_options() {
    let mut count = 0;
    for (path, command) in runnable() {
        let has = |long: &str| command.get_arguments().any(|argument| argument.get_long() == Some(long));
        if has("url") || has("public-url") {
            assert!(has("ca") && has("json") && (has("token-file") || path == "mpss login"), "{path}");
            count += 1;
        }
        for argument in command.get_arguments() {
            let is_config = argument.get_default_values().iter().any(|value| value == "/etc/mpss/node.toml");
            assert!(!is_config || argument.get_long() == Some("config"), "{path}");
        }
    }
    assert!(count > 50, "{count}");
}

#[test]
fn values_of_one_kind_have_one_notation() {
    let kinds: [(&str, &[&str], &[&str]); 5] = [
        ("DAY", &["2027-01-05", "2027/1/5", "2027年1月5日"], &["1/5/2027"]),
        ("TIME", &["2027-01-05T10:00:00+08:00"], &["2027-01-05T10:00:00"]),
        ("DURATION", &["2s", "2000ms"], &["2"]),
        ("YUAN", &["12.5", "¥1,200.50"], &["12,50", "12.505"]),
        ("MSISDN", &["+86 189 2200 0105"], &["1.89E+10"]),
    ];
    let all = runnable();
    for (kind, accepted, refused) in kinds {
        let arguments = all.iter().flat_map(|(path, command)| command.get_arguments().map(move |one| (path, one)));
        let is_of_kind = |argument: &Arg| argument.get_value_names().is_some_and(|names| names[0] == kind);
        let arguments: Vec<_> = arguments.filter(|(_, argument)| is_of_kind(argument)).collect();
        assert!(arguments.len() > 1, "{kind}");
        for (path, argument) in arguments {
            let alone = Command::new("mpss").arg(Arg::new("value").value_parser(argument.get_value_parser().clone()));
            let parses = |text: &&str| alone.clone().try_get_matches_from(["mpss", text]).is_ok();
            assert!(accepted.iter().all(parses) && !refused.iter().any(parses), "{path} {}", argument.get_id());
        }
    }
}

#[test]
fn command_at_the_wrong_level_is_refused_with_its_full_name() {
    for (name, full) in [("drain", "mpss node drain"), ("user", "mpss admin user"), ("alarm", "mpss node test-alarm")] {
        let error = command().try_get_matches_from(["mpss", name]).expect_err(name);
        let message = with_full_names(error, &command()).to_string();
        assert!(message.contains(full), "{message}");
    }
}
