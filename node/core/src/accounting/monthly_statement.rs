//! Monthly statements (月度对账单, accounting 5.5) for a bookkeeper's spreadsheet: in Chinese, in yuan, and with a byte
//! order mark. A balance is positive if we owe it to a merchant, or if a channel owes it to us.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use futures::StreamExt as _;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::ClearingKind;
use mpss_domain::accounting::days::month_end::PartyMonth;
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::statistics::totals::{Total, TotalKey};
use mpss_domain::{BusinessDay, Money, State};

use super::csv_writer::{CsvWriter, Download, EMPTY, Field, optional, trusted, untrusted};
use super::journal::{self, EntryReader};
use super::statements::{Statement, StatementRow};
use super::totals;
use crate::context::Context;
use crate::request_error::RequestError;

const COLUMNS: &str = "日期 项目 流水号 订单号 说明 金额（元） 手续费（元） 净额（元） 余额（元）";
/// A month with more entries and memos sums its entries by day and kind, because a worksheet has 1,048,576 rows.
const ENTRIES_MAX: u64 = 1_000_000;

/// Exports the statement of the month that begins on `first_day` as CSV. That of the current month is provisional.
///
/// # Errors
/// The refusals of [`State::party_month`]; any error of [`journal::read`].
pub async fn csv(
    context: &Context,
    state: &State,
    party: &Counterparty,
    first_day: BusinessDay,
) -> Result<Download, RequestError> {
    Box::pin(csv_within(context, state, party, first_day, ENTRIES_MAX)).await
}

/// Like [`csv`], but lists the entries only if they and the memos are at most `entries_max`. Otherwise it reads the
/// daily totals and no entry.
///
/// # Errors
/// Same as [`csv`].
pub async fn csv_within(
    context: &Context,
    state: &State,
    party: &Counterparty,
    first_day: BusinessDay,
    entries_max: u64,
) -> Result<Download, RequestError> {
    let month = state.party_month(party, first_day).map_err(RequestError::refused)?;
    let stream = party.memo_stream();
    let last = state.party(party).map_or(0, |row| row.last_memo);
    let days = month.days.clone();
    let memos = journal::read(context, move |journal| journal::numbers_of_days(journal, stream, last, &days)).await?;
    let statement = Statement::of_days(context, state, party, month.days.clone()).await?;
    let mut writer = Box::new(MonthWriter {
        entries: EntryReader::numbered(context, party, statement.numbers.clone()),
        is_itemized: statement.entries() + (memos.end() + 1).saturating_sub(*memos.start()) <= entries_max,
        statement,
        month,
        memos,
        fees: None,
        csv: CsvWriter::new(COLUMNS),
        sums: BTreeMap::new(),
        balance: Money::ZERO,
    });
    if !writer.is_itemized {
        writer.read_totals(state).await?;
    }
    if writer.month.is_provisional {
        let day = *writer.month.days.end();
        let text = trusted(format!("本月尚未结束，数据截至 {day}，不作为开票依据"));
        writer.write(day, "暂定对账单", [EMPTY, EMPTY, text], [None; 4]);
    }
    writer.balance = writer.oriented(writer.month.opening.owed);
    writer.write(first_day, "期初余额", [EMPTY; 3], [None, None, None, Some(writer.balance)]);
    let head = writer.csv.take_with_bom();
    let rest = futures::stream::try_unfold(Some(writer), |writer| async move {
        let Some(mut writer) = writer else { return Ok::<_, RequestError>(None) };
        let has_more = writer.write_part().await?;
        Ok(Some((writer.csv.take(), has_more.then_some(writer))))
    });
    Ok(futures::stream::iter([Ok(head)]).chain(rest).boxed())
}

struct MonthWriter {
    statement: Statement,
    entries: EntryReader,
    month: PartyMonth,
    is_itemized: bool,
    /// Numbers of the memos that are left to write.
    memos: RangeInclusive<u64>,
    /// The fees written so far; `None` until the totals of the entries are written.
    fees: Option<Money>,
    csv: CsvWriter,
    /// Count, amount and net amount of the entries read so far.
    sums: BTreeMap<(BusinessDay, ClearingKind), (u64, Money, Money)>,
    balance: Money,
}

impl MonthWriter {
    /// Converts an amount that we owe to the sign of the statement.
    fn oriented(&self, owed: Money) -> Money {
        if self.statement.counterparty.is_seller() { owed } else { -owed }
    }

    /// Takes the sums from the daily totals, so that no entry is left to read.
    async fn read_totals(&mut self, state: &State) -> Result<(), RequestError> {
        let context = self.entries.context.clone();
        let party = self.statement.counterparty.clone();
        let own = party.key();
        let days = self.month.days.clone();
        let mut add = |_, key, total: Total| {
            if let TotalKey::Entries { party, day, kind } = key
                && party == own
            {
                let net = self.oriented(total.owed);
                let sums = self.sums.entry((day, kind)).or_default();
                *sums = (sums.0 + total.count.unsigned_abs(), sums.1 + total.amount, sums.2 + net);
            }
        };
        let is_incomplete = totals::for_each(&context, state, days, &mut add).await?;
        self.entries = EntryReader::numbered(&context, &party, RangeInclusive::new(1, 0));
        self.entries.lost = is_incomplete.into();
        Ok(())
    }

    /// Writes one chunk. Returns `false` after the last.
    async fn write_part(&mut self) -> Result<bool, RequestError> {
        let Some(part) = self.entries.next_part().await? else {
            let mut fees = self.fees.unwrap_or_else(|| self.write_totals());
            if !self.memos.is_empty() {
                fees += self.write_memos().await?;
                self.fees = Some(fees);
                return Ok(true);
            }
            fees += self.write_closing();
            self.write_reconciliation();
            if !self.month.is_provisional && !self.statement.counterparty.is_corporate() {
                self.write_invoice(fees);
            }
            self.write_settlements();
            return Ok(false);
        };
        for StatementRow { entry, order, title, net, .. } in self.statement.rows_of(&self.entries.context, part).await?
        {
            // A prize pool is not part of the balance.
            let Some(net) = net else { continue };
            let (amount, net) = (entry.kind.signed(entry.amount), self.oriented(net));
            let sums = self.sums.entry((entry.day, entry.kind)).or_default();
            *sums = (sums.0 + 1, sums.1 + amount, sums.2 + net);
            let text = match entry.their_id() {
                theirs if title.is_empty() => untrusted(&theirs),
                theirs if order.is_none() || theirs.is_empty() => untrusted(&title),
                reference => untrusted(&format!("{title}（商户订单号 {reference}）")),
            };
            let texts = [optional(entry.ours), optional(order), text];
            self.write_movement(entry.day, label(entry.kind), texts, amount, net);
        }
        Ok(true)
    }

    /// Writes the totals of the entries, and returns their fees.
    fn write_totals(&mut self) -> Money {
        let counted = |count: u64| [EMPTY, EMPTY, trusted(format!("{count} 笔"))];
        let mut totals = [(0, Money::ZERO, Money::ZERO); 3];
        for ((day, kind), (count, amount, net)) in std::mem::take(&mut self.sums) {
            if !self.is_itemized {
                self.write_movement(day, label(kind), counted(count), amount, net);
            }
            for index in [usize::from(amount.is_negative()), 2] {
                let total = &mut totals[index];
                *total = (total.0 + count, total.1 + amount, total.2 + net);
            }
        }
        let day = *self.month.days.end();
        for (item, (count, amount, net)) in ["收入小计", "退款及支出小计", "交易合计"].into_iter().zip(totals)
        {
            self.write(day, item, counted(count), [Some(amount), Some(amount - net), Some(net), None]);
        }
        totals[2].1 - totals[2].2
    }

    /// Writes one chunk of memos, and returns their fees.
    async fn write_memos(&mut self) -> Result<Money, RequestError> {
        let memos = journal::next_memos(&self.entries.context, &self.statement.counterparty, &mut self.memos).await?;
        let mut fees = Money::ZERO;
        for (at, memo) in memos {
            let (net, fee) = (self.oriented(memo.owed), self.oriented(-memo.fee));
            let texts = [trusted(memo.about), optional(memo.order), untrusted(&memo.reference)];
            self.write_movement(at.business_day(), memo.kind.labels().0, texts, net + fee, net);
            fees += fee;
        }
        Ok(fees)
    }

    /// Writes the remaining movements and the closing balance, and returns the fees among them.
    fn write_closing(&mut self) -> Money {
        let opening = self.month.opening;
        let closing = self.month.closing;
        let day = *self.month.days.end();
        let fees = self.oriented(opening.their_fees - closing.their_fees);
        let paid = self.oriented(opening.paid - closing.paid);
        let received = self.oriented(closing.received - opening.received);
        let rest = self.oriented(closing.owed) - (self.balance - fees + paid + received);
        let adjustments = if self.entries.lost > 0 { "调账及丢失的流水" } else { "调账" };
        let movements = [
            ("对账文件中的其他手续费", Money::ZERO, -fees),
            ("平台付款（已扣退汇）", paid, paid),
            ("平台收款", received, received),
            (adjustments, rest, rest),
        ];
        for (item, amount, net) in movements.into_iter().filter(|(.., net)| *net != Money::ZERO) {
            self.write_movement(day, item, [EMPTY; 3], amount, net);
        }
        let meaning =
            if self.statement.counterparty.is_seller() { "正数为平台应付" } else { "正数为平台应收" };
        let title = if self.month.is_provisional { "期末余额（暂定）" } else { "期末余额" };
        self.write(day, title, [EMPTY, EMPTY, trusted(meaning)], [None, None, None, Some(self.balance)]);
        for (item, part) in [("其中：风险准备金", closing.reserve), ("其中：已结算未付款", closing.unpaid)]
        {
            if self.statement.counterparty.is_seller() || part != Money::ZERO {
                self.write(day, item, [EMPTY; 3], [None, None, None, Some(self.oriented(part))]);
            }
        }
        fees
    }

    /// Writes the reconciling items (未达账项) and the balance by the bank's dates. The next month opens without them.
    fn write_reconciliation(&mut self) {
        let late = self.month.late;
        let day = *self.month.days.end();
        let mut adjusted = self.balance;
        let paid = if late.paid.is_negative() {
            "调节：平台已付、银行未付"
        } else {
            "调节：银行已付、平台期后入账"
        };
        let received = if late.received.is_negative() {
            "调节：其他期后入账及更正"
        } else {
            "调节：银行已收、平台期后入账"
        };
        for (item, owed) in [(paid, -late.paid), (received, late.received)] {
            if owed != Money::ZERO {
                let amount = self.oriented(owed);
                adjusted += amount;
                self.write(day, item, [EMPTY; 3], [Some(amount), None, None, None]);
            }
        }
        self.write(day, "调节后余额", [EMPTY; 3], [None, None, None, Some(adjusted)]);
    }

    /// Writes what the VAT invoice for the month's fees needs. We invoice an SP; every other counterparty invoices us.
    fn write_invoice(&mut self, fees: Money) {
        let (Statement { state, counterparty, .. }, day) = (&self.statement, *self.month.days.end());
        let (policy, terms) = (state.accounting_policy(), state.terms_on(counterparty, state.open_day()).into_owned());
        let sp = if let Counterparty::Sp(sp) = counterparty { state.sp(*sp) } else { None };
        let name = |name: &str, default: &str| untrusted(if name.is_empty() { default } else { name });
        let payer = if terms.payer.is_empty() { counterparty.to_string() } else { terms.payer.clone() };
        let known_as = sp.map_or(payer, |sp| sp.name.clone());
        let theirs = [name(&terms.invoice_name, &known_as), untrusted(&terms.tax_id)];
        let ours = [name(&policy.invoice_name, &policy.custody_account.name), untrusted(&policy.tax_id)];
        let (seller, buyer, fees) =
            if sp.is_some() { (ours, theirs, fees) } else { (theirs, ours, -self.oriented(fees)) };
        let (id, vat) = (untrusted(&counterparty.to_string()), self.month.vat_in(fees));
        for (item, amount) in [("手续费价税合计", fees), ("手续费不含税金额", fees - vat), ("增值税额", vat)]
        {
            self.write(day, item, [EMPTY; 3], [Some(amount), None, None, None]);
        }
        let rate = format!("{}.{:04}", self.month.vat_ppm / 10_000, self.month.vat_ppm % 10_000);
        let rate = trusted(format!("{}%", rate.trim_end_matches('0').trim_end_matches('.')));
        let texts = [rate, trusted("支付服务手续费")].into_iter().chain(seller).chain(buyer).chain([id]);
        let items = "税率 开票项目 销售方名称 销售方纳税人识别号 购买方名称 购买方纳税人识别号 往来单位编号";
        for (item, text) in items.split(' ').zip(texts) {
            self.write(day, item, [EMPTY, EMPTY, text], [None; 4]);
        }
    }

    /// Lists the retained settlements that were paid in the month, so that each can be found on a bank statement.
    fn write_settlements(&mut self) {
        let all = self.statement.state.settlements_of(&self.statement.counterparty);
        let paid: Vec<_> = all.filter(|row| row.status == SettlementStatus::Paid).cloned().collect();
        for row in paid {
            let Some(day) = row.paid_on.filter(|day| self.month.days.contains(day)) else { continue };
            let reference = row.payout_reference.map(|reference| format!("，出款参考号 {reference:016}"));
            let text = trusted(format!("{} 至 {}{}", row.from_day, row.upto_day, reference.unwrap_or_default()));
            let amount = self.oriented(row.payout - row.expected);
            self.write(day, "附：已结清的结算单", [trusted(row.id), EMPTY, text], [Some(amount), None, None, None]);
        }
    }

    fn write_movement(&mut self, day: BusinessDay, item: &str, texts: [Field; 3], amount: Money, net: Money) {
        self.balance += net;
        self.write(day, item, texts, [amount, amount - net, net, self.balance].map(Some));
    }

    fn write(&mut self, day: BusinessDay, item: &str, texts: [Field; 3], amounts: [Option<Money>; 4]) {
        let fields = [trusted(day), trusted(item)].into_iter().chain(texts).chain(amounts.map(optional));
        self.csv.row(&fields.collect::<Vec<_>>());
    }
}

fn label(kind: ClearingKind) -> &'static str {
    match kind {
        ClearingKind::Sale => "销售",
        ClearingKind::Reversal => "冲正",
        ClearingKind::Refund => "退款",
        ClearingKind::ShareIn => "分成收入",
        ClearingKind::ShareOut => "分成支出",
        ClearingKind::Debit => "扣款",
        ClearingKind::Capture => "预授权完成",
        ClearingKind::Void => "撤销",
        ClearingKind::Chargeback => "退单",
        ClearingKind::ChargebackReversal => "退单撤销",
        ClearingKind::Credit => "入账",
        ClearingKind::Push => "划账充值",
        ClearingKind::Payment => "支付",
        ClearingKind::CashIn => "现金充值",
        ClearingKind::CashOut => "现金支取",
        ClearingKind::CoveredFee => "代付话费",
        ClearingKind::PrepaidUsed => "预存款抵扣",
        ClearingKind::BonusUsed => "预存优惠抵扣",
        other => other.name(),
    }
}
