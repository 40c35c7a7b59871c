//! The bank's parser for payout files, in `pain.001` or CSV. It shares no code with the platform's writer, so that they
//! cannot share a bug.

use std::collections::BTreeSet;

use mpss_domain::{BusinessDay, Money};
use roxmltree::{Document, Node};

use super::AMOUNT_FEN_MAX;

/// One file of payouts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Instruction {
    /// `MsgId`; for CSV, the first reference.
    pub id: String,
    /// Its transfers, in order.
    pub payouts: Vec<Payout>,
}

/// One transfer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Payout {
    /// `EndToEndId`: the payout reference.
    pub reference: String,
    /// The payee's name.
    pub name: String,
    /// The payee's account number.
    pub account: String,
    /// The amount; always positive.
    pub amount: Money,
    /// Remittance information.
    pub note: String,
    /// The payer's name, which a CSV file does not state.
    pub debtor: Option<String>,
    /// Number of the account to debit.
    pub debtor_account: String,
    /// Requested execution date.
    pub requested_day: BusinessDay,
}

impl Instruction {
    /// Parses a file and verifies its fields, transaction counts and control sums.
    ///
    /// # Errors
    /// A message that names the invalid element or column.
    pub fn read(file: &str) -> Result<Self, String> {
        let file = file.trim_start_matches('\u{feff}');
        let instruction = if file.starts_with('<') { Self::read_pain001(file)? } else { Self::read_csv(file)? };
        let is_code = |text: &str, length_max: usize| {
            (1..=length_max).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
        };
        let mut references = BTreeSet::new();
        for Payout { reference, name, account, amount, .. } in &instruction.payouts {
            let checks = [
                (is_code(reference, 16), "the reference must be 1 to 16 letters or digits"),
                (references.insert(reference.clone()), "the reference is repeated"),
                (is_code(account, 34), "the account must be 1 to 34 letters or digits"),
                (!name.is_empty(), "the name is empty"),
                ((1..=AMOUNT_FEN_MAX).contains(&amount.as_fen()), "the amount must be positive, of up to 14 digits"),
            ];
            if let Some((_, reason)) = checks.into_iter().find(|(holds, _)| !holds) {
                return Err(format!("payout {reference}: {reason}"));
            }
        }
        if references.is_empty() { Err("the file has no payout".to_owned()) } else { Ok(instruction) }
    }

    fn read_pain001(file: &str) -> Result<Self, String> {
        let document = Document::parse(file).map_err(|error| format!("no XML: {error}"))?;
        let initiation = descendant(document.root_element(), "CstmrCdtTrfInitn")?;
        let mut payouts = Vec::new();
        for group in initiation.children().filter(|node| node.has_tag_name("PmtInf")) {
            let first = payouts.len();
            for transfer in group.children().filter(|node| node.has_tag_name("CdtTrfTxInf")) {
                payouts.push(read_transfer(group, transfer)?);
            }
            check_totals(group, &payouts[first..])?;
        }
        // Of the four totals, only this one is mandatory.
        text(initiation, "GrpHdr/NbOfTxs")?;
        check_totals(descendant(initiation, "GrpHdr")?, &payouts)?;
        Ok(Self { id: text(initiation, "GrpHdr/MsgId")?.to_owned(), payouts })
    }

    fn read_csv(file: &str) -> Result<Self, String> {
        let mut reader = csv::Reader::from_reader(file.as_bytes());
        let header = reader.headers().map_err(|error| error.to_string())?.clone();
        let mut payouts = Vec::new();
        for (line, row) in (2_u64..).zip(reader.records()) {
            let row = row.map_err(|error| error.to_string())?;
            let field = |column: &str| {
                let found = header.iter().position(|name| name == column).and_then(|at| row.get(at));
                found.map(str::to_owned).ok_or_else(|| format!("the column {column} is missing"))
            };
            let amount_fen = field("amount_fen")?.parse::<i64>();
            payouts.push(Payout {
                reference: field("reference")?,
                name: field("name")?,
                account: field("account")?,
                amount: Money::fen(amount_fen.map_err(|_| format!("line {line}, amount_fen: expected an integer"))?),
                note: field("note").unwrap_or_default(),
                debtor: None,
                debtor_account: field("from_account")?,
                requested_day: field("pay_on")?.parse().map_err(|_| format!("line {line}, pay_on: expected a date"))?,
            });
        }
        Ok(Self { id: payouts.first().map(|first| first.reference.clone()).unwrap_or_default(), payouts })
    }
}

fn read_transfer(group: Node<'_, '_>, transfer: Node<'_, '_>) -> Result<Payout, String> {
    let reference = text(transfer, "PmtId/EndToEndId")?;
    let is_yuan = descendant(transfer, "Amt/InstdAmt")?.attribute("Ccy") == Some("CNY");
    let amount = fen(text(transfer, "Amt/InstdAmt")?).filter(|_| is_yuan);
    let date = text(group, "ReqdExctnDt/Dt").or_else(|_| text(group, "ReqdExctnDt"))?;
    Ok(Payout {
        reference: reference.to_owned(),
        name: text(transfer, "Cdtr/Nm")?.to_owned(),
        account: account_number(transfer, "CdtrAcct")?,
        amount: Money::fen(amount.ok_or_else(|| format!("Amt/InstdAmt of {reference}: CNY with up to two places"))?),
        note: text(transfer, "RmtInf/Ustrd").unwrap_or_default().to_owned(),
        debtor: Some(text(group, "Dbtr/Nm")?.to_owned()),
        debtor_account: account_number(group, "DbtrAcct")?,
        requested_day: date.parse().map_err(|_| "ReqdExctnDt: expected a date".to_owned())?,
    })
}

/// Verifies the count and the control sum that `parent` states.
fn check_totals(parent: Node<'_, '_>, payouts: &[Payout]) -> Result<(), String> {
    let name = parent.tag_name().name();
    if text(parent, "NbOfTxs").is_ok_and(|stated| stated.parse::<usize>() != Ok(payouts.len())) {
        return Err(format!("{name}/NbOfTxs: the file has {}", payouts.len()));
    }
    let sum: i128 = payouts.iter().map(|payout| i128::from(payout.amount.as_fen())).sum();
    if text(parent, "CtrlSum").is_ok_and(|stated| fen(stated).map(i128::from) != Some(sum)) {
        return Err(format!("{name}/CtrlSum: the file has {sum} fen"));
    }
    Ok(())
}

fn account_number(from: Node<'_, '_>, element: &str) -> Result<String, String> {
    let iban = text(from, &format!("{element}/Id/IBAN"));
    iban.or_else(|_| text(from, &format!("{element}/Id/Othr/Id"))).map(str::to_owned)
}

fn descendant<'a, 'input>(from: Node<'a, 'input>, path: &str) -> Result<Node<'a, 'input>, String> {
    let found = path.split('/').try_fold(from, |node, name| node.children().find(|child| child.has_tag_name(name)));
    found.ok_or_else(|| format!("{path} is missing"))
}

fn text<'a>(from: Node<'a, '_>, path: &str) -> Result<&'a str, String> {
    descendant(from, path)?.text().map(str::trim).ok_or_else(|| format!("{path} is empty"))
}

/// Parses yuan with at most two decimal places into fen.
fn fen(yuan: &str) -> Option<i64> {
    let (whole, positions) = yuan.split_once('.').unwrap_or((yuan, ""));
    (positions.len() <= 2).then(|| format!("{whole}{positions:0<2}").parse().ok())?
}
