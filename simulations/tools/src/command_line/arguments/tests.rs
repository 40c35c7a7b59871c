//! Tests of argument parsing and of the help text.

use std::any::TypeId;
use std::path::PathBuf;

use clap::{CommandFactory, Parser};
use mpss_cli as server;

use super::{Arguments, command};

fn parse(line: &str) -> Result<Arguments, clap::Error> {
    Arguments::try_parse_from(line.split_whitespace())
}

#[test]
fn definition_is_consistent() {
    command().debug_assert();
}

#[test]
fn every_subcommand_parses() {
    for line in [
        "mpss demo",
        "mpss demo --once --break books --log info --ready-file r --data-dir d",
        "mpss demo --flow all --report r.html --junit r.xml",
        "mpss serve --config node.toml --ready-file r",
        "mpss serve --print-defaults",
        "mpss bench --connections 8 --duration 1s --target even --only wallet,overload --json-report out.json",
        "mpss bench --only open-loop --open-loop-duration 1m --report out.html",
        "mpss status --url http://127.0.0.1:1 --url http://127.0.0.1:2 --json --watch",
        "mpss status --wait --nation",
        "mpss node drain 2 --json",
        "mpss node undrain",
        "mpss backup now",
        "mpss data verify",
        "mpss sandbox --listen 127.0.0.1:0 --webhook-url http://127.0.0.1:1/n --seed 3 --ready-file r",
        "mpss sandbox conformance http://127.0.0.1:1 --only a,b --json-report j --report h --timeout 5s",
        "mpss simulate sp --listen 127.0.0.1:0",
        "mpss simulate sms",
        "mpss simulate compose setup --owner=10001 --set=outbox.sms_url=http://sms:9101/messages",
        "mpss simulate compose seed --dir .",
        "mpss accept staging.toml --flow 6.2 --flow own.toml --yes --no-skips --junit all.xml",
        "mpss simulate voice --node-url http://127.0.0.1:1 --config node.toml --msisdn 18912345678 2 1 739164",
        "mpss simulate isag",
        "mpss simulate ismp --seed 7",
        "mpss simulate recharge --seed 7 --listen 127.0.0.1:0",
        "mpss simulate identity --listen 127.0.0.1:0",
        "mpss simulate upp --node-url http://127.0.0.1:1 --node-url http://127.0.0.1:2 --config node.toml",
        "mpss simulate bank --bank-listen 127.0.0.1:0 --config node.toml",
    ] {
        assert!(parse(line).is_ok(), "{line}");
    }
}

/// Only the full tier runs the chart, and a pod runs its commands of recovery only during an incident.
#[test]
fn containers_of_the_helm_chart_run_existing_subcommands() {
    let chart = include_str!("../../../../../deploy/helm/mpss/templates/statefulset.yaml");
    let lists: Vec<&str> = chart.lines().filter_map(|line| line.trim().strip_prefix("args: ")).collect();
    assert_eq!(lists.len(), 4);
    for list in lists {
        let words = list.split([' ', ',', '"', '[', ']', '{', '(']);
        let mut words = words.filter(|word| !["", "concat", "list"].contains(word));
        let mut command = &server::Arguments::command();
        while command.is_subcommand_required_set() {
            command = command.find_subcommand(words.next().expect(list)).expect(list);
        }
    }
}

#[test]
fn usage_error_exits_2_and_names_the_flag() {
    for (line, named) in [
        ("mpss", "Usage"),
        ("mpss serve --config", "--config"),
        ("mpss status --wait --watch", "--wait"),
        ("mpss data verify --merge", "DIR"),
        ("mpss init gd --province 44 --backup-dir s3://b", "'--backup-dir <PATH>': must be a local path"),
        ("mpss finance verify-close", "FILE"),
        ("mpss demo --once --break glass", "--break"),
        ("mpss demo --junit r.xml", "--flow"),
        ("mpss demo --once --flow all", "--flow"),
        ("mpss bench --connections 0", "--connections"),
        ("mpss bench --duration 10", "with its unit"),
        ("mpss status --url u --interval 1ms", "--interval"),
        ("mpss simulate sp --listen nowhere", "--listen"),
        ("mpss simulate upp --config node.toml", "--node-url"),
        ("mpss sandbox conformance", "<URL>"),
        ("mpss sandbox conformance u --timeout 0s", "--timeout"),
        ("mpss pay", "pay"),
    ] {
        let error = parse(line).expect_err(line);
        assert_eq!(error.exit_code(), 2, "{line}");
        assert!(error.to_string().contains(named), "{line}: {error}");
    }
}

/// Passes a URL to each argument of `command` and its subcommands whose value is a path, and returns their number.
fn check_paths_refuse_urls(command: &clap::Command) -> usize {
    let mut count = 0;
    for argument in command.get_arguments() {
        let parser = argument.get_value_parser();
        let names = argument.get_value_names().unwrap_or_default();
        if parser.type_id() == TypeId::of::<PathBuf>()
            || names.iter().any(|name| ["DIR", "FILE", "PATH"].contains(&name.as_str()))
        {
            let alone = clap::Command::new("mpss").arg(clap::Arg::new("path").value_parser(parser.clone()));
            let what = format!("{} {}", command.get_name(), argument.get_id());
            assert!(alone.clone().try_get_matches_from(["mpss", "./s3:b"]).is_ok(), "{what}");
            let error = alone.try_get_matches_from(["mpss", "s3://b"]).expect_err(&what);
            assert!(error.to_string().contains("must be a local path"), "{what}: {error}");
            count += 1;
        }
    }
    count + command.get_subcommands().map(check_paths_refuse_urls).sum::<usize>()
}

#[test]
fn url_in_any_path_argument_is_refused_in_both_builds() {
    let in_server = check_paths_refuse_urls(&server::Arguments::command());
    assert!(in_server > 50 && check_paths_refuse_urls(&command()) > in_server);
}

#[test]
fn help_has_examples_and_exit_codes() {
    let mut command = command();
    assert!(command.render_long_help().to_string().contains("a check failed"));
    for name in ["demo", "serve", "bench", "status", "sandbox"] {
        let sub = command.find_subcommand_mut(name).expect("exists");
        let help = sub.render_long_help().to_string();
        assert!(help.contains("Examples:"), "{name} shows examples");
        for argument in sub.get_arguments().filter(|a| !a.is_hide_set() && a.get_id() != "help") {
            assert!(argument.get_help().is_some(), "{name} --{} is explained", argument.get_id());
        }
    }
}

/// Returns the subcommands that the help of `command` lists, in that order.
fn listed(command: &clap::Command) -> Vec<&clap::Command> {
    let mut listed: Vec<_> =
        command.get_subcommands().filter(|sub| sub.get_name() != "help" && !sub.is_hide_set()).collect();
    listed.sort_by_key(|sub| sub.get_display_order());
    listed
}

/// Appends the help of `command` and of its subcommands to `text`. `level` is the start of a Markdown heading.
fn append_help(command: &clap::Command, level: &str, text: &mut String) {
    let (name, help) = (command.get_bin_name().unwrap_or("mpss"), command.clone().render_long_help().to_string());
    let help: Vec<&str> = help.trim_end().lines().map(str::trim_end).collect();
    text.push_str(&format!("\n{level} `{name}`\n\n```text\n{}\n```\n", help.join("\n")));
    for sub in listed(command) {
        append_help(sub, "####", text);
    }
}

/// A change to the command line must also change its reference, so that it is visible in review.
#[test]
fn golden_reference_of_the_command_line_is_current() {
    const MARKER: &str = "<!-- The rest is generated by MPSS_UPDATE_GOLDEN=1 cargo test --workspace golden -->\n";
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/cli.md");
    let actual = std::fs::read_to_string(path).expect("the reference is readable");
    let (introduction, _) = actual.split_once(MARKER).expect("the marker");
    let mut expected = format!("{introduction}{MARKER}\n```text\n{}\n```\n", server::EXIT_CODES.trim_end());

    let (mut command, server_build) = (command().term_width(100), server::Arguments::command());
    command.build();
    for (title, is_in_server) in [("Server commands", true), ("Development tools", false)] {
        let mut commands = listed(&command);
        commands.retain(|sub| server_build.find_subcommand(sub.get_name()).is_some() == is_in_server);
        expected.push_str(&format!("\n## {title}\n\n| command | purpose |\n|---|---|\n"));
        for sub in &commands {
            let (name, about) = (sub.get_name(), sub.get_about().map(ToString::to_string).unwrap_or_default());
            expected.push_str(&format!("| [`{name}`](#mpss-{name}) | {} |\n", about.replace('|', "\\|")));
        }
        for sub in commands {
            append_help(sub, "###", &mut expected);
        }
    }
    if std::env::var_os("MPSS_UPDATE_GOLDEN").is_some() {
        return std::fs::write(path, expected).expect("the reference is writable");
    }
    assert!(actual == expected, "cli.md is out of date: run MPSS_UPDATE_GOLDEN=1 cargo test --workspace golden");
}

#[test]
fn bench_node_is_accepted_but_not_listed() {
    assert!(!command().render_long_help().to_string().contains("bench-node"));
    assert!(parse("mpss bench-node --config c --ready-file r").is_ok());
}
