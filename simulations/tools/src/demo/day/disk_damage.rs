//! One bit is flipped in the journal of every replica of a province, each in another record. The scrub finds the damage,
//! and each replica copies the record from another.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mpss_cluster::scrub::{DataKind, ScrubStatus};

use super::demo_products::province;
use crate::command_line::Failure;
use crate::demo::runner::DayRunner;

/// Size of the newest part of the journal, over which the damage is spread, in bytes. Older parts may be archived.
const RECENT_BYTES: u64 = 256 << 10;
/// Timeout of one repair.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn flipped_bits(runner: &mut DayRunner<'_>) -> Result<(), Failure> {
    runner.section("磁盘损坏", "Disk damage: a bit is flipped in the journal of every replica of Guangdong");
    let nodes = runner.cluster.nodes_of(province(44));
    let mut damaged = Vec::new();
    for node in &nodes {
        let Some(context) = node.context() else { continue };
        let repairs_before = journal_repairs(&context.replica.scrub().status().borrow());
        let end = context.replica.journal_store().health().bytes;
        let offset = end - end.min(RECENT_BYTES) * node.number / (nodes.len() as u64 + 1);
        node.flip_journal_bit(offset)
            .map_err(|error| Failure::check(format!("the journal of {}: {error}", node.name())))?;
        damaged.push((node.name(), context, offset, repairs_before));
    }
    for (name, context, offset, repairs_before) in damaged {
        let (scrub, started) = (context.replica.scrub(), Instant::now());
        let (rate, mut status) = (scrub.set_rate(u64::MAX), scrub.status());
        let _ = scrub.request();
        let repaired = status.wait_for(|status| journal_repairs(status) > repairs_before);
        let is_repaired = tokio::time::timeout(REPAIR_TIMEOUT, repaired).await.is_ok();
        scrub.set_rate(rate);
        if is_repaired {
            let what = format!("{name} scrubs: byte {offset} is damaged; its record is repaired from another replica");
            runner.report_success("广东", &what, None, started.elapsed());
        } else {
            runner.report_failure("广东", format!("{name} has not repaired byte {offset} of its journal"));
        }
    }
    Ok(())
}

fn journal_repairs(status: &BTreeMap<DataKind, ScrubStatus>) -> u64 {
    status.get(&DataKind::Journal).map_or(0, |journal| journal.repaired)
}
