//! `mpss ca server`: issues the certificate that the nodes present to callers.

use mpss_tls::directory::{read, write};
use mpss_tls::{Certificate, ServerCa};

use super::{last_day, now};
use crate::arguments::ServerArguments;
use crate::nodes_dir::{NodesDir, SERVER_CA_FILE, SERVER_FILE};
use crate::{Failure, Printer};

pub(super) fn run(arguments: &ServerArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let file_keys = NodesDir::read(&arguments.dir)?.file_keys;
    let ca = read(&arguments.dir.join(SERVER_CA_FILE), |text| ServerCa::from_pem(&file_keys.decrypt(text)?))
        .map_err(|error| Failure::usage(format!("{error}; name the directory that `mpss init` wrote")))?;
    let path = arguments.dir.join("nodes/tls").join(SERVER_FILE);
    let mut previous = Vec::new();
    if path.exists() {
        let current = read(&path, Certificate::all_in)?.swap_remove(0);
        if !ServerCa::is_issuer_of(&current) {
            return Err(Failure::usage(format!(
                "{} is issued by {}; move it away first",
                path.display(),
                current.issuer
            )));
        }
        previous = current.names();
    }
    let kept = if arguments.hosts.is_empty() { &previous } else { &arguments.hosts };
    let mut names = [kept.as_slice(), arguments.add.as_slice()].concat();
    names.sort();
    names.dedup();
    if names.is_empty() {
        return Err(Failure::usage(format!("{} does not exist; name the nodes with --hosts", path.display())));
    }
    let text = ca.issue(&names, now())?;
    write(&path, &file_keys.encrypt(&text)?)?;

    let issued = Certificate::all_in(&text)?.swap_remove(0);
    let (names, until) = (issued.names(), last_day(&issued));
    for name in previous.iter().filter(|name| !names.contains(name)) {
        printer.line(format!("{name} is no longer included"));
    }
    if arguments.add.is_empty() {
        printer.line("Run `mpss node install nodes` on each host; a node loads the file within a minute.");
    } else {
        printer
            .line("Run `mpss node install nodes` on the new host; the other hosts can wait until their next change.");
        printer
            .line("If you added a load balancer's name, run it on each host; a node loads the file within a minute.");
    }
    printer.record("file", &path);
    printer.record("names", &names);
    printer.record("valid_until", &until);
    printer.conclude(format!("{} is valid for {} until {until}", path.display(), names.join(", ")));
    Ok(())
}
