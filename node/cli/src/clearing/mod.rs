//! `mpss finance clearing`: checks that a province and its peers have booked the same amounts against each other, and lists the
//! items that differ.

mod items;
mod journal;

use std::collections::BTreeMap;
use std::time::Duration;

use items::{Items, Side};
use jiff::{SignedDuration, Timestamp};
use journal::Journal;
use mpss_client::{endpoints, yuan};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{OrderId, ProvinceId};
use serde_json::{Value, json};

use super::arguments::ClearingArguments;
use super::{Align, Failure, Printer, Table};

/// Postings are read from this long before `--since`, because the two halves of an item are booked at different times.
const LOOK_BACK: SignedDuration = SignedDuration::from_hours(1);
/// Time for items in flight to be booked on both sides.
const IN_FLIGHT: Duration = Duration::from_secs(2);

/// The comparison with each other province, or its error.
type Comparisons = BTreeMap<ProvinceId, Result<(Journal, Items), Failure>>;

/// Prints the comparison, and fails unless everything nets to zero.
pub(super) fn run(arguments: &ClearingArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.options.json);
    let mut progress = super::backup::progress_printer();
    let (here, ours, others) = super::client_runtime()?.block_on(Box::pin(compare(arguments, &mut progress)))?;
    let (mut open, mut results) = (Vec::new(), Vec::new());
    for (there, compared) in &others {
        let incomplete = compared.as_ref().is_ok_and(|(theirs, _)| ours.incomplete || theirs.incomplete);
        results.push(match compared {
            Ok((_, items)) => to_json(*there, items, incomplete),
            Err(reason) => json!({ "province": there.to_string(), "error": reason.message }),
        });
        if incomplete {
            printer.line(format!("! {here} and {there}: incomplete: postings are lost, so items may appear one-sided"));
        }
        match compared {
            Ok((_, items)) if items.open().next().is_none() && items.unexplained() == 0 => {
                printer
                    .line(format!("✓ {here} and {there}: nets to zero; items compared: {}", items.compared().count()));
                continue;
            }
            Ok((_, items)) => print_open(here, *there, items, incomplete, printer),
            Err(reason) => printer.line(format!("✗ {here} and {there}: not compared: {reason}")),
        }
        open.push(there.to_string());
    }
    printer.record("province", here.to_string());
    printer.record("others", results);
    if !open.is_empty() {
        return Err(Failure::check(format!("clearing is open or not compared with {}", open.join(", "))));
    }
    printer.conclude(if others.is_empty() {
        format!("province {here} is not connected to any other province")
    } else {
        format!("province {here} has no open item with any other province")
    });
    Ok(())
}

fn to_json(there: ProvinceId, items: &Items, incomplete: bool) -> Value {
    let open = items.open().map(|(reference, item)| {
        json!({
            "reference": reference, "last_booked": format!("{:.3}", item.at), "our_claim": yuan(item.here),
            "their_claim": yuan(item.there), "order_status": item.status,
        })
    });
    let open: Vec<Value> = open.collect();
    json!({
        "province": there.to_string(), "compared": items.compared().count(), "open": open,
        "older_difference": yuan(items.unexplained()), "incomplete": incomplete,
    })
}

async fn compare(
    arguments: &ClearingArguments,
    progress: &mut impl FnMut(&str),
) -> Result<(ProvinceId, Journal, Comparisons), Failure> {
    let operator = &arguments.options.operator;
    let url = super::staff::url_of(operator)?;
    let client = super::staff_link::client(url, &operator.credentials)?;
    let urls = vec![url.to_owned()];
    let cluster = client.call(&urls, &endpoints::cluster()).await?;
    let here = cluster.province.value();
    let connected: Vec<ProvinceId> = cluster.provinces.iter().map(|other| other.province.value()).collect();
    let since = arguments.since.unwrap_or_default();
    let from = since.checked_sub(LOOK_BACK).unwrap_or_default().max(Timestamp::UNIX_EPOCH);

    let (mut ours, balance) = Journal::open(&client, urls, from).await?;
    let open = async |there: ProvinceId| {
        let opened = ours.open_other(there).await;
        (there, opened.map(|(theirs, claim)| (theirs, Items::new(since, balance.claims_on(there) + claim))))
    };
    let mut others: Comparisons =
        futures::future::join_all(connected.into_iter().map(open)).await.into_iter().collect();
    read_to_end(here, &mut ours, &mut others, progress).await?;
    if others.values().flatten().any(|(_, items)| items.open().next().is_some()) {
        tokio::time::sleep(IN_FLIGHT).await;
        read_to_end(here, &mut ours, &mut others, progress).await?;
    }
    // One side books a reservation long before the other; only the order's status distinguishes that from a loss.
    for (theirs, items) in others.values_mut().flatten() {
        let orders: Vec<OrderId> = items.open().filter_map(|(reference, _)| reference.parse().ok()).collect();
        for order in orders {
            progress(&format!("looking up {order}"));
            let serving = if order.province() == Some(here) { &ours } else { &*theirs };
            items.set_status(order.to_string(), serving.status_of(order).await?);
        }
    }
    Ok((here, ours, others))
}

async fn read_to_end(
    here: ProvinceId,
    ours: &mut Journal,
    others: &mut Comparisons,
    progress: &mut impl FnMut(&str),
) -> Result<(), Failure> {
    let add_ours = |there, posting| {
        let unknown = || Err(Failure::check(format!("the node has no setting provinces.{there}")));
        if let Ok((_, items)) = others.entry(there).or_insert_with(unknown) {
            items.add(Side::Here, posting);
        }
    };
    ours.read_to_end(progress, add_ours).await?;
    for other in others.values_mut() {
        let Ok((theirs, items)) = other else { continue };
        let add_theirs = |against, posting| {
            if against == here {
                items.add(Side::There, posting);
            }
        };
        if let Err(reason) = theirs.read_to_end(progress, add_theirs).await {
            *other = Err(reason);
        }
    }
    Ok(())
}

fn print_open(here: ProvinceId, there: ProvinceId, items: &Items, incomplete: bool, printer: &mut Printer) {
    let (open, all) = (items.open().count(), items.compared().count());
    let net = yuan(items.open().map(|(_, item)| item.here + item.there).sum::<i128>());
    printer.line(format!("✗ {here} and {there}: {open} of {all} items open, net {net} yuan"));
    let (ours, theirs) = (format!("claim of {here}"), format!("claim of {there}"));
    let mut table = Table::new(&[
        ("reference", Align::Left),
        ("last booked", Align::Left),
        (&ours, Align::Right),
        (&theirs, Align::Right),
        ("order", Align::Left),
    ]);
    for (reference, item) in items.open() {
        table.row([
            reference.clone(),
            format!("{:.3}", item.at),
            yuan(item.here),
            yuan(item.there),
            item.status.clone(),
        ]);
    }
    if open > 0 {
        printer.table(&table);
    }
    if incomplete {
        let difference = items.open().map(|(_, item)| item.here + item.there).sum::<i128>() + items.unexplained();
        printer.line(format!("  the ledgers, which include the lost postings, differ by {} yuan", yuan(difference)));
    } else if items.unexplained() != 0 {
        printer.line(format!(
            "  {} yuan of the difference is older: run it again with an earlier --since",
            yuan(items.unexplained())
        ));
    }
}
