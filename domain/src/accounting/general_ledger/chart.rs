//! The chart of accounts and the layouts of voucher files. Both affect only exports, never a posting.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::counterparty::Counterparty;
use crate::accounting::general_ledger::{AccountClass, ChartAccount};
use crate::accounting::terms::LAYOUT_BYTES_MAX;
use crate::base::ids::{LayoutName, ProvinceId, RailName, SpId};
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Maximum number of rows in one change of the chart.
pub const CHANGED_ROWS_MAX: usize = 200;

/// The default row of each kind of account. The first four digits are those of 企业会计准则应用指南.
const DEFAULTS: &[(&str, &str, &str, AccountClass)] = &[
    ("settlement_account", "100201", "银行存款-备付金存管账户", AccountClass::Asset),
    ("own_funds", "101201", "其他货币资金-自有资金划转", AccountClass::Asset),
    ("cash_in_transit", "101202", "其他货币资金-在途资金", AccountClass::Asset),
    ("rail_clearing", "122101", "其他应收款-通道待清算", AccountClass::Asset),
    ("bank_clearing", "122102", "其他应收款-银行待清算", AccountClass::Asset),
    ("rail_held", "122103", "其他应收款-通道预扣", AccountClass::Asset),
    ("agent_cash", "122104", "其他应收款-代理点现金", AccountClass::Asset),
    ("due_from", "122105", "其他应收款-应收往来", AccountClass::Asset),
    ("province_clearing", "122106", "其他应收款-省际清算款", AccountClass::Asset),
    ("corporate_receivable", "122107", "其他应收款-集团代付款", AccountClass::Asset),
    ("migration", "122108", "其他应收款-迁移待收款", AccountClass::Asset),
    ("suspense", "190101", "待处理财产损溢-对账挂账", AccountClass::Asset),
    ("input_vat", "22210101", "应交税费-应交增值税-进项税额", AccountClass::Liability),
    ("output_vat", "22210102", "应交税费-应交增值税-销项税额", AccountClass::Liability),
    ("tax_payable", "222102", "应交税费-代扣个人所得税", AccountClass::Liability),
    ("wallets", "224101", "其他应付款-用户钱包余额", AccountClass::Liability),
    ("sp_payable", "224102", "其他应付款-应付商户款", AccountClass::Liability),
    ("sp_reserve", "224103", "其他应付款-商户风险准备金", AccountClass::Liability),
    ("payouts_in_flight", "224104", "其他应付款-出款在途", AccountClass::Liability),
    ("rail_returning", "224105", "其他应付款-退款在途", AccountClass::Liability),
    ("due_to", "224106", "其他应付款-应付往来", AccountClass::Liability),
    ("prize_pool", "224107", "其他应付款-奖池", AccountClass::Liability),
    ("awards_pending", "224108", "其他应付款-在途奖金", AccountClass::Liability),
    ("awards_waiting", "224109", "其他应付款-待派奖金", AccountClass::Liability),
    ("receipts_returning", "224110", "其他应付款-待退误入款", AccountClass::Liability),
    ("corporate_prepaid", "224111", "其他应付款-集团预存款", AccountClass::Liability),
    ("corporate_bonus", "224112", "其他应付款-集团预存优惠", AccountClass::Liability),
    ("claims_payable", "224113", "其他应付款-待付认领款", AccountClass::Liability),
    ("retained_earnings", "410401", "利润分配-未分配利润", AccountClass::Equity),
    ("fee_income", "600101", "主营业务收入-手续费收入", AccountClass::Income),
    ("channel_fees", "640101", "主营业务成本-通道手续费", AccountClass::Expense),
    ("bonus_expense", "660101", "销售费用-集团预存优惠", AccountClass::Expense),
    ("bank_charges", "660301", "财务费用-银行手续费", AccountClass::Expense),
    ("interest_income", "660302", "财务费用-利息收入", AccountClass::Income),
    ("written_off", "671101", "营业外支出-差错核销", AccountClass::Expense),
];

/// Command that adds or replaces rows of the chart of accounts. The other rows stay.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetChart {
    /// One to [`CHANGED_ROWS_MAX`] rows, each for a distinct account.
    pub accounts: Vec<ChartAccount>,
}

impl StaffCommand for SetChart {
    fn case(&self, state: &State) -> Case {
        let fields = |row: &ChartAccount| json!({ "class": row.class.name(), "code": row.code, "name": row.name });
        let before = self.accounts.iter().map(|row| (&row.account, fields(&state.chart_account(&row.account))));
        let after = self.accounts.iter().map(|row| (&row.account, fields(row)));
        Case::new(Permission::AgreementSet, "chart-of-accounts")
            .before(before.collect::<BTreeMap<_, _>>())
            .after(after.collect::<BTreeMap<_, _>>())
    }
}

/// Returns `true` for 1 to 32 digits, capitals, `.` and `-` that begin with a digit or a capital.
#[must_use]
pub fn is_valid_code(code: &str) -> bool {
    (1..=32).contains(&code.len())
        && !code.starts_with(['.', '-'])
        && code.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'A'..=b'Z' | b'.' | b'-'))
}

/// Changes the chart of accounts.
///
/// # Errors
/// In this order: [`Refusal::TermsInvalid`], [`Refusal::LedgerAccountUnknown`].
pub(crate) fn set_chart(state: &mut State, command: &SetChart) -> Result<Outcome, Refusal> {
    let names: BTreeSet<_> = command.accounts.iter().map(|row| row.account.as_str()).collect();
    if !(1..=CHANGED_ROWS_MAX).contains(&names.len())
        || names.len() < command.accounts.len()
        || !command.accounts.iter().all(|row| is_valid_code(&row.code))
    {
        return Err(Refusal::TermsInvalid);
    }
    if !names.iter().all(|name| state.is_ledger_account(name)) {
        return Err(Refusal::LedgerAccountUnknown);
    }
    state.entry.digest.feed(command);
    let chart = Arc::make_mut(&mut state.accounting.ledger.chart);
    chart.retain(|row| !names.contains(row.account.as_str()));
    chart.extend_from_slice(&command.accounts);
    chart.sort_by(|one, other| one.account.cmp(&other.account));
    Ok(Outcome::Done)
}

/// Command that adds or replaces the layout of a voucher file. The proposer has already parsed it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetVoucherLayout {
    /// The layout's name. A built-in layout of this name is overridden.
    pub name: LayoutName,
    /// The definition, in TOML.
    pub text: String,
}

impl StaffCommand for SetVoucherLayout {
    fn case(&self, state: &State) -> Case {
        Case::new(Permission::AgreementSet, format!("voucher-layout:{}", self.name))
            .before(state.accounting.ledger.voucher_layouts.get(&self.name))
            .after(&self.text)
    }
}

/// Stores a voucher layout.
///
/// # Errors
/// [`Refusal::TermsInvalid`] if the definition is too long.
pub(crate) fn set_voucher_layout(state: &mut State, command: &SetVoucherLayout) -> Result<Outcome, Refusal> {
    if command.text.len() > LAYOUT_BYTES_MAX {
        return Err(Refusal::TermsInvalid);
    }
    state.entry.digest.feed(command);
    state.accounting.ledger.voucher_layouts.insert(command.name, command.text.clone());
    Ok(Outcome::Done)
}

impl State {
    /// Returns the row that applies to a ledger account: its own, else that of its kind. An unknown account has no code.
    #[must_use]
    pub fn chart_account(&self, account: &str) -> ChartAccount {
        let (chart, kind) = (&self.accounting.ledger.chart, account.split(':').next().unwrap_or(account));
        let find = |name: &str| chart.binary_search_by(|row| row.account.as_str().cmp(name)).ok();
        let (code, name, class) = match find(account).or_else(|| find(kind)) {
            Some(index) => (chart[index].code.as_str(), chart[index].name.as_str(), chart[index].class),
            None => match DEFAULTS.iter().find(|row| row.0 == kind) {
                Some(&(_, code, name, class)) => (code, name, class),
                None => ("", account, AccountClass::Asset),
            },
        };
        ChartAccount { account: account.to_owned(), code: code.to_owned(), name: name.to_owned(), class }
    }

    /// Returns the chart of accounts, ordered by code.
    #[must_use]
    pub fn chart(&self) -> Vec<ChartAccount> {
        let mut names: BTreeSet<&str> = self.accounting.ledger.chart.iter().map(|row| row.account.as_str()).collect();
        names.extend(DEFAULTS.iter().map(|row| row.0));
        let mut rows: Vec<_> = names.into_iter().map(|name| self.chart_account(name)).collect();
        rows.sort_by(|one, other| one.code.cmp(&other.code));
        rows
    }

    /// Returns `true` if `name` is a kind of accounts, an account with postings, or an account whose owner exists.
    #[must_use]
    pub fn is_ledger_account(&self, name: &str) -> bool {
        use LedgerAccount::*;
        let Some((_, owner)) = name.split_once(':') else { return DEFAULTS.iter().any(|row| row.0 == name) };
        let mut owned = vec![DueToUpp];
        owned.extend(
            RailName::ALL.into_iter().flat_map(|rail| [RailHeld(rail), RailClearing(rail), RailReturning(rail)]),
        );
        if let Some(sp) = owner.parse::<SpId>().ok().filter(|sp| self.sp(*sp).is_some()) {
            owned.extend([SpPayable(sp), SpReserve(sp), PrizePool(sp)]);
        }
        if let Some(payer) = owner.parse().ok().filter(|payer| self.payer(*payer).is_some()) {
            owned.extend([CorporateReceivable(payer), CorporatePrepaid(payer), CorporateBonus(payer)]);
        }
        if let Ok(province) = owner.parse::<ProvinceId>() {
            owned.extend([DueTo(province), DueFrom(province), ProvinceClearing(province)]);
        }
        if let Ok(bank) = owner.parse() {
            let custody = self.accounting_policy().custody_account_of(&Counterparty::NamedCustody(bank));
            owned.extend(custody.map(|_| CustodyAccount(bank)));
            owned.extend(self.agreement_versions(&Counterparty::NamedBank(bank)).first().map(|_| BankClearing(bank)));
        }
        // SPs have nearly all accounts, and are covered above.
        let posted = self.books.balances().map(|(account, _)| account);
        let posted = posted.filter(|account| !matches!(account, SpPayable(_) | SpReserve(_) | PrizePool(_)));
        owned.into_iter().chain(posted).any(|account| account.to_string() == name)
    }

    /// Returns the name and definition of each voucher layout that was set through the API.
    pub fn voucher_layouts(&self) -> impl Iterator<Item = (LayoutName, &str)> {
        self.accounting.ledger.voucher_layouts.iter().map(|(name, text)| (*name, text.as_str()))
    }
}
