//! Payout instruction files for the bank (出款指令, accounting 5.6). Only this module decrypts payout account numbers.
//! Files are not stored: they are rendered from rows and log times, so every node produces the same bytes.

use mpss_domain::accounting::settlement::{PayoutFile, PayoutFormat};
use mpss_domain::command::RecordPayoutFile;
use mpss_domain::{Command, PayoutFileId, Refusal, State};
use mpss_formats::payout::{self, Account, Batch, Payout};
use mpss_secrets::certificate::AccountingKey;
use sha2::{Digest, Sha256};

use crate::caller::{Caller, CallerRequest};
use crate::context::Context;
use crate::request_error::{RequestError, accepted};

/// Renders a payout file, and returns it once its SHA-256 is in the log. The caller must have checked `payout.release`.
///
/// # Errors
/// [`Refusal::SettlementNotFound`]; [`Refusal::PayoutsHeld`]; [`RequestError::Unavailable`] if this node cannot decrypt
/// an account number, or if the bytes differ from those served before.
pub async fn render(context: &Context, state: &State, id: PayoutFileId) -> Result<Vec<u8>, RequestError> {
    let file = state.payout_file(id).ok_or(RequestError::refused(Refusal::SettlementNotFound))?;
    state.check_payouts_released().map_err(RequestError::refused)?;
    let bytes = encode(context, state, file)?;
    let sha256: [u8; 32] = Sha256::digest(&bytes).into();
    if file.sha256 == Some(sha256) {
        return Ok(bytes);
    }
    // The digest is proposed by the node itself, not on behalf of the caller.
    let record = Command::RecordPayoutFile(RecordPayoutFile { file: id, sha256 });
    let reply = context.propose(&CallerRequest::without_id(Caller::ANONYMOUS), record).await;
    let reply = accepted(reply.map_err(|error| RequestError::Unavailable(error.to_string()))?)?;
    if context.replica.read_at(reply.index, |state| state.payout_file(id)?.sha256).await? != Some(sha256) {
        return Err(RequestError::Unavailable(format!(
            "{id} as rendered by this node does not match the digest in the log"
        )));
    }
    Ok(bytes)
}

/// Returns the detached signature of the file that [`render`] returns. The caller must have checked `payout.release`.
///
/// # Errors
/// Those of [`render`]; [`RequestError::Unavailable`] if `accounting.sign_key` is not set.
pub async fn sign(context: &Context, state: &State, id: PayoutFileId) -> Result<[u8; 64], RequestError> {
    let bytes = render(context, state, id).await?;
    let key = AccountingKey::of(&context.settings)
        .ok_or_else(|| RequestError::Unavailable("accounting.sign_key is not set".to_owned()))?;
    Ok(key.sign_payout_file(&bytes))
}

fn encode(context: &Context, state: &State, file: &PayoutFile) -> Result<Vec<u8>, RequestError> {
    let not_found = || RequestError::refused(Refusal::SettlementNotFound);
    let mut decrypted = Vec::new();
    for reference in &file.payouts {
        let payout = state.payout(*reference).ok_or_else(not_found)?;
        let row = state.settlement(payout.settlement).ok_or_else(not_found)?;
        let (holder, account) = state.payout_account(&row.counterparty, payout.account).ok_or_else(not_found)?;
        let number = context.pins.as_ref().and_then(|safe| safe.decrypt_bank_account(holder, &account.number).ok());
        let number = number.ok_or_else(|| {
            RequestError::Unavailable(format!(
                "this node's vault.key cannot decrypt the payout account of {}",
                row.counterparty
            ))
        })?;
        let note = format!("{} {} {}", row.id, row.from_day, row.upto_day);
        decrypted.push((holder, &account.bank, number, payout, format!("{reference:016}"), note));
    }
    let payouts = decrypted.iter().map(|(name, bank, number, payout, reference, note)| Payout {
        to: Account { name, bank, number },
        amount_fen: payout.amount.as_fen().unsigned_abs(),
        pay_on: payout.execute_on,
        reference,
        note,
    });
    // The policy keeps the number as it was typed.
    let number = file.from.number.replace(char::is_whitespace, "");
    let batch = Batch {
        id: &file.id.to_string(),
        created_at: file.at,
        from: Account { name: &file.from.name, bank: &file.from.bank, number: &number },
        payouts: &payouts.collect::<Vec<_>>(),
    };
    match file.format {
        PayoutFormat::Pain001 => payout::pain001(&batch).map_err(|error| RequestError::Unavailable(error.to_string())),
        PayoutFormat::Csv => Ok(payout::csv(&batch)),
    }
}
