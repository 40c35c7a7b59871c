//! The cost of TLS between replicas and provinces. Two pairs of provinces, one with TLS and one without, are measured
//! alternately over HTTP. The pair without TLS has no keys, so it does not sign its debits either.

use std::path::Path;

use mpss_api_types::endpoints;

use super::http1::RequestStyle;
use super::latency::figure;
use super::processes::Province;
use super::reconcile::AcknowledgedPurchases;
use super::{Bench, PRICE, shop};
use crate::command_line::{BenchArguments, Failure, Printer};
use crate::launcher::Mode;

/// Returns the rate with TLS, in percent of that without.
pub(super) async fn measure(arguments: &BenchArguments, dir: &Path, printer: &mut Printer) -> Result<u64, Failure> {
    printer.heading("HTTP API with and without TLS between replicas and provinces; every third purchase is roaming");
    let mut sides = Vec::new();
    for (name, mode) in [("tls", Mode::Development), ("plaintext", Mode::Plaintext)] {
        let (province, home) = Province::start_with_neighbour(&dir.join(name), mode).await?;
        let buyers = Bench { arguments, province: &province, roaming_buyers: None }.load(printer).await?;
        let roaming_buyers = Bench { arguments, province: &home, roaming_buyers: None }.load(printer).await?;
        let roaming = shop::open_for(&province, arguments.sps, "roaming").await?;
        let shop = shop::open(&province, arguments.sps).await?;
        sides.push((name, province, buyers, shop, (home, roaming_buyers, roaming), AcknowledgedPurchases::default()));
    }
    let (mut sums, mut key) = ([0; 2], 1);
    for round in 0..usize::from(arguments.tls_rounds) {
        // Alternate the order, so that a machine that slows down favours neither side.
        for side in [round % 2, 1 - round % 2] {
            let (name, province, buyers, shop, (home, roaming_buyers, roaming), proof) = &mut sides[side];
            lead_at_first_node(home).await?;
            let bench = Bench { arguments, province, roaming_buyers: Some((roaming_buyers, &roaming.products)) };
            let rate = bench
                .measure_http(name, (RequestStyle::Single, None), shop, buyers, &mut key, proof)
                .await?
                .purchases_per_second;
            printer.line(format!("  {name}: {} purchases/s", figure(rate)));
            sums[side] += rate;
        }
    }
    for (_, province, _, shop, (_home, _, roaming), proof) in sides {
        proof.check(&province, arguments.connections, &[&shop, &roaming], PRICE, printer).await?;
    }
    let percent = sums[0] * 100 / sums[1].max(1);
    printer.line(format!("  with TLS: {percent} % of the rate without"));
    Ok(percent)
}

/// Moves leadership to the first node, which other provinces call. Otherwise one side could have an extra hop per
/// payment.
async fn lead_at_first_node(home: &Province) -> Result<(), Failure> {
    let (leader, first) = (home.leader().await?, home.nodes[0].number);
    if leader.number != first {
        home.caller.send(&[leader.url()], &endpoints::transfer_leadership(first)).await?;
    }
    Ok(())
}
