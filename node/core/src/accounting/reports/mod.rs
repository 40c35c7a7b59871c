//! CSV reports (accounting 7.2), listed in [`REPORTS`]. Each has the figures of the requested days, or is refused.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use mpss_domain::{BusinessDay, JournalRecord, RecordPosition, Refusal, State};

use super::csv_writer::{CsvWriter, Download, EMPTY, Field, trusted};
use super::journal::JournalError;
use super::ledger::period::{Period, PeriodUnit};
use super::ledger::scan::{self, RecordSink};
use crate::context::Context;
use crate::request_error::RequestError;

mod bank_reconciliation;
mod from_balances;
pub(super) mod from_journal;
mod from_state;

/// The value of [`Scope::account`] that selects every account.
pub const ALL_ACCOUNTS: &str = "*";

/// The parameters of a report.
#[derive(Debug, Clone)]
pub struct Scope {
    /// First day, inclusive.
    pub from: BusinessDay,
    /// Last day, inclusive; not in the future.
    pub to: BusinessDay,
    /// For the `journal` report: an account name, or its prefix before the colon to select all accounts of a kind.
    pub account: String,
    /// For the `trial-balance` report: the periods into which the days are split.
    pub unit: Option<PeriodUnit>,
}

/// A report definition.
#[derive(Debug)]
pub struct Report {
    /// Name in the URL path.
    pub name: &'static str,
    /// Chinese title.
    pub zh: &'static str,
    /// English title.
    pub en: &'static str,
    columns: &'static str,
    source: Source,
}

/// A record's grouping key, and its contribution to the three sums of that group.
type Contribution = (Vec<Field>, [i64; 3]);

#[derive(Debug, Clone, Copy)]
enum Source {
    TrialBalance,
    AccountBalances,
    Ageing,
    BankReconciliation,
    /// Computed from runs or settlements in the state.
    Rows(fn(&State, &Scope, &mut CsvWriter)),
    /// Lists individual journal records.
    Listed(fn(&JournalRecord, &Scope, &mut CsvWriter)),
    /// Aggregates journal records.
    Summed(fn(&JournalRecord, &State) -> Option<Contribution>),
}

const fn report(
    name: &'static str,
    zh: &'static str,
    en: &'static str,
    source: Source,
    columns: &'static str,
) -> Report {
    Report { name, zh, en, columns, source }
}

/// All available reports.
#[rustfmt::skip]
pub static REPORTS: &[Report] = &[
    report("trial-balance", "试算平衡表", "Trial balance", Source::TrialBalance, "from to account code name opening_fen debit_fen credit_fen closing_fen"),
    report("account-balances", "科目余额表", "Account balances", Source::AccountBalances, "科目编码 科目名称 平台科目 期初借方（元） 期初贷方（元） 本期借方（元） 本期贷方（元） 期末借方（元） 期末贷方（元）"),
    report("bank-reconciliation", "银行存款余额调节表", "Bank reconciliation statement", Source::BankReconciliation, "day account item name amount_fen entry_id booked_on posted_on their_id note"),
    report("journal", "科目明细账", "Journal of an account", Source::Listed(from_journal::postings), "time day log_index account reason reference debit_fen credit_fen"),
    report("fees", "手续费收入", "Fees by SP and product", Source::Summed(from_journal::fees), "sp_id sp_name product_id title sales_fen back_fen fees_fen"),
    report("channel-costs", "通道成本", "Channel costs", Source::Rows(from_state::channel_costs), "day counterparty run_id lines sales_fen back_fen fees_fen accrued_fen added_fen excess_fen"),
    report("channel-fees", "渠道手续费（按入账日）", "Channel fees by posting day", Source::Summed(from_journal::channel_fees), "day contra_account accrued_fen corrections_fen fees_fen"),
    report("turnover", "交易额统计", "Turnover", Source::Summed(from_journal::turnover), "application channel home serving account_kind charges charged_fen back_fen"),
    report("settlement-time", "结算时限", "Settlement timeliness", Source::Rows(from_state::settlement_time), "settlement_id counterparty upto_day status payout_fen expected_fen due_on paid_on time_limit"),
    report("refund-time", "退款时限", "Refund timeliness", Source::Listed(from_journal::refund_time), "refund_id order_id source amount_fen requested_at done_at seconds time_limit"),
    report("ageing", "挂账账龄", "Ageing of suspense", Source::Ageing, "counterparty age_days items debit_fen credit_fen"),
    report("tax-withheld", "代扣税款", "Tax withheld", Source::Listed(from_journal::tax_withheld), "time day award_id tax_fen"),
];

impl Report {
    /// Returns the report called `name`. Accepts `_` in place of `-`.
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        let name = name.replace('_', "-");
        REPORTS.iter().find(|report| report.name == name)
    }

    /// Generates the report as of `state`.
    ///
    /// # Errors
    /// [`Refusal::PeriodNotRetained`]; [`RequestError::Unavailable`] while this node repairs records of those days;
    /// [`RequestError::RecordLost`] until their loss is accepted.
    pub async fn csv(&self, context: &Context, state: Arc<State>, scope: Scope) -> Result<Download, RequestError> {
        let (period, writer) = (Period { from: scope.from, to: scope.to }, CsvWriter::new(self.columns));
        let positions = match self.source {
            Source::TrialBalance => {
                return Ok(from_balances::trial_balance(context, state, period, scope.unit, writer));
            }
            Source::AccountBalances => return from_balances::account_balances(context, &state, period, writer).await,
            Source::BankReconciliation => return bank_reconciliation::csv(context, &state, period.to, writer).await,
            Source::Ageing => return from_balances::ageing(context, &state, period.to, writer).await,
            Source::Rows(_) if period.from.max(state.first_ledger_day()) < state.rows_retained_from() => {
                return Err(RequestError::refused(Refusal::PeriodNotRetained));
            }
            Source::Rows(_) => RecordPosition::new(0, 0)..RecordPosition::new(0, 0),
            Source::Listed(_) | Source::Summed(_) => scan::positions(context, &state, period).await?,
        };
        let columns = self.columns.split_whitespace().count();
        let file = ReportFile { source: self.source, state, scope, writer, sums: BTreeMap::new(), columns };
        Ok(scan::download(context, positions, file))
    }
}

/// A report being generated.
struct ReportFile {
    source: Source,
    state: Arc<State>,
    scope: Scope,
    writer: CsvWriter,
    sums: BTreeMap<Vec<Field>, [i128; 3]>,
    columns: usize,
}

impl RecordSink for ReportFile {
    fn finish(&mut self, is_incomplete: bool) -> Result<(), JournalError> {
        if let Source::Rows(write) = self.source {
            write(&self.state, &self.scope, &mut self.writer);
        }
        for (mut fields, sums) in std::mem::take(&mut self.sums) {
            fields.extend(sums.map(trusted));
            self.writer.row(&fields);
        }
        if is_incomplete {
            let mut fields = vec![trusted("incomplete: record_lost")];
            fields.resize(self.columns, EMPTY);
            self.writer.row(&fields);
        }
        Ok(())
    }

    fn take_bytes(&mut self) -> Bytes {
        self.writer.take()
    }

    fn add(&mut self, record: &JournalRecord) {
        match self.source {
            Source::TrialBalance
            | Source::AccountBalances
            | Source::Ageing
            | Source::BankReconciliation
            | Source::Rows(_) => {}
            Source::Listed(write) => write(record, &self.scope, &mut self.writer),
            Source::Summed(share) => {
                let Some((fields, parts)) = share(record, &self.state) else { return };
                for (sum, part) in self.sums.entry(fields).or_default().iter_mut().zip(parts) {
                    *sum += i128::from(part);
                }
            }
        }
    }
}
