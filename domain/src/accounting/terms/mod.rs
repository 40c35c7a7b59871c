//! Terms: counterparty agreements (accounting 4.1), the accounting policy (1.4) and file layouts (3.3). All are
//! replicated and versioned, and changes require maker-checker approval.

mod json;
pub mod queries;
pub mod set;

use serde::{Deserialize, Serialize};

use crate::accounting::balancing::Resolution;
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::fees::channel::ChannelFees;
use crate::accounting::reconciliation::Class;
use crate::base::bank_name::BankName;
use crate::base::ids::LayoutName;
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime, civil};

/// Maximum number of additional files that an unmatched clearing entry can wait for.
pub const WAIT_FILES_MAX: u8 = 7;
/// Maximum size of a layout definition, in bytes.
pub const LAYOUT_BYTES_MAX: usize = 32 << 10;
const DAY_MINUTES: u16 = 24 * 60;

named_enum! {
    /// The side whose books prevail in a disagreement (以谁为准, source §5.2).
    Authority {
        /// Our account is adjusted to their file, and the difference is parked in suspense.
        Theirs "theirs",
        /// Nothing is posted; they receive a list of corrections.
        Ours "ours",
        /// Between provinces: the responding province prevails.
        Responder "responder",
    }
}

/// The last day of a settlement period.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Period {
    /// Every day.
    Daily,
    /// This day of the week: 1 is Monday, 7 Sunday.
    Weekly(u8),
    /// This day of the month, or the last of a shorter month.
    Monthly(u8),
}

/// The settlement terms of a counterparty (accounting 5.2, 5.4).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettleTerms {
    /// The settlement period.
    pub period: Period,
    /// `true` if settlements are drawn after the day-end close, and `false` if only staff draw them.
    pub automatic: bool,
    /// Working days from the end of the period to the payment.
    pub delay_days: u16,
    /// Part of an SP's net sales that is kept as a reserve, in parts per million.
    pub reserve_ppm: u32,
    /// Days after which a part of the reserve is released.
    pub reserve_days: u16,
    /// Minimum payout, in fen. A smaller net is carried forward.
    pub payout_min: Money,
    /// Days after which a debt raises an alarm.
    pub debt_days: u16,
}

/// The agreement with a counterparty, or with a class of counterparties.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agreement {
    /// The counterparty or class.
    pub counterparty: Counterparty,
    /// The version, which increases with each change.
    pub version: u64,
    /// The first effective day.
    pub valid_from: BusinessDay,
    /// The side whose books prevail.
    pub authority: Authority,
    /// Layout of their files.
    pub layout: LayoutName,
    /// Their cut-off time, in minutes after midnight, China time.
    pub their_cut: u16,
    /// Minute of the next day by which their file is due; `None` when they need not send any.
    pub file_due: Option<u16>,
    /// Number of additional files that an unmatched clearing entry waits for.
    pub wait_files: u8,
    /// Maximum deviation at which amounts still match, in fen.
    pub tolerance: Money,
    /// The fee plan of a channel. Without one, the fees in its files are accepted unchecked.
    pub channel_fees: Option<ChannelFees>,
    /// Maximum share of differing lines, in ppm. If it is exceeded and more than 100 lines differ, nothing is posted.
    pub differences_max_ppm: u32,
    /// `false` leaves differences unposted even if the authority is theirs.
    pub park: bool,
    /// The automatic resolution for each class.
    pub auto: Vec<(Class, Resolution)>,
    /// Largest item that is resolved automatically, in fen.
    pub auto_max: Money,
    /// The amount from which an adjustment or settlement needs a checker, in fen.
    pub approval_from: Money,
    /// The exposure limit of a merchant, an agent or a province, in fen; `None` for that of the accounting policy.
    pub exposure_limit: Option<Money>,
    /// Largest item that is written off automatically, in fen.
    pub write_off_auto: Money,
    /// Days after which an item in suspense raises an alarm.
    pub suspense_days: u16,
    /// `true` if the contract pays an SP for a sale that it accepted too late. It is only displayed to staff.
    pub pays_late_acceptance: bool,
    /// Their name as a payer in the custody statement; empty matches by amount alone.
    pub payer: String,
    /// Our merchant number with a channel, which its files must name if their layout has one; empty accepts any.
    pub merchant_number: String,
    /// Their legal name on invoices (发票抬头); may be empty.
    pub invoice_name: String,
    /// Their taxpayer number (纳税人识别号); may be empty.
    pub tax_id: String,
    /// The settlement terms.
    pub settle: SettleTerms,
}

impl Agreement {
    /// Returns the terms that apply to a counterparty without an agreement, from which a first agreement starts.
    ///
    /// # Panics
    /// Never: `canonical` is a valid layout name.
    #[must_use]
    pub fn default_for(counterparty: Counterparty, valid_from: BusinessDay) -> Self {
        let authority = match counterparty {
            Counterparty::Sp(_) | Counterparty::Agent(_) | Counterparty::EverySp | Counterparty::EveryAgent => {
                Authority::Ours
            }
            Counterparty::Corporate(_) => Authority::Ours,
            Counterparty::Province(_) => Authority::Responder,
            _ => Authority::Theirs,
        };
        let sends_files = authority == Authority::Theirs && counterparty.account().is_some();
        // A payer account's cycle has the days up to the 4th, and the attempts to collect it take another week.
        let (period, delay_days) =
            if counterparty.is_corporate() { (Period::Monthly(4), 6) } else { (Period::Daily, 1) };
        Self {
            counterparty,
            version: 1,
            valid_from,
            authority,
            layout: "canonical".parse().expect("a name"),
            their_cut: 0,
            file_due: sends_files.then_some(10 * 60),
            wait_files: 1,
            tolerance: Money::ZERO,
            channel_fees: None,
            differences_max_ppm: 10_000,
            park: true,
            auto: vec![(Class::UndoneHere, Resolution::Refund), (Class::InDoubt, Resolution::AcceptCounterparty)],
            auto_max: Money::yuan(1_000),
            approval_from: Money::yuan(1_000),
            exposure_limit: None,
            write_off_auto: Money::ZERO,
            suspense_days: 7,
            pays_late_acceptance: false,
            payer: String::new(),
            merchant_number: String::new(),
            invoice_name: String::new(),
            tax_id: String::new(),
            settle: SettleTerms {
                period,
                automatic: true,
                delay_days,
                reserve_ppm: 0,
                reserve_days: 30,
                payout_min: Money::ZERO,
                debt_days: 30,
            },
        }
    }

    /// Returns the API name of the first invalid field, or `None` if the agreement is valid.
    #[must_use]
    pub fn invalid_field(&self) -> Option<&'static str> {
        let is_province = matches!(self.counterparty, Counterparty::Province(_));
        let is_class = matches!(self.counterparty, Counterparty::EverySp | Counterparty::EveryAgent);
        let period = match self.settle.period {
            Period::Daily => true,
            Period::Weekly(day) => (1..=7).contains(&day),
            Period::Monthly(day) => (1..=31).contains(&day),
        };
        let checks = [
            ("authority", (self.authority == Authority::Responder) == is_province),
            ("their_cut", self.their_cut < DAY_MINUTES),
            ("file_due", self.file_due.is_none_or(|minute| minute < DAY_MINUTES)),
            ("wait_files", self.wait_files <= WAIT_FILES_MAX),
            ("tolerance_fen", self.tolerance.is_valid_limit()),
            (
                "channel_fees",
                self.channel_fees.as_ref().is_none_or(|plan| plan.is_valid() && self.counterparty.is_channel()),
            ),
            ("differences_max_ppm", self.differences_max_ppm <= 1_000_000),
            ("auto", self.auto.iter().all(|(_, resolution)| !resolution.always_needs_approval())),
            ("auto_max_fen", self.auto_max.is_valid_limit()),
            ("approval_from_fen", self.approval_from.is_valid_limit()),
            ("exposure_limit_fen", self.exposure_limit.is_none_or(Money::is_valid_limit)),
            ("write_off_auto_fen", self.write_off_auto.is_valid_limit()),
            ("invoice_name", !is_class || self.invoice_name.is_empty()),
            ("tax_id", !is_class || self.tax_id.is_empty()),
            ("settle.period", period),
            ("settle.delay_days", self.settle.delay_days <= 366),
            ("settle.reserve_ppm", self.settle.reserve_ppm <= 1_000_000),
            ("settle.payout_min_fen", self.settle.payout_min.is_valid_limit()),
        ];
        checks.into_iter().find(|(_, holds)| !holds).map(|(field, _)| field)
    }

    /// Returns `true` if differences are posted to suspense.
    #[must_use]
    pub fn parks(&self) -> bool {
        self.park && self.authority == Authority::Theirs
    }

    /// Returns the number of additional files that an entry waits for; at least one if their cut-off is not midnight.
    #[must_use]
    pub fn files_to_wait(&self) -> u32 {
        u32::from(self.wait_files.max(u8::from(self.their_cut != 0)))
    }

    /// Returns their business day at `at`. A cut-off after noon ends their day early; one before noon ends it late.
    #[must_use]
    pub fn their_day(&self, at: LogTime) -> BusinessDay {
        let cut_ms = u64::from(self.their_cut) * 60_000;
        let shifted =
            if self.their_cut > DAY_MINUTES / 2 { at.0 + 86_400_000 - cut_ms } else { at.0.saturating_sub(cut_ms) };
        LogTime(shifted).business_day()
    }

    /// Returns the log time at which their file of `day` is due.
    #[must_use]
    pub fn file_due_at(&self, day: BusinessDay) -> Option<LogTime> {
        self.file_due.map(|minute| day.next().start().plus_ms(u64::from(minute) * 60_000))
    }
}

impl Period {
    /// Returns the last day of the period that contains `day`.
    #[must_use]
    pub fn end_of(self, day: BusinessDay) -> BusinessDay {
        let of_month = |day: BusinessDay| civil(u64::from(day.0) * 86_400_000).2;
        let ends = |day: &BusinessDay| match self {
            Self::Daily => true,
            Self::Weekly(last) => day.weekday() == last,
            Self::Monthly(last) => {
                of_month(*day) == u64::from(last) || of_month(*day) < u64::from(last) && of_month(day.next()) == 1
            }
        };
        (day.0..day.0 + 32).map(BusinessDay).find(ends).unwrap_or(day)
    }
}

/// The custody account, as it appears in payout files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CustodyAccount {
    /// The account holder.
    pub name: String,
    /// The bank.
    pub bank: String,
    /// The account number.
    pub number: String,
}

/// Maximum number of additional custody accounts.
const CUSTODY_ACCOUNTS_MAX: usize = 16;

/// Returns `true` if two account numbers are not empty, and differ at most in case, separators and leading zeros.
pub(crate) fn is_same_account(one: &str, other: &str) -> bool {
    let plain = |number: &str| number.replace(|letter: char| !letter.is_alphanumeric(), "").to_ascii_uppercase();
    !one.is_empty() && plain(one).trim_start_matches('0') == plain(other).trim_start_matches('0')
}

/// The accounting policy: CDR file limits, the bank calendar and clearing limits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountingPolicy {
    /// The version, which increases with each change; 0 is the built-in default.
    pub version: u64,
    /// Maximum number of records in a CDR file.
    pub records_max: u32,
    /// Maximum size of a CDR file, in bytes, counting 512 per record.
    pub bytes_max: u64,
    /// Maximum time from a CDR file's first record to its closing, in ms.
    pub open_ms_max: u64,
    /// Idle time after which an empty file is written, in ms. With `None`, only a day without records gets an empty
    /// file.
    pub empty_every_open_ms: Option<u64>,
    /// Days from Monday to Friday on which banks do not work.
    pub holidays: Vec<BusinessDay>,
    /// Saturdays and Sundays on which banks work (调休).
    pub working_days: Vec<BusinessDay>,
    /// The most that a merchant may owe through its own refunds and reversals, in fen.
    pub sp_exposure_limit: Money,
    /// The most that an agent may owe, in days of its daily cash limit.
    pub agent_exposure_days: u16,
    /// The most that another province may owe before it gets no new credit, in fen.
    pub province_exposure_limit: Money,
    /// Minute of the next day, China time, after which the national platform nets without the provinces that have not
    /// reported.
    pub positions_due: u16,
    /// The primary custody account, the counterparty `custody`.
    pub custody_account: CustodyAccount,
    /// The accounts of the counterparties `custody:NAME`.
    pub additional_custody_accounts: Vec<(BankName, CustodyAccount)>,
    /// The rate of the VAT that fees include, in ppm.
    pub vat_ppm: u32,
    /// Whether the last cut of a month posts the output VAT in that month's fees.
    pub accrue_vat: bool,
    /// Whether the last cut of a year closes income and expenses to retained earnings.
    pub close_year: bool,
    /// The company's legal name on invoices; if empty, the holder of the primary custody account.
    pub invoice_name: String,
    /// The company's taxpayer number (纳税人识别号); may be empty.
    pub tax_id: String,
}

impl Default for AccountingPolicy {
    fn default() -> Self {
        Self {
            version: 0,
            records_max: 20_000,
            bytes_max: 10 << 20,
            open_ms_max: 15 * 60_000,
            empty_every_open_ms: None,
            holidays: Vec::new(),
            working_days: Vec::new(),
            sp_exposure_limit: Money::yuan(500),
            // Banks close for up to nine days at the Spring Festival, and a statement shows a payment a day later.
            agent_exposure_days: 14,
            province_exposure_limit: Money::yuan(50_000_000),
            positions_due: 6 * 60,
            custody_account: CustodyAccount::default(),
            additional_custody_accounts: Vec::new(),
            vat_ppm: 60_000,
            accrue_vat: false,
            close_year: false,
            invoice_name: String::new(),
            tax_id: String::new(),
        }
    }
}

impl AccountingPolicy {
    /// Returns the API name of the first invalid field, or `None` if the policy is valid.
    #[must_use]
    pub fn invalid_field(&self) -> Option<&'static str> {
        let checks = [
            // A receipt that rejects every record must fit into one command.
            ("records_max", (1..=20_000).contains(&self.records_max)),
            ("bytes_max", self.bytes_max >= 512),
            ("open_ms_max", self.open_ms_max >= 1_000),
            ("empty_every_open_ms", self.empty_every_open_ms.is_none_or(|ms| ms >= 1_000)),
            ("holidays", self.holidays.len() <= 1_000),
            ("working_days", self.working_days.len() <= 1_000),
            ("sp_exposure_limit_fen", self.sp_exposure_limit.is_valid_limit()),
            ("agent_exposure_days", (1..=366).contains(&self.agent_exposure_days)),
            ("province_exposure_limit_fen", self.province_exposure_limit.is_valid_limit()),
            ("positions_due", self.positions_due < DAY_MINUTES),
            ("additional_custody_accounts", self.has_valid_custody_accounts()),
            ("vat_ppm", self.vat_ppm <= 1_000_000),
        ];
        checks.into_iter().find(|(_, holds)| !holds).map(|(field, _)| field)
    }

    /// An account that is listed twice would count twice.
    fn has_valid_custody_accounts(&self) -> bool {
        let all = &self.additional_custody_accounts;
        all.len() <= CUSTODY_ACCOUNTS_MAX
            && all.iter().enumerate().all(|(index, (name, account))| {
                let mut earlier = all[..index].iter().map(|(_, other)| other).chain([&self.custody_account]);
                self.custody_account_of(&Counterparty::NamedCustody(*name)) == Some(account)
                    && !earlier.any(|other| is_same_account(&other.number, &account.number))
            })
    }

    /// Returns the counterparties of the custody accounts that are set.
    pub fn custody_parties(&self) -> impl Iterator<Item = Counterparty> {
        let additional = self.additional_custody_accounts.iter().map(|(name, _)| Counterparty::NamedCustody(*name));
        [Counterparty::Custody]
            .into_iter()
            .chain(additional)
            .filter(move |party| self.custody_account_of(party).is_some())
    }

    /// Returns the account of `custody` or `custody:NAME`, or `None` if its name, bank or number is not set.
    #[must_use]
    pub fn custody_account_of(&self, counterparty: &Counterparty) -> Option<&CustodyAccount> {
        let account = match counterparty {
            Counterparty::Custody => &self.custody_account,
            Counterparty::NamedCustody(bank) => {
                &self.additional_custody_accounts.iter().find(|(name, _)| name == bank)?.1
            }
            _ => return None,
        };
        [&account.name, &account.bank, &account.number].iter().all(|part| !part.is_empty()).then_some(account)
    }

    /// Returns `true` if banks work on `day`.
    #[must_use]
    pub fn is_working_day(&self, day: BusinessDay) -> bool {
        self.working_days.contains(&day) || day.weekday() <= 5 && !self.holidays.contains(&day)
    }

    /// Returns `day` if banks work on it, or else the next working day.
    #[must_use]
    pub fn first_working_day_from(&self, day: BusinessDay) -> BusinessDay {
        (day.0..).map(BusinessDay).find(|day| self.is_working_day(*day)).unwrap_or(day)
    }

    /// Returns the due date for the money of `day`: `delay_days` working days after the end of its period.
    #[must_use]
    pub fn pay_day(&self, terms: &SettleTerms, day: BusinessDay) -> BusinessDay {
        let end = terms.period.end_of(day);
        let is_working_day = |day: &BusinessDay| self.is_working_day(*day);
        (end.0 + 1..).map(BusinessDay).filter(is_working_day).take(usize::from(terms.delay_days)).last().unwrap_or(end)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct TermsRows {
    pub(crate) policy: std::sync::Arc<AccountingPolicy>,
    /// All versions, oldest first.
    pub(crate) agreements: Table<PartyKey, Vec<Agreement>, 16>,
    /// The source of all versions, oldest first. A run keeps using the version with which its file was imported.
    pub(crate) layouts: Table<LayoutName, Vec<String>, 4>,
}
