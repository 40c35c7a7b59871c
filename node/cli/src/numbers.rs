//! `mpss admin numbers`.

use std::path::Path;

use mpss_client::endpoints;
use mpss_client::number_plan::{self, PlanCheck, PortFiles};
use mpss_routing::national_plan::NATIONAL_PLAN_TEXT;
use sha2::{Digest, Sha256};

use super::arguments::numbers::NumbersSubcommand;
use super::arguments::staff::StaffArguments;
use super::staff::OperatorClient;
use super::{Failure, Printer, approval};

pub(super) fn run(options: &StaffArguments, action: &NumbersSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(options.json);
    let connect = || OperatorClient::of(&options.operator).map(OperatorClient::for_uploads);
    let text = |path| read(path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let summary = match action {
        NumbersSubcommand::Shipped if options.json => {
            printer.record("file", NATIONAL_PLAN_TEXT);
            "the shipped number plan".to_owned()
        }
        NumbersSubcommand::Shipped => {
            printer.line(NATIONAL_PLAN_TEXT.trim_end());
            return Ok(());
        }
        NumbersSubcommand::Check { file } => {
            let found = check(&connect()?, text(file)?, printer)?;
            format!(
                "blocks that the plan moves or drops: {}; kept for their subscribers: {}",
                found.changed_blocks,
                found.kept_blocks.len()
            )
        }
        NumbersSubcommand::Install { file } => {
            let operator = connect()?;
            let plan = text(file)?;
            let epoch = check(&operator, plan.clone(), printer)?.epoch + 1;
            let request = operator.send(&endpoints::install_number_plan(epoch, plan))?.approval_id;
            match approval::settle(&operator, request, options.wait, printer)? {
                Some(id) => format!("plan {epoch} is requested as {id}"),
                None => format!("plan {epoch} is active"),
            }
        }
        NumbersSubcommand::Port { file } => port(&connect()?, read(file)?, options.wait, printer)?,
    };
    printer.conclude(summary);
    Ok(())
}

fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    std::fs::read(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())))
}

fn check(operator: &OperatorClient, plan: String, printer: &mut Printer) -> Result<PlanCheck, Failure> {
    let found = operator.call(&number_plan::check_plan(plan))?;
    for block in &found.kept_blocks {
        printer.line(format!("block {} stays in {}; subscribers: {}", block.prefix, block.province, block.subscribers));
    }
    for province in &found.silent_provinces {
        printer.line(format!("province {province} does not respond; its blocks move once it has checked them"));
    }
    printer.record("check", &found);
    Ok(found)
}

fn port(operator: &OperatorClient, bytes: Vec<u8>, wait: bool, printer: &mut Printer) -> Result<String, Failure> {
    let sha256 = hex::encode(Sha256::digest(&bytes));
    eprintln!("sending and checking {}", mpss_client::byte_size(bytes.len() as u64));
    let request = operator.send(&number_plan::upload_port_file(bytes).cast())?.approval_id;
    if let Some(id) = approval::settle(operator, request, wait, printer)? {
        return Ok(format!("the import is requested as {id}"));
    }
    let own = |all: &PortFiles| all.files.iter().find(|file| file.sha256 == sha256).cloned();
    let all = operator.poll(&number_plan::port_files(), |all| {
        let open = own(all).filter(|file| file.processed < file.ports);
        open.inspect(|file| eprintln!("{} of {} ports", file.processed, file.ports)).is_some()
    })?;
    let file = own(&all).ok_or_else(|| Failure::check("the file is no longer listed"))?;
    printer.record("file", &file);
    Ok(format!(
        "ports: {}, outdated: {}, subscribers who have left: {}",
        file.ports, file.outdated, file.leaving_subscribers
    ))
}
