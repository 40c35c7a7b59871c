//! Checks the `mpss` commands in documents, messages and deployment files against the definition of the command line.

use std::path::{Path, PathBuf};

use clap::Parser;
use clap::error::ErrorKind;

use super::{Arguments, command};

/// Stands for omitted text in a document, and here for the result of a command substitution.
const OMITTED: char = '…';
/// Words that follow "mpss" in strings that are not commands, such as messages and the labels of keys.
const PROSE: [&str; 9] = ["and", "backups", "cannot", "ccb", "credentials", "disk", "must", "secret", "starts"];

/// Returns the Markdown files in `dir` and below.
fn markdown_files(dir: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in entries(dir) {
        if path.is_dir() {
            files.extend(markdown_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            files.push(path);
        }
    }
    files
}

fn entries(dir: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path()).collect()
}

/// Returns the text after each prompt in the `console` blocks, with continuation lines joined.
fn shell_lines(markdown: &str) -> Vec<String> {
    let (mut lines, mut is_console) = (Vec::new(), false);
    for line in markdown.replace("\\\n", " ").lines().map(str::trim_start) {
        if line.starts_with("```") {
            is_console = line == "```console";
        } else if let Some((prompt, rest)) = line.split_once("$ ")
            && is_console
            && !prompt.contains(' ')
        {
            lines.push(rest.to_owned());
        }
    }
    lines
}

/// Appends the words of each simple command in `text` to `commands`, up to the end of a command substitution.
fn split_commands(text: &mut std::str::Chars<'_>, commands: &mut Vec<Vec<String>>) {
    let mut words = Vec::<String>::new();
    let mut word = None::<String>;
    let mut quote = None::<char>;
    while let Some(character) = text.next() {
        match (character, quote) {
            ('$', None | Some('"')) if text.as_str().starts_with('(') => {
                text.next();
                split_commands(text, commands);
                word.get_or_insert_default().push_str("$…");
            }
            ('"' | '\'', None) => {
                quote = Some(character);
                word.get_or_insert_default();
            }
            (_, Some(open)) if character == open => quote = None,
            ('\\', None | Some('"')) => word.get_or_insert_default().extend(text.next()),
            (')', None) => break,
            ('#', None) if word.is_none() => break,
            (' ', None) => words.extend(word.take()),
            (';' | '&' | '|', None) => {
                words.extend(word.take());
                commands.push(std::mem::take(&mut words));
            }
            _ => word.get_or_insert_default().push(character),
        }
    }
    words.extend(word);
    commands.push(words);
}

/// Returns the invocations of `mpss` in a line of shell, without prefixes such as `sudo` and without redirections.
fn mpss_commands(line: &str) -> Vec<Vec<String>> {
    let mut commands = Vec::new();
    split_commands(&mut line.chars(), &mut commands);
    let mut found = Vec::new();
    for words in commands {
        let mut words = words.into_iter();
        while let Some(word) = words.next() {
            if word == "mpss" || word.ends_with("/mpss") && !word.contains('=') {
                let is_redirection =
                    |word: &str| word == "<" || [">", "2>", "<<"].iter().any(|it| word.starts_with(it));
                found.push(std::iter::once(word).chain(words.take_while(|word| !is_redirection(word))).collect());
                break;
            } else if word == "-u" {
                words.next();
            } else if !word.contains('=') && !["sudo", "do", "then", "until", "time"].contains(&word.as_str()) {
                break;
            }
        }
    }
    found
}

/// Returns the error of the parser, unless a placeholder explains it.
fn rejection(words: &[String]) -> Option<String> {
    let error = Arguments::try_parse_from(words).err().filter(clap::Error::use_stderr)?;
    let omits_arguments = words.iter().any(|word| word.chars().eq([OMITTED]));
    let has_placeholder = words.iter().any(|word| word.contains([OMITTED, '<', '$']));
    let is_explained = omits_arguments || has_placeholder && error.kind() == ErrorKind::ValueValidation;
    (!is_explained).then(|| error.to_string())
}

#[test]
fn documented_commands_are_accepted() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut files = entries(&root);
    files.retain(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("README")));
    files.extend(markdown_files(&root.join("docs")));
    let (mut checked, mut rejected) = (0, Vec::<String>::new());
    for file in files {
        let markdown = std::fs::read_to_string(&file).expect("a readable document");
        for words in shell_lines(&markdown).iter().flat_map(|line| mpss_commands(line)) {
            checked += 1;
            rejected.extend(rejection(&words).map(|error| format!("{}: {}\n{error}", file.display(), words.join(" "))));
        }
    }
    assert!(rejected.is_empty(), "{}", rejected.join("\n"));
    assert!(checked >= 50, "only {checked} commands were found");
}

/// Returns the text files in `dir` and below, without build output and hidden directories other than those of CI.
fn text_files(dir: &Path, found: &mut Vec<(PathBuf, String)>) {
    for path in entries(dir) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_hidden = name.starts_with('.') && ![".ci", ".github"].contains(&&*name);
        if is_hidden || ["target", "book", "__pycache__", "node_modules"].contains(&&*name) || path.is_symlink() {
            continue;
        }
        if path.is_dir() {
            text_files(&path, found);
        } else if let Ok(text) = std::fs::read_to_string(&path) {
            found.push((path, text));
        }
    }
}

/// Returns the words of each command that `text` quotes, or that a script or a container runs.
fn quoted_commands(text: &str) -> Vec<Vec<String>> {
    const STARTS: [&str; 11] = [
        "`mpss ",
        "\"mpss ",
        ">mpss ",
        "$(mpss ",
        "  mpss ",
        ": mpss ",
        "sudo mpss ",
        "-u mpss mpss ",
        "bin/mpss ",
        "bin/mpss\" ",
        "MPSS_BIN\" ",
    ];
    let joined = text.replace("\\\n", "").replace("\", \"", " ").replace("bin/mpss, ", "bin/mpss ");
    let mut found = Vec::new();
    for start in STARTS {
        for (at, _) in joined.match_indices(start) {
            let rest = &joined[at + start.len()..];
            // A quotation may continue in the next line of a comment.
            let ends: &[char] =
                if start == "`mpss " { &['`'] } else { &['`', '"', '<', '\n', ';', '|', ')', ']', '#'] };
            let line = rest.split(ends).next().unwrap_or_default();
            let line = if start == "  mpss " { line.split("  ").next().unwrap_or_default() } else { line };
            let words = line.split_whitespace().filter(|word| !word.starts_with("//"));
            found.push(words.map(|word| word.trim_end_matches([',', '.', ':']).to_owned()).collect());
        }
    }
    found
}

/// Returns the first of `words` that should be a subcommand or an option below `root`, but is none.
fn unknown_word<'a>(root: &clap::Command, words: &'a [String]) -> Option<&'a str> {
    let is_name = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
    let mut command = root;
    let mut words =
        words.iter().map(String::as_str).take_while(|word| !["|", "&&", ">", "--"].contains(word)).peekable();
    while let Some(word) = words.next_if(|word| command.has_subcommands() && is_name(word) && !word.starts_with('-')) {
        match command.find_subcommand(word) {
            Some(subcommand) => command = subcommand,
            None => return command.is_subcommand_required_set().then_some(word),
        }
    }
    if command.is_subcommand_required_set() {
        return None;
    }
    let mut options = words.filter_map(|word| word.strip_prefix("--")?.split('=').next()).filter(|name| is_name(name));
    options.find(|name| command.get_arguments().all(|argument| argument.get_long() != Some(name)))
}

#[test]
fn commands_quoted_anywhere_in_the_repository_exist() {
    let mut root = command();
    root.build();
    let mut files = Vec::new();
    text_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."), &mut files);
    // These have former names, and deliberate mistakes.
    let exempt = ["CHANGELOG.md", "arguments/documents.rs", "arguments/tests.rs"];
    files.retain(|(path, _)| !exempt.iter().any(|name| path.ends_with(name)));
    let mut checked = 0;
    let mut unknown = Vec::new();
    for (path, text) in &files {
        let is_prose = |words: &Vec<String>| words.first().is_some_and(|word| PROSE.contains(&word.as_str()));
        for words in quoted_commands(text).into_iter().filter(|words| !is_prose(words)) {
            checked += 1;
            let word = unknown_word(&root, &words);
            unknown.extend(word.map(|word| format!("{}: {word} in mpss {:.80}", path.display(), words.join(" "))));
        }
    }
    assert!(unknown.is_empty(), "{}", unknown.join("\n"));
    assert!(checked >= 1_000, "only {checked} commands were found");
}

#[test]
fn former_name_is_found_in_each_kind_of_quotation() {
    let mut root = command();
    root.build();
    for (text, word) in [
        ("run `mpss \\\n    drain 2`", "drain"),
        ("/// See `mpss node\n/// group`.", "group"),
        ("<code>mpss status --timeout-ms 5</code>", "timeout-ms"),
        (r#"CMD ["/usr/bin/mpss", "health"]"#, "health"),
        ("command: [/usr/bin/mpss, node, scrub]", "scrub"),
    ] {
        assert_eq!(unknown_word(&root, &quoted_commands(text)[0]), Some(word), "{text}");
    }
}

#[test]
fn commands_within_shell_syntax_are_found() {
    let markdown = r#"
$ mpss outside
```console
gd[123]$ sudo -u mpss mpss status   # mpss comment
mpss output $ mpss output
mei$ eval "$(mpss login \
    URL)"; sudo systemctl start mpss
$ for n in 1 2; do KEY=$(cat key) mpss sp add "Tea House" > file & done
```
"#;
    let found: Vec<String> =
        shell_lines(markdown).iter().flat_map(|line| mpss_commands(line)).map(|words| words.join("|")).collect();
    assert_eq!(found, ["mpss|status", "mpss|login|URL", "mpss|sp|add|Tea House"]);
}

#[test]
fn placeholder_excuses_only_a_value() {
    let is_accepted = |line: &str| rejection(&mpss_commands(line)[0]).is_none();
    assert!(is_accepted("mpss init gd --province <code>"));
    assert!(is_accepted("mpss --version"));
    assert!(!is_accepted("mpss init gd --province code"));
    assert!(!is_accepted("mpss init gd --state <code>"));
}
