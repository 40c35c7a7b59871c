//! The cost of the newest rules (accounting 8.5): two provinces of the same program, one held to the state version before
//! by `replication.state_version_max`, measured in turn at the HTTP door and at the proposer.

use std::path::Path;
use std::time::{Duration, Instant};

use mpss_domain::StateVersion;
use serde::Serialize;

use super::http1::Manner;
use super::latency::figure;
use super::processes::Province;
use super::proof::Acknowledged;
use super::proposer::Rows;
use super::{Bench, PRICE, rows, shop};
use crate::command_line::{BenchArguments, Failure, Printer};
use crate::demo::nation::LOOK_PAUSE;

/// Timeout for a new group to raise its state version.
const RAISE_MAX: Duration = Duration::from_secs(60);

/// Purchases a second with the newest version, in percent of those with the one before.
#[derive(Debug, Serialize)]
pub(super) struct VersionCost {
    newest: u16,
    before: u16,
    door_rate_percent: u64,
    proposer_rate_percent: u64,
    /// Both again, counted until texts, notices and CDR files are done too.
    sustained_percent: [u64; 2],
}

/// Measures in two provinces of their own.
pub(super) async fn measure(
    arguments: &BenchArguments,
    folder: &Path,
    printer: &mut Printer,
) -> Result<VersionCost, Failure> {
    let [newest, before] = [arguments.state_version, arguments.state_version - 1];
    printer.heading(format!("State version {newest} against {before}"));
    let mut sides = Vec::new();
    for version in [newest, before] {
        let province = Province::start_up_to(&folder.join(format!("version-{version}")), StateVersion(version)).await?;
        until_raised(&province, StateVersion(version)).await?;
        let bench = Bench { arguments, province: &province, visitors: None };
        let (buyers, shop) = (bench.load(printer).await?, shop::open(&province, arguments.sps).await?);
        bench.rest().await?;
        sides.push((format!("version {version}"), province, buyers, shop, Acknowledged::default()));
    }
    let (mut sums, mut key) = ([[0; 2]; 4], 1);
    for round in 0..arguments.version_rounds {
        // Each goes first in turn, so that a machine that gets slower favours neither.
        for side in [round % 2, 1 - round % 2].map(usize::from) {
            let (name, province, buyers, shop, proof) = &mut sides[side];
            let bench = Bench { arguments, province, visitors: None };
            let door = bench.at_the_door(name, (Manner::Single, None), shop, buyers, &mut key, proof).await?;
            let proposer = bench.at_the_proposer(shop, buyers.len() as u64, u64::from(round), proof).await?;
            let rates = [
                door.purchases_per_second,
                proposer.purchases_per_second,
                door.sustained_per_second,
                proposer.sustained_per_second,
            ];
            let [door, proposer, at_door, at_proposer] = rates.map(figure);
            printer.line(format!(
                "  {name}: HTTP door {door}, proposer {proposer} purchases/s; sustained {at_door} and {at_proposer}"
            ));
            sums.iter_mut().zip(rates).for_each(|(sum, rate)| sum[side] += rate);
        }
    }
    for (_, province, _, shop, proof) in sides {
        proof.check(&province, arguments.connections, &[&shop], PRICE, printer).await?;
    }
    let [door, proposer, at_door, at_proposer] = sums.map(|[new, old]| new * 100 / old.max(1));
    printer.line(format!(
        "  version {newest} has of the rate of {before}: HTTP door {door} %, proposer {proposer} %; sustained {at_door} % and {at_proposer} %"
    ));
    let sustained_percent = [at_door, at_proposer];
    Ok(VersionCost { newest, before, door_rate_percent: door, proposer_rate_percent: proposer, sustained_percent })
}

/// Waits until a new group goes by the rules of `version`.
pub(super) async fn until_raised(province: &Province, version: StateVersion) -> Result<(), Failure> {
    let give_up = Instant::now() + RAISE_MAX;
    let is_there =
        |rows: Rows| rows.state_version == version.0 && rows.has_cold_policy == (version >= StateVersion::COLD_ROWS);
    while !is_there(rows(province).await?) {
        if Instant::now() > give_up {
            return Err(Failure::start(format!("the province has not come to state version {}", version.0)));
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
    Ok(())
}
