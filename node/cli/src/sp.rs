//! `mpss sales sp`.

use mpss_client::{Request, SetKeyRequest, SpResponse, endpoints};
use mpss_domain::SpId;
use mpss_domain::staff::Permission;
use mpss_values::SpStatus;

use super::approval::{find_pending, settle};
use super::arguments::sales::{SpKeyArguments, SpSubcommand};
use super::rows::{fields, only, table};
use super::staff::{OperatorClient, read_secret};
use super::{Failure, Printer};

pub(super) fn run(
    operator: &OperatorClient,
    action: &SpSubcommand,
    wait: bool,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let summary = match action {
        SpSubcommand::Add { name, webhook_url } => add(operator, name, webhook_url, wait, printer)?,
        SpSubcommand::List => {
            let sps = list(operator)?;
            printer.table(&table(&sps, &["/sp_id", "/name", "/status", "/webhook_url"]));
            printer.record("sps", &sps);
            format!("SPs: {}", sps.len())
        }
        SpSubcommand::Show { sp } => {
            let sp = find(operator, sp)?;
            let keys = operator.call(&endpoints::sp_keys(&sp.sp_id))?.keys;
            printer.table(&fields(&sp, &["/sp_id", "/name", "/webhook_url", "/risk_grade", "/admitted_at"]));
            printer.heading("keys");
            printer.table(&table(&keys, &["/key_id", "/algorithm", "/status", "/valid_until"]));
            printer.record("keys", &keys);
            describe(&sp, printer)
        }
        SpSubcommand::Suspend { sp } => {
            let sp = find(operator, sp)?;
            if sp.status != SpStatus::Suspended {
                operator.send(&endpoints::suspend_sp(&sp.sp_id))?;
            }
            describe(&find(operator, &sp.sp_id)?, printer)
        }
        SpSubcommand::Resume { sp } => resume(operator, &find(operator, sp)?, wait, printer)?,
        SpSubcommand::AddKey(arguments) => add_key(operator, arguments, wait, printer)?,
    };
    printer.conclude(summary);
    Ok(())
}

fn list(operator: &OperatorClient) -> Result<Vec<SpResponse>, Failure> {
    operator.all_pages(&endpoints::sps(), |page| (page.sps, page.next_cursor))
}

fn named(operator: &OperatorClient, name: &str) -> Result<Vec<SpResponse>, Failure> {
    Ok(list(operator)?.into_iter().filter(|sp| sp.name == name).collect())
}

/// Returns the SP with this name or id.
pub(super) fn find(operator: &OperatorClient, sp: &str) -> Result<SpResponse, Failure> {
    if sp.parse::<SpId>().is_ok() {
        return operator.call(&endpoints::sp(sp));
    }
    only("sp", sp, named(operator, sp)?, |sp| &sp.sp_id)
}

/// Records the SP as the result, and returns the line that describes it.
fn describe(sp: &SpResponse, printer: &mut Printer) -> String {
    printer.record("sp", sp);
    format!("SP {} ({}) is {}", sp.sp_id, sp.name, sp.status)
}

fn add(operator: &OperatorClient, name: &str, url: &str, wait: bool, printer: &mut Printer) -> Result<String, Failure> {
    // In this order, a request that is approved between the two reads is still found.
    let pending = find_pending(operator, Permission::SpAdd, name)?;
    if let Some(sp) = named(operator, name)?.pop() {
        if sp.webhook_url != url {
            let id = &sp.sp_id;
            let other = &sp.webhook_url;
            return Err(Failure::check(format!("SP {id} has this name already, with the webhook URL {other}")));
        }
        return Ok(describe(&sp, printer));
    }
    let request = match pending {
        Some(request) if request.changes.iter().any(|change| change.after == url) => Some(request.approval_id),
        Some(request) => {
            let id = &request.approval_id;
            return Err(Failure::check(format!(
                "{id} awaits approval with this name and another webhook URL; `mpss approval reject {id}` withdraws it"
            )));
        }
        None => operator.send(&endpoints::admit_sp(name, url))?.approval_id,
    };
    Ok(match settle(operator, request, wait, printer)? {
        Some(id) => format!("the SP {name} is added when {id} is approved"),
        None => describe(&only("sp", name, named(operator, name)?, |sp| &sp.sp_id)?, printer),
    })
}

fn resume(operator: &OperatorClient, sp: &SpResponse, wait: bool, printer: &mut Printer) -> Result<String, Failure> {
    let id = &sp.sp_id;
    if sp.status == SpStatus::Suspended {
        let request = match find_pending(operator, Permission::SpResume, id)? {
            Some(request) => Some(request.approval_id),
            None => operator.send(&Request::at("POST", &["sps", id, "resume"]))?.approval_id,
        };
        if let Some(approval) = settle(operator, request, wait, printer)? {
            return Ok(format!("{} until {approval} is approved", describe(sp, printer)));
        }
    }
    Ok(describe(&find(operator, id)?, printer))
}

fn add_key(
    operator: &OperatorClient,
    arguments: &SpKeyArguments,
    wait: bool,
    printer: &mut Printer,
) -> Result<String, Failure> {
    let secret = arguments.secret_file.as_deref().map(read_secret).transpose()?;
    let sp = find(operator, &arguments.sp)?;
    let id = &sp.sp_id;
    let key_id = arguments.key_id.as_str();
    let public_key = arguments.public_key.as_deref();
    printer.record("signature_key_id", format!("{id}/{key_id}"));
    // A shared secret cannot be compared, so the node refuses its repetition.
    let keys = operator.call(&endpoints::sp_keys(id))?.keys;
    let is_same =
        |known: Option<&str>| known.zip(public_key).is_some_and(|(known, new)| known.eq_ignore_ascii_case(new));
    if let Some(key) = keys.iter().find(|key| key.key_id.as_str() == key_id && is_same(key.public_key.as_deref())) {
        return Ok(format!("the key {id}/{key_id} is {}", key.status));
    }
    let body = SetKeyRequest {
        key_id: key_id.into(),
        algorithm: arguments.algorithm.as_str().into(),
        public_key: public_key.map(Into::into),
        secret: secret.as_deref().map(Into::into),
        ..SetKeyRequest::default()
    };
    let request = operator.send(&Request::at("POST", &["sps", id, "keys"]).json(body))?.approval_id;
    Ok(match settle(operator, request, wait, printer)? {
        Some(approval) => format!("the key {id}/{key_id} is valid when {approval} is approved"),
        None => format!("the key {id}/{key_id} is valid"),
    })
}
