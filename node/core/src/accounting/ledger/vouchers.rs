//! The voucher export (记账凭证). Every voucher balances, and a complete file equals the trial balance of its period.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _};
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::memos::MemoKind;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{BusinessDay, JournalRecord, LedgerAccount, Money, RecordPosition, Refusal, State};
use mpss_formats::voucher::{Voucher, VoucherLayout, VoucherWriter};

use super::balances::{self, PeriodLine};
use super::period::{Period, PeriodUnit};
use super::scan::{self, RecordSink};
use crate::accounting::csv_writer::{Download, Field};
use crate::accounting::journal::JournalError;
use crate::accounting::reports::from_journal::{describe, posting_day};
use crate::context::Context;
use crate::request_error::RequestError;

/// The maker of automatic postings. A user's name has no capitals.
const PLATFORM: &str = "MPSS";

/// The level of detail of a voucher file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    /// One voucher for each transaction.
    Detail,
    /// The debits and credits of each account, in one voucher for each unit or for the whole period.
    Summary(Option<PeriodUnit>),
}

/// The parameters of an export.
#[derive(Debug, Clone)]
pub struct Export {
    /// The days, none of which is in the future.
    pub period: Period,
    /// The level of detail.
    pub level: Level,
    /// `true` to begin with a voucher of the opening balances, dated the day before the period.
    pub has_opening: bool,
    /// The file format.
    pub layout: VoucherLayout,
}

/// Returns the definitions of all voucher layouts, by name.
#[must_use]
pub fn layouts(state: &State) -> BTreeMap<String, &str> {
    let mut all: BTreeMap<_, _> = state.voucher_layouts().map(|(name, text)| (name.to_string(), text)).collect();
    for &(name, text) in VoucherLayout::BUILT_IN {
        all.entry(name.to_owned()).or_insert(text);
    }
    all
}

/// Returns the voucher layout called `name`.
///
/// # Errors
/// [`Refusal::LayoutUnknown`].
pub fn layout(state: &State, name: &str) -> Result<VoucherLayout, Refusal> {
    layouts(state).get(name).and_then(|text| VoucherLayout::parse(text).ok()).ok_or(Refusal::LayoutUnknown)
}

/// Generates a voucher file as of `state`.
///
/// # Errors
/// [`RequestError::Unavailable`] while this node repairs records of the period; [`RequestError::RecordLost`] if they are
/// lost.
pub async fn export(context: &Context, state: Arc<State>, export: Export) -> Result<Download, RequestError> {
    let Export { period, level, has_opening, layout } = export;
    let lines = balances::of_period(context, &state, period).await?;
    let mut file =
        VoucherFile { state: state.clone(), is_chinese: layout.is_chinese(), writer: VoucherWriter::new(layout) };
    if has_opening {
        file.write_totals("opening_balance", period, period.day_before(), &lines, |line| [line.opening, 0]);
    }
    if let Level::Summary(unit) = level {
        let parts = balances::by_unit(context, &state, period, unit).map_ok(move |(part, lines)| {
            file.write_totals("summary", part, part.to, &lines, movement);
            Bytes::from(file.writer.take())
        });
        return Ok(parts.boxed());
    }
    let positions = scan::positions(context, &state, period).await?;
    let unwritten = lines.into_iter().map(|line| (line.account.clone(), line)).collect();
    Ok(scan::download(
        context,
        positions,
        DetailFile { file, period, unwritten, index: 0, pending: Vec::new(), settled_with: BTreeMap::new() },
    ))
}

const fn movement(line: &PeriodLine) -> [i128; 2] {
    [line.debit, -line.credit]
}

struct VoucherFile {
    state: Arc<State>,
    is_chinese: bool,
    writer: VoucherWriter,
}

impl VoucherFile {
    fn description(&self, reason: &str, detail: &str) -> String {
        let label = if self.is_chinese { chinese(reason) } else { reason };
        format!("{} {detail}", label.replace('_', " "))
    }

    fn write_totals(
        &mut self,
        reason: &'static str,
        Period { from, to }: Period,
        day: BusinessDay,
        lines: &[PeriodLine],
        amounts: fn(&PeriodLine) -> [i128; 2],
    ) {
        let state = &self.state;
        let lines = lines.iter().flat_map(|line| amounts(line).map(|fen| (state.chart_account(&line.account), fen)));
        // The totals of the open day still change, so they must not pass for final ones.
        let suffix = if day == state.open_day() { format!("-at-{}", state.index()) } else { String::new() };
        let voucher = Voucher {
            day,
            id: format!("V{}-{reason}-{from}-{to}{suffix}", state.province()),
            reason,
            description: self.description(reason, &format!("{from}/{to}")),
            maker: PLATFORM.to_owned(),
            lines: lines.collect(),
            ..Voucher::default()
        };
        self.writer.write(voucher);
    }
}

struct DetailFile {
    file: VoucherFile,
    period: Period,
    /// The movement of each account that no voucher has covered yet.
    unwritten: BTreeMap<String, PeriodLine>,
    /// Index of the current log entry.
    index: u64,
    /// Its vouchers with their counterparties. Their makers, memos and settlements may follow.
    pending: Vec<(RecordPosition, Voucher, Option<Counterparty>)>,
    /// The counterparties of its settlements, by id. The state does not retain old settlements.
    settled_with: BTreeMap<String, Counterparty>,
}

impl DetailFile {
    fn flush(&mut self) {
        let settled_with = std::mem::take(&mut self.settled_with);
        for (_, mut voucher, party) in self.pending.drain(..) {
            if let Some(party) = settled_with.get(&voucher.reference).or(party.as_ref()) {
                let sp = if let Counterparty::Sp(sp) = party { self.file.state.sp(*sp) } else { None };
                voucher.description.push(' ');
                voucher.description.push_str(&sp.map_or_else(|| party.to_string(), |sp| sp.name.clone()));
            }
            for (row, fen) in &voucher.lines {
                if let Some(line) = self.unwritten.get_mut(&row.account) {
                    *(if *fen > 0 { &mut line.debit } else { &mut line.credit }) -= fen.abs();
                }
            }
            self.file.writer.write(voucher);
        }
    }
}

impl RecordSink for DetailFile {
    fn add(&mut self, record: &JournalRecord) {
        let position = record.position;
        if std::mem::replace(&mut self.index, position.index()) != position.index() {
            self.flush();
        }
        let state = &self.file.state;
        match &record.body {
            JournalBody::Posted { reason, postings, .. } => {
                let manual = if let PostingReason::JournalEntry(id) = reason { state.journal_entry(*id) } else { None };
                let (reason, Field::Trusted(reference) | Field::Untrusted(reference)) = describe(reason);
                let label = match reason {
                    "parked" | "adjustment" => suspense_label(postings).unwrap_or(reason),
                    "settlement" => settlement_label(postings).unwrap_or(reason),
                    _ => reason,
                };
                let lines = postings
                    .iter()
                    .map(|(account, amount)| (state.chart_account(&account.to_string()), i128::from(amount.as_fen())));
                let voucher = Voucher {
                    day: posting_day(record),
                    id: format!("V{}-{}-{}", state.province(), position.index(), position.offset()),
                    reason,
                    description: manual
                        .map_or_else(|| self.file.description(label, &reference), |entry| entry.memo.clone()),
                    reference,
                    maker: PLATFORM.to_owned(),
                    checker: String::new(),
                    lines: lines.collect(),
                };
                let party = postings.iter().find_map(|(account, _)| owner_of(*account)).filter(|_| manual.is_none());
                self.pending.push((position, voucher, party));
            }
            JournalBody::SettledFor(row) => {
                self.settled_with.insert(row.id.to_string(), row.counterparty.clone());
            }
            // The memos of cash application precede their postings; all others directly follow theirs.
            JournalBody::MemoIssued(_, memo)
                if !matches!(memo.kind, MemoKind::OnAccount | MemoKind::DuplicatePayout) =>
            {
                if let Some((_, voucher, party)) = self.pending.last_mut() {
                    let label = if self.file.is_chinese { memo.kind.labels().0 } else { memo.kind.name() };
                    voucher.description = self.file.description(label, &voucher.reference);
                    *party = Some(memo.counterparty.clone());
                }
            }
            JournalBody::PostedBy { from, maker, checker } => {
                for (_, voucher, _) in self.pending.iter_mut().rev().take_while(|(position, ..)| *position >= *from) {
                    if maker != "node" {
                        voucher.maker.clone_from(maker);
                    }
                    voucher.checker.clone_from(checker);
                }
            }
            _ => {}
        }
    }

    fn finish(&mut self, is_incomplete: bool) -> Result<(), JournalError> {
        self.flush();
        let rest: Vec<_> = self.unwritten.values().filter(|line| movement(line) != [0, 0]).cloned().collect();
        if let Some(line) = rest.first().filter(|_| !is_incomplete) {
            tracing::error!(?line, "the postings in the journal differ from the trial balance");
            return Err(JournalError::Unreadable(format!("the postings of {} differ from its balance", line.account)));
        }
        self.file.write_totals("record_lost", self.period, self.period.to, &rest, movement);
        Ok(())
    }

    fn take_bytes(&mut self) -> Bytes {
        self.file.writer.take().into()
    }
}

/// Names a posting to or from suspense after its contra account, because every statement entry passes through suspense.
fn suspense_label(postings: &[(LedgerAccount, Money)]) -> Option<&'static str> {
    Some(match postings.iter().map(|(account, _)| account).find(|account| **account != LedgerAccount::Suspense) {
        Some(LedgerAccount::SettlementAccount | LedgerAccount::CustodyAccount(_)) => "statement_entry",
        Some(LedgerAccount::BankCharges) => "bank_charges",
        Some(LedgerAccount::InterestIncome) => "interest",
        Some(LedgerAccount::OwnFunds) => "own_funds",
        Some(LedgerAccount::ReceiptsReturning) => "receipt_return",
        Some(LedgerAccount::WrittenOff) => "write_off",
        _ => return None,
    })
}

/// Names the step of a settlement after the accounts that it debits and credits.
fn settlement_label(postings: &[(LedgerAccount, Money)]) -> Option<&'static str> {
    use LedgerAccount::{
        CashInTransit, ClaimsPayable, OwnFunds, PayoutsInFlight, ReceiptsReturning, SpPayable, SpReserve, Suspense,
    };
    let &[(first, amount), (second, _)] = postings else { return None };
    let accounts = if amount.is_positive() { (first, second) } else { (second, first) };
    Some(match accounts {
        (_, SpReserve(_)) => "reserve_withheld",
        (SpReserve(_), _) => "reserve_released",
        (Suspense | CashInTransit, PayoutsInFlight) => "payout_undone",
        (OwnFunds, PayoutsInFlight) => "fee_sweep",
        (_, PayoutsInFlight) => "payout_approved",
        (PayoutsInFlight, CashInTransit) => "payout_result_recorded",
        (PayoutsInFlight, Suspense) => "payout_paid",
        (PayoutsInFlight, _) => "debt_deducted",
        (Suspense, CashInTransit) | (CashInTransit, Suspense) => "cash_in_transit",
        (CashInTransit, _) | (Suspense, SpPayable(_) | OwnFunds | ReceiptsReturning | ClaimsPayable) => {
            "payout_returned"
        }
        (Suspense, _) => "settlement_received",
        (_, Suspense | CashInTransit) => "payment_corrected",
        _ => return None,
    })
}

/// Returns the counterparty to which an account belongs.
fn owner_of(account: LedgerAccount) -> Option<Counterparty> {
    use LedgerAccount::{BankClearing, DueFrom, DueTo, DueToUpp, PrizePool, ProvinceClearing, RailClearing, SpPayable};
    Some(match account {
        SpPayable(sp) | PrizePool(sp) => Counterparty::Sp(sp),
        DueTo(province) | DueFrom(province) | ProvinceClearing(province) => Counterparty::Province(province),
        RailClearing(rail) => Counterparty::of_rail(rail),
        BankClearing(bank) => Counterparty::NamedBank(bank),
        DueToUpp => Counterparty::Upp,
        LedgerAccount::CorporateReceivable(payer)
        | LedgerAccount::CorporatePrepaid(payer)
        | LedgerAccount::CorporateBonus(payer) => Counterparty::Corporate(payer),
        _ => return None,
    })
}

fn chinese(reason: &str) -> &str {
    match reason {
        "purchase" => "消费",
        "clearing" => "异地消费",
        "reversal" => "冲正",
        "refund" => "退款",
        "top_up" => "充值",
        "pay_out" => "余额提现",
        "transfer" => "转账",
        "transfer_returned" => "转账退回",
        "call" => "通道确认",
        "award" => "派奖",
        "prize_pool" => "奖池划转",
        "parked" => "挂账",
        "statement_entry" => "银行流水",
        "receipt_return" => "误入款退回",
        "bank_charges" => "银行手续费",
        "interest" => "存款利息",
        "own_funds" => "自有资金",
        "write_off" => "核销",
        "adjustment" => "调账",
        "settlement" => "结算",
        "reserve_withheld" => "计提风险准备金",
        "reserve_released" => "转出风险准备金",
        "payout_undone" => "冲回付款",
        "fee_sweep" => "手续费划转",
        "payout_approved" => "结算款转待付",
        "payout_result_recorded" => "登记出款结果",
        "payout_paid" => "支付结算款",
        "debt_deducted" => "抵扣欠款",
        "cash_in_transit" => "结转在途资金",
        "payout_returned" => "退汇",
        "settlement_received" => "收到结算款",
        "payment_corrected" => "收付款更正",
        "share" => "分成",
        "fee" => "计提手续费",
        "file_fees" => "通道手续费",
        "positions" => "省际清算",
        "output_vat" => "计提销项税额",
        "year_end" => "结转本年损益",
        "bill_credit" => "集团代付话费",
        "collection" => "集团托收",
        "prepayment" => "集团预存款",
        "bonus" => "预存优惠",
        "migration" => "迁入期初余额",
        "opening_balance" => "期初余额",
        "summary" => "汇总凭证",
        "record_lost" => "丢失记录汇总",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::{LedgerAccount, Money, chinese, settlement_label, suspense_label};

    #[test]
    fn settlement_posting_is_described_by_its_step() {
        use LedgerAccount::{AgentCash, OwnFunds, PayoutsInFlight, Suspense};
        for (first, second, fen, expected) in [
            (AgentCash, PayoutsInFlight, 1, "结算款转待付"),
            (OwnFunds, PayoutsInFlight, 1, "手续费划转"),
            (Suspense, PayoutsInFlight, -1, "支付结算款"),
            (Suspense, AgentCash, 1, "收到结算款"),
        ] {
            let postings = [(first, Money::fen(fen)), (second, Money::fen(-fen))];
            assert_eq!(settlement_label(&postings).map(chinese), Some(expected));
        }
    }

    #[test]
    fn suspense_posting_is_described_by_its_contra_account() {
        let amount = Money::fen(1500);
        for (account, expected) in [
            (LedgerAccount::SettlementAccount, "银行流水"),
            (LedgerAccount::BankCharges, "银行手续费"),
            (LedgerAccount::WrittenOff, "核销"),
            (LedgerAccount::AgentCash, "挂账"),
        ] {
            let label = suspense_label(&[(LedgerAccount::Suspense, -amount), (account, amount)]);
            assert_eq!(chinese(label.unwrap_or("parked")), expected);
        }
    }
}
