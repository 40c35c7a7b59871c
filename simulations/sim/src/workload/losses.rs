//! Operators who accept confirmed losses of journal records under maker-checker.

use std::time::Duration;

use mpss_client::{AcceptLossesRequest, OffsetRange, endpoints};
use mpss_domain::command::CloseCdrFile;
use mpss_domain::{Command, CommandEnvelope, ProvinceId};
use mpss_runtime::Clock;

use super::api_session::{ApiSession, ClientRequest};
use super::proposals::propose;
use crate::country::Country;

/// Interval at which the operators look for losses.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Accepts the losses that the nodes of `province` confirm, until the run ends.
pub(crate) async fn accept_losses(session: ApiSession, province: ProvinceId) {
    let country = session.country();
    let random = country.random().named(&format!("losses {province}"));
    let close = CommandEnvelope::internal(Command::CloseCdrFile(CloseCdrFile));
    let mut previous = Vec::new();
    loop {
        country.clock().sleep(POLL_INTERVAL).await;
        let Some(ranges) = open_losses(country, province) else { continue };
        if ranges != previous && !province.is_national() {
            // If this file has a lost record, it must wait for the acceptance and then be written.
            propose(country, province, &close, &random).await;
            previous.clone_from(&ranges);
        }
        let key = format!("loss-{province}-{}", country.clock().elapsed_ms());
        let accept = endpoints::accept_losses(ranges, "damaged on all disks");
        session.send(&ClientRequest::new("operator", "accept_loss", province, &key, &accept)).await;
    }
}

/// Returns the losses that one of the nodes confirms and that are not accepted yet.
fn open_losses(country: &Country, province: ProvinceId) -> Option<Vec<OffsetRange>> {
    country.names_of(province).iter().find_map(|name| {
        let losses = country.context(name)?.replica.journal_store().health().losses;
        let ranges: Vec<_> = losses
            .iter()
            .filter(|loss| loss.unanswered.is_empty() && !loss.is_accepted)
            .map(|loss| OffsetRange { start: loss.range.offsets.start, end: loss.range.offsets.end })
            .take(AcceptLossesRequest::RANGES_MAX)
            .collect();
        (!ranges.is_empty()).then_some(ranges)
    })
}
