//! Manual corrections of finance staff: a stray receipt is returned, and a journal entry is reversed.

use mpss_client::Request;
use mpss_domain::command::{PostJournalEntry, ReverseJournalEntry};
use mpss_domain::{Command, LedgerAccount, Money, Outcome, State};
use mpss_formats::statement::Movement;
use mpss_partners::bank::Booking;
use serde_json::json;

use super::terms::BANK_NAME;
use crate::oracle::month::Failure;
use crate::workload::client::{Client, STAFF};

/// The sender of the stray receipt, and its remittance text.
const SENDER: &str = "某餐饮有限公司";
const PURPOSE: &str = "房租";

/// Has a stranger pay into the custody account, and has staff post an entry by mistake and reverse it.
pub(super) async fn make_mistakes(client: &Client) -> Result<(), Failure> {
    client.book(Booking::new(Movement::Received, Money::fen(77_701), SENDER, PURPOSE));
    let lines = vec![(LedgerAccount::FeeIncome, Money::yuan(1)), (LedgerAccount::OutputVat, -Money::yuan(1))];
    let mistake = PostJournalEntry { memo: "误记".to_owned(), lines };
    if let Outcome::ApprovalPending(entry) = client.execute(Command::PostJournalEntry(mistake)).await? {
        client.execute(Command::ReverseJournalEntry(ReverseJournalEntry { entry, memo: "冲销".to_owned() })).await?;
    }
    Ok(())
}

/// Returns the stray receipt to its sender, once a statement has shown it.
pub(super) async fn return_stray_receipt(client: &Client, state: &State) -> Result<(), Failure> {
    let mut entries = state.suspense_items().filter_map(|row| state.statement_entry(row.id));
    let found = entries.find(|entry| entry.line.note.contains(PURPOSE) && state.is_returnable(entry));
    let Some(id) = found.map(|entry| entry.id) else { return Ok(()) };
    drop(entries);
    let body = json!({
        "amount_fen": state.unapplied(id).as_fen(), "name": SENDER, "bank": BANK_NAME, "number": "6222000011112222",
        "note": "paid by mistake",
    });
    let request: Request = Request::post(format!("/v1/statement-entries/{id}/return"), body);
    client.call(STAFF, &request).await.map(drop)
}
