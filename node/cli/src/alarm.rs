//! `mpss node test-alarm`.

use std::time::{Duration, Instant};

use mpss_client::endpoints;

use super::arguments::staff::ReportArguments;
use super::exit::Failure;
use super::printer::Printer;
use super::staff::OperatorClient;

/// Interval between two reads of the alarms.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Time for the alarm to be raised, and for each of three replicas to try its delivery.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(90);
/// Time after which the command says where to find the cause of a delay.
const HINT_DELAY: Duration = Duration::from_secs(10);
/// The API does not report why a delivery fails.
const HINT: &str = "on the nodes, run `sudo -u mpss mpss config check`, and look for \"cannot deliver alarms\" in \
                    `journalctl -u mpss`";

pub(super) fn run(options: &ReportArguments, printer: &mut Printer) -> Result<(), Failure> {
    let node = OperatorClient::reporting(options, printer)?;
    let (object, started) = (node.call(&endpoints::test_alarms())?.object, Instant::now());
    eprintln!("waiting for the alarm test of {object}");
    let mut has_hinted = false;
    loop {
        let all = node.call(&endpoints::alarms())?;
        if let Some(alarm) = all.alarms.iter().find(|alarm| alarm.object == object)
            && alarm.sent_to == all.targets
        {
            printer.record("object", &object);
            printer.record("sent_to", &all.targets);
            if all.targets.is_empty() {
                printer.conclude("raised, but not sent: neither alarms.webhook_url nor alarms.snmp_managers is set");
            } else {
                printer.conclude(format!("raised, and sent by {}", all.targets.join(" and ")));
            }
            return Ok(());
        }
        if started.elapsed() > DELIVERY_TIMEOUT {
            return Err(Failure::check(format!("the alarm was not delivered: {HINT}")));
        }
        if !has_hinted && started.elapsed() > HINT_DELAY {
            has_hinted = true;
            eprintln!("not delivered yet; to find the cause {HINT}");
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}
