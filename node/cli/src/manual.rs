//! `mpss config man` and `mpss config completion`, generated from the definition of the command line. They leave out the development
//! tools, so that every build writes the files of the package.

use std::path::Path;
use std::{fs, io};

use clap::Command;
use clap_complete::aot::{Shell, generate};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};

use super::{Failure, Printer, command};

pub(super) fn print_completion(shell: Shell, printer: &mut Printer) -> Result<(), Failure> {
    let mut script = Vec::new();
    generate(shell, &mut command(), "mpss", &mut script);
    printer.text(String::from_utf8_lossy(&script));
    printer.flush();
    Ok(())
}

pub(super) fn write(dir: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let mut command = command().disable_help_subcommand(true);
    command.build();
    let count = fs::create_dir_all(dir).and_then(|()| write_pages(&command, dir));
    let count = count.map_err(|error| Failure::usage(format!("{}: {error}", dir.display())))?;
    printer.line(format!("{} has {count} manual pages", dir.display()));
    Ok(())
}

/// Writes the pages of `command` and its subcommands, and returns their number.
fn write_pages(command: &Command, dir: &Path) -> io::Result<usize> {
    // The date is an empty argument in quotes, which keeps the pages reproducible and the other arguments in place.
    let source = concat!("mpss ", env!("CARGO_PKG_VERSION"));
    let man = Man::new(command.clone()).date("\"\"").source(source).manual("MPSS Manual");
    let mut page = Vec::new();
    man.render_title(&mut page)?;
    // Options and URLs can be neither justified nor hyphenated.
    page.extend_from_slice(b".ds AD l\n.ad l\n.nh\n");
    man.render_name_section(&mut page)?;
    man.render_synopsis_section(&mut page)?;
    man.render_description_section(&mut page)?;
    man.render_options_section(&mut page)?;
    if command.has_subcommands() {
        man.render_subcommands_section(&mut page)?;
    }
    if let Some(text) = command.get_after_help() {
        verbatim_section(&text.to_string()).to_writer(&mut page)?;
    }
    fs::write(dir.join(man.get_filename()), page)?;
    let subcommands = command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set());
    Ok(1 + subcommands.map(|subcommand| write_pages(subcommand, dir)).sum::<io::Result<usize>>()?)
}

/// Converts the examples or exit codes that end a help text. `clap_mangen` would join their lines into one paragraph.
fn verbatim_section(text: &str) -> Roff {
    let (heading, body) = text.split_once(":\n").filter(|(first, _)| !first.contains('\n')).unwrap_or(("Notes", text));
    let mut section = Roff::default();
    section.control("SH", [heading.to_uppercase().as_str()]).control("nf", []);
    for line in body.lines() {
        section.text([roman(line)]);
    }
    section.control("fi", []);
    section
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_subcommand_has_a_page_and_examples_keep_their_lines() {
        let dir = tempfile::tempdir().expect("a directory");
        write(dir.path(), &mut Printer::to(Box::new(io::sink()))).expect("written");
        let page = |name: &str| fs::read_to_string(dir.path().join(name)).expect(name);
        assert!(page("mpss.1").contains(".TH mpss 1 \"\" \"mpss "));
        assert!(page("mpss-config-check.1").contains(".SH NAME\nmpss\\-config\\-check \\- Check"));
        assert!(page("mpss-serve.1").contains(".SH EXAMPLES\n.nf\n"));
        assert!(!dir.path().join("mpss-help.1").exists());
    }

    #[test]
    fn completion_of_each_shell_knows_the_options() {
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let file = tempfile::NamedTempFile::new().expect("a file");
            print_completion(shell, &mut Printer::to(Box::new(file.reopen().expect("it exists")))).expect("printed");
            assert!(fs::read_to_string(file.path()).expect("a text").contains("print-defaults"), "{shell}");
        }
    }
}
