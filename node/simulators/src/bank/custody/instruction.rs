//! The bank's parser for `pain.001` credit transfer initiations. It shares no code with the platform's writer, so that
//! they cannot share a bug.

use mpss_domain::{Money, ProvinceId};
use roxmltree::{Document, Node};

use super::AMOUNT_FEN_MAX;

/// One file of payouts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Instruction {
    /// `MsgId`.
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
}

impl Instruction {
    /// Parses a file and verifies its transaction count and control sum.
    ///
    /// # Errors
    /// A message that names the invalid element.
    pub fn read(file: &str) -> Result<Self, String> {
        let document = Document::parse(file).map_err(|error| format!("no XML: {error}"))?;
        let initiation = descendant(document.root_element(), "CstmrCdtTrfInitn")?;
        let transfers = initiation.descendants().filter(|node| node.has_tag_name("CdtTrfTxInf"));
        let payouts: Vec<_> = transfers.map(Payout::read).collect::<Result<_, _>>()?;
        if text(initiation, "GrpHdr/NbOfTxs")?.parse() != Ok(payouts.len()) {
            return Err(format!("GrpHdr/NbOfTxs: the file has {}", payouts.len()));
        }
        let sum: i128 = payouts.iter().map(|payout| i128::from(payout.amount.as_fen())).sum();
        if text(initiation, "GrpHdr/CtrlSum").is_ok_and(|stated| fen(stated).map(i128::from) != Some(sum)) {
            return Err(format!("GrpHdr/CtrlSum: the file has {sum} fen"));
        }
        Ok(Self { id: text(initiation, "GrpHdr/MsgId")?.to_owned(), payouts })
    }
}

impl Payout {
    fn read(transfer: Node<'_, '_>) -> Result<Self, String> {
        let reference = text(transfer, "PmtId/EndToEndId")?;
        let is_yuan = descendant(transfer, "Amt/InstdAmt")?.attribute("Ccy") == Some("CNY");
        let amount = fen(text(transfer, "Amt/InstdAmt")?).filter(|fen| is_yuan && (1..=AMOUNT_FEN_MAX).contains(fen));
        let account = text(transfer, "CdtrAcct/Id/Othr/Id").or_else(|_| text(transfer, "CdtrAcct/Id/IBAN"))?;
        Ok(Self {
            reference: reference.to_owned(),
            name: text(transfer, "Cdtr/Nm")?.to_owned(),
            account: account.to_owned(),
            amount: Money::fen(amount.ok_or_else(|| format!("Amt/InstdAmt of {reference}: CNY above 0, two places"))?),
        })
    }

    /// Returns the province whose code starts a 16-digit payout reference (accounting 5.6).
    pub(super) fn province(&self) -> Option<ProvinceId> {
        self.reference.get(..2).filter(|_| self.reference.len() == 16)?.parse().ok()
    }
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
