//! Reconciliation after the scripted day: debits equal credits in each province, clearing between provinces nets to
//! zero, replicas agree, and balances and SMS counts are as the script expects.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use mpss_api_types::{fen, yuan};
use mpss_domain::ProvinceId;

use super::nation::LOOK_PAUSE;
use super::stage::Stage;
use crate::command_line::{Align, Failure, Paint, Table};
use crate::launcher::{Books, Ledgers};

/// Timeout for pending work to complete: queued reversals, SMS and webhooks.
const REST_MAX: Duration = Duration::from_secs(20);

/// The result of one round of checks.
#[derive(Default)]
struct Sight {
    ledgers: Ledgers,
    accounts: Vec<String>,
    orders: Vec<String>,
    texts: Vec<String>,
    texts_seen: u64,
}

impl Sight {
    fn wrong(&self) -> Vec<String> {
        [self.ledgers.violations(), self.accounts.clone(), self.orders.clone(), self.texts.clone()].concat()
    }
}

/// Waits until all checks pass or time out, prints the trial balances and the results, and returns the violations.
pub(crate) async fn prove(stage: &mut Stage<'_>) -> Result<Vec<String>, Failure> {
    let give_up = Instant::now() + REST_MAX;
    let sight = loop {
        let sight = look(stage).await?;
        // After a fatal error, pending work does not complete.
        if sight.wrong().is_empty() || Instant::now() > give_up || stage.nation.fatal().is_some() {
            break sight;
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    };
    let ledgers = &sight.ledgers;
    let digests = [ledgers.diverged.as_slice(), ledgers.lagging.as_slice()].concat();
    print_books(stage, &ledgers.books);
    stage.scene("核对", "Reconciliation");
    let (provinces, wallets, orders) = (ledgers.books.len(), stage.wallets.len(), stage.orders.len());
    let pairs = provinces * provinces.saturating_sub(1) / 2;
    let proofs = [
        (format!("debits equal credits in each of {provinces} books"), &ledgers.unbalanced),
        (format!("clearing nets to zero for each of {pairs} pairs of provinces"), &ledgers.clearing),
        (format!("{} replicas agree: one digest at one log position in each province", ledgers.replicas), &digests),
        (format!("{wallets} accounts have the expected balance to the fen"), &sight.accounts),
        (format!("{orders} paid orders are final, none is open"), &sight.orders),
        (format!("{} SMS reached {wallets} subscribers, none missing, none extra", sight.texts_seen), &sight.texts),
    ];
    for (proof, wrong) in proofs {
        let printer = stage.printer();
        let (mark, paint) = if wrong.is_empty() { ("✓", Paint::Good) } else { ("✗", Paint::Bad) };
        let mark = printer.paint(paint, mark);
        printer.line(format!("  {mark} {proof}"));
        for what in wrong {
            let what = printer.paint(Paint::Bad, what);
            printer.line(format!("      {what}"));
        }
    }
    let mut wrong = sight.wrong();
    wrong.extend(stage.nation.fatal());
    Ok(wrong)
}

async fn look(stage: &Stage<'_>) -> Result<Sight, Failure> {
    let mut sight = Sight { ledgers: Ledgers::read(&stage.nation).await, ..Sight::default() };
    for (msisdn, wallet) in &stage.wallets {
        let path = format!("/v1/accounts/{}", wallet.account);
        let answer = stage.caller.get(&stage.doors(wallet.home), &path).await?;
        if fen(answer.text("balance")) != Some(wallet.balance) {
            let (must, is) = (yuan(wallet.balance), answer.text("balance"));
            sight.accounts.push(format!("{msisdn} has a balance of {is}, expected {must}"));
        }
        let path = format!("/simulator/sms/{msisdn}");
        let answer = stage.caller.get(&[stage.nation.sms_url()], &path).await?;
        let received = answer.body["received"].as_u64().unwrap_or_default();
        sight.texts_seen += received;
        if received != wallet.texts {
            sight.texts.push(format!("{msisdn} received {received} SMS, expected {}", wallet.texts));
        }
    }
    for order in &stage.orders {
        const FINAL: [&str; 4] = ["delivered", "reversed", "partly_refunded", "refunded"];
        let answer = stage.caller.get(&stage.doors(order.place), &format!("/v1/orders/{}", order.id)).await?;
        if !FINAL.contains(&answer.text("status")) {
            sight.orders.push(format!("order {} is {answer}", order.id));
        }
    }
    Ok(sight)
}

fn print_books(stage: &mut Stage<'_>, books: &BTreeMap<ProvinceId, Books>) {
    stage.scene("账簿", "The books (yuan; debit balances positive, credit balances negative)");
    let names: Vec<String> = books.keys().map(|province| format!("{} {province}", province.name_zh())).collect();
    let mut columns = vec![("account", Align::Left)];
    columns.extend(names.iter().map(|name| (name.as_str(), Align::Right)));
    let mut table = Table::new(&columns);
    let kind = |name: &str| if name.starts_with("sp_payable:") { "sp_payable".to_owned() } else { name.to_owned() };
    let rows: BTreeSet<String> = books.values().flat_map(|books| books.lines.keys()).map(|name| kind(name)).collect();
    for row in rows {
        let mut cells = vec![row.clone()];
        cells.extend(books.values().map(|books| {
            let has = books.lines.keys().any(|name| kind(name) == row);
            if has { yuan(books.balance(|name| kind(name) == row)) } else { "·".to_owned() }
        }));
        table.row(cells);
    }
    for (name, side) in [("debits", 0), ("credits", 1)] {
        let mut cells = vec![name.to_owned()];
        cells.extend(books.values().map(|books| yuan(if side == 0 { books.debits } else { books.credits })));
        table.row(cells);
    }
    let mut cells = vec!["log position".to_owned()];
    cells.extend(books.values().map(|books| books.index.to_string()));
    table.row(cells);
    stage.printer().table(&table);
}
