//! CDR receipts from billing (回执, accounting 1.6), received over HTTP or through the inbox.

use mpss_domain::command::{RecordCdrFiles, RecordCdrReceipt};
use mpss_domain::{Command, Refusal, Reply};
use mpss_formats::Fault;
use mpss_formats::receipt::{Receipt, RejectedRecord};

use crate::accounting::import::ImportError;
use crate::caller::{Caller, CallerRequest};
use crate::context::Context;
use crate::request_error::{RequestError, accepted};

/// Maximum size of a receipt, in bytes.
pub const RECEIPT_BYTES_MAX: usize = 16 << 20;
/// Byte budget for all rejections of one receipt, which keeps the whole command below 1 MiB.
const REJECTIONS_BYTES_MAX: usize = 1_000_000;
/// Maximum encoded size of a rejection, excluding its reason.
const NUMBER_BYTES: usize = 12;
/// Maximum bytes kept of one rejection's code and message.
const REASON_BYTES_MAX: usize = 400;

/// Records a receipt, and returns the reply and the parsed receipt. `file` is the file number from the request, if any.
///
/// # Errors
/// [`Refusal::CdrFileNotFound`]; [`Refusal::ReceiptMismatch`], with the position if this node can determine it.
pub async fn record(
    context: &Context,
    request: &CallerRequest,
    file: Option<u64>,
    bytes: &[u8],
) -> Result<(Reply, Receipt), ImportError> {
    let (parsed, mismatch_at) = (Receipt::parse(bytes), |fault| ImportError::At(Refusal::ReceiptMismatch, fault));
    let number = match (file, &parsed) {
        (Some(number), _) => number,
        (None, parsed) => parsed.as_ref().map_err(|fault| mismatch_at(fault.clone()))?.file_number,
    };
    let row =
        context.replica.read_linearizable(|state| state.cdr_file(number).map(|row| (row.file, row.rendered))).await;
    let (header, recorded) = row.map_err(RequestError::from)?.ok_or(RequestError::refused(Refusal::CdrFileNotFound))?;
    let (receipt, rendered) = (parsed.map_err(mismatch_at)?, super::digest(context, number).await?);
    // After a loss, billing may have another version of the file than the one whose digest is recorded.
    let is_of_file =
        receipt.sha256 == rendered.sha256 || receipt.sha256 == super::current_digest(context, header).await?.0.sha256;
    let out_of_range =
        receipt.rejected.iter().position(|row| !(header.first..=header.last()).contains(&row.cdr_number));
    let counted = receipt.accepted.checked_add(receipt.rejected.len() as u64);
    let fault = |line, column: &str, reason| Some(Fault { line, column: column.to_owned(), reason });
    let mismatch = match out_of_range {
        _ if receipt.province != header.province.code() => fault(1, "province", format!("this is {}", header.province)),
        _ if receipt.file_number != number => fault(1, "file_number", format!("it was sent for file {number}")),
        _ if !is_of_file => fault(1, "sha256", "the SHA-256 does not match the file".to_owned()),
        _ if counted != Some(header.records) => {
            fault(1, "accepted", format!("the file has {} records", header.records))
        }
        Some(index) => fault(index as u64 + 2, "cdr_number", "the file has no such record".to_owned()),
        None => None,
    };
    if let Some(fault) = mismatch {
        return Err(mismatch_at(fault));
    }
    if recorded.is_none() {
        // The receipt arrived before the digest was recorded. The node proposes the digest as itself, not as the
        // caller.
        let digest = Command::RecordCdrFiles(RecordCdrFiles { rendered: vec![(number, rendered)], pushed: 0 });
        context.propose(&CallerRequest::without_id(Caller::ANONYMOUS), digest).await?;
    }
    let rejected = shortened(&receipt.rejected);
    let command = RecordCdrReceipt { file: number, sha256: rendered.sha256, accepted: receipt.accepted, rejected };
    Ok((accepted(context.propose(request, Command::RecordCdrReceipt(Box::new(command))).await?)?, receipt))
}

/// Returns each rejected CDR number with its code and message, truncated so that all fit into one command.
fn shortened(rejected: &[RejectedRecord]) -> Vec<(u64, String)> {
    let budget = (REJECTIONS_BYTES_MAX / rejected.len().max(1)).saturating_sub(NUMBER_BYTES).min(REASON_BYTES_MAX);
    let reason = |row: &RejectedRecord| {
        let reason = format!("{} {}", row.code, row.text).replace(char::is_control, " ");
        let end = (0..=budget.min(reason.len())).rfind(|end| reason.is_char_boundary(*end)).unwrap_or(0);
        reason[..end].trim_end().to_owned()
    };
    rejected.iter().map(|row| (row.cdr_number, reason(row))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejection_reasons_are_truncated_only_to_fit_one_command() {
        let row = |cdr_number| RejectedRecord { cdr_number, code: "E17".into(), text: "用户不存在".repeat(10) };
        let all: Vec<_> = (1..=20_000).map(row).collect();
        let short = shortened(&all);
        assert!(short.iter().map(|(_, reason)| reason.len() + NUMBER_BYTES).sum::<usize>() <= REJECTIONS_BYTES_MAX);
        assert!(short[0].1.starts_with("E17 用户不存在"));
        assert_eq!(shortened(&all[..3])[0].1, format!("E17 {}", all[0].text));
    }
}
