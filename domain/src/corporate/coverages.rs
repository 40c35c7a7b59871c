//! Coverage (代付关系): which payer account pays which part of a number's bill.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::billed_number::{BilledNumber, ProductNumber};
use crate::base::ids::{CorporateId, Msisdn, PayerId};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Number of past months whose coverage is kept: those whose bills can still arrive, and one for a file in progress.
pub(crate) const KEPT_MONTHS: u32 = 4;

/// Time for which an ended coverage is listed, and for which a member's `TC` binds the administrator, in ms.
pub(crate) const ENDED_RETENTION_MS: u64 = 90 * 86_400_000;

/// Time for which an invitation can be accepted, in ms.
pub(crate) const INVITATION_MS: u64 = 30 * 86_400_000;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct CoverageRows {
    pub(crate) current: Table<BilledNumber, CoverageRow, 64>,
    /// The coverage of past months, if it has since been changed or ended.
    pub(crate) earlier: Table<(Month, BilledNumber), Coverage, 64>,
    pub(crate) by_payer: Table<(PayerId, BilledNumber), (), 64>,
    /// The number of rows of each payer account in `by_payer`; never zero.
    pub(crate) counts: Table<PayerId, u32, 32>,
    /// Each customer's members and invited numbers by position, which is a paging cursor that reveals no phone number.
    pub(crate) members: Table<(CorporateId, u64), (Msisdn, PayerId), 64>,
    /// Several customers may invite one number, so that a stranger's invitation does not keep out the employer's.
    pub(crate) invitations: Table<(Msisdn, CorporateId), Invitation, 64>,
    pub(crate) invitations_by_position: Table<u64, (Msisdn, CorporateId), 64>,
    /// The last position given to an invitation, a coverage or an ended coverage.
    pub(crate) last_position: u64,
    /// Keyed by the complement of the position, so that the newest comes first.
    pub(crate) ended: Table<(CorporateId, u64), EndedCoverage, 64>,
    pub(crate) ended_by_position: Table<u64, CorporateId, 64>,
    /// The time of a member's `TC`. Pruned with the ended coverage.
    pub(crate) opt_outs: Table<(Msisdn, CorporateId), LogTime, 64>,
    /// The payer accounts whose members are being told of a pause or its end, each with the last member examined.
    pub(crate) announcements: Table<PayerId, Option<Msisdn>, 32>,
    /// The customers whose contact was told of an end within the last hour, each with the number of ends since.
    pub(crate) unreported: Table<CorporateId, u32, 32>,
    pub(crate) products: Table<ProductNumber, CorporateProduct, 32>,
    pub(crate) products_by_customer: Table<(CorporateId, ProductNumber), (), 32>,
    /// The products that each handset pays for.
    pub(crate) products_by_handset: Table<(Msisdn, ProductNumber), (), 32>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct CoverageRow {
    pub(crate) coverage: Coverage,
    /// The owner of the payer account.
    pub(crate) customer: CorporateId,
    pub(crate) position: u64,
    /// Whether the member's latest SMS said that the coverage is paused.
    pub(crate) is_told_paused: bool,
}

named_enum! {
    /// A fee item (费项) of a phone bill. Items are covered in this order.
    FeeItem {
        /// The monthly fee (月租费).
        Monthly "monthly",
        /// Calls (语音通话费).
        Voice "voice",
        /// SMS and MMS (短信费).
        Messages "messages",
        /// Mobile data (流量费).
        Data "data",
        /// Roaming (漫游费).
        Roaming "roaming",
        /// Value-added services, and purchases charged to the phone bill (增值业务费).
        ValueAdded "value_added",
    }
}

impl FeeItem {
    /// Returns the Chinese name.
    #[must_use]
    pub const fn chinese(self) -> &'static str {
        match self {
            Self::Monthly => "月租费",
            Self::Voice => "语音通话费",
            Self::Messages => "短信费",
            Self::Data => "流量费",
            Self::Roaming => "漫游费",
            Self::ValueAdded => "增值业务费",
        }
    }

    /// Returns the English name, in lower case.
    #[must_use]
    pub const fn english(self) -> &'static str {
        match self {
            Self::Monthly => "monthly fee",
            Self::Voice => "calls",
            Self::Messages => "messages",
            Self::Data => "data",
            Self::Roaming => "roaming",
            Self::ValueAdded => "value-added services",
        }
    }
}

/// One amount for each fee item, in fen, indexed by `FeeItem as usize`.
pub type ItemAmounts = [Money; 6];

/// An item that a rule covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoveredItem {
    /// The item.
    pub item: FeeItem,
    /// The most that is covered in a month, in fen.
    pub cap: Option<Money>,
}

/// The part of a bill that a company pays.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CoverageRule {
    /// Every item (全额).
    Full,
    /// These items (按费项), each once and in the order of [`FeeItem`].
    ByItem(Vec<CoveredItem>),
    /// At most this amount a month (定额), in fen.
    Fixed(Money),
}

impl CoverageRule {
    /// Returns the name of the kind of rule in files and in the API.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Full => "full",
            Self::ByItem(_) => "by_item",
            Self::Fixed(_) => "fixed",
        }
    }

    /// Returns `true` if every amount is positive and in range, and the items are ordered, distinct and not empty.
    pub(crate) fn is_valid(&self) -> bool {
        match self {
            Self::Full => true,
            Self::Fixed(amount) => amount.check_request().is_ok(),
            Self::ByItem(items) => {
                !items.is_empty()
                    && items.windows(2).all(|pair| pair[0].item < pair[1].item)
                    && items.iter().filter_map(|item| item.cap).all(|cap| cap.check_request().is_ok())
            }
        }
    }
}

/// Formats the rule for audit records: `full`, `fixed 50.00` or `by_item monthly data:15.00`.
impl fmt::Display for CoverageRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        match self {
            Self::Full => Ok(()),
            Self::Fixed(amount) => write!(f, " {amount}"),
            Self::ByItem(items) => items.iter().try_for_each(|CoveredItem { item, cap }| match cap {
                Some(cap) => write!(f, " {}:{cap}", item.name()),
                None => write!(f, " {}", item.name()),
            }),
        }
    }
}

/// The coverage of one number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// The payer account.
    pub payer: PayerId,
    /// The part that it pays.
    pub rule: CoverageRule,
    /// The first month whose bill is covered.
    pub since: Month,
}

/// A coverage that awaits the member's consent. It has no effect on the number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    /// The offered terms.
    pub coverage: Coverage,
    /// The six digits with which the member names this offer. They are no secret. `None` once the line has changed
    /// hands, which the company must not learn.
    pub code: Option<u32>,
    /// Log time from which it cannot be accepted.
    pub expires_at: LogTime,
    pub(crate) position: u64,
}

/// The way in which a new member consents to a coverage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Consent {
    /// The member is invited, and replies by SMS.
    BySms,
    /// Staff hold the owner's signed consent, as for a data card that cannot send an SMS.
    Signed,
}

named_enum! {
    /// The reason why a coverage has ended.
    EndReason {
        /// The company's administrator removed the number.
        RemovedByCompany "removed_by_company",
        /// Our staff removed the number.
        RemovedByStaff "removed_by_staff",
        /// The member sent `TC`.
        OptedOut "opted_out",
        /// The line was terminated (拆机).
        Terminated "terminated",
        /// The line has a new owner (过户).
        NewOwner "new_owner",
        /// The member has a new number (改号).
        NewNumber "new_number",
        /// The number was ported to another operator (携号转网).
        Ported "ported",
    }
}

/// A coverage that has ended within the last 90 days.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedCoverage {
    /// The number that was covered.
    pub number: BilledNumber,
    /// The payer account that covered it.
    pub payer: PayerId,
    /// The reason.
    pub reason: EndReason,
    /// Log time of the end.
    pub at: LogTime,
}

/// The way in which a corporate product's fees are paid while no payer account covers them (结算方式).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SettlementMethod {
    /// In cash, at a counter.
    Cash,
    /// By bank transfer.
    BankTransfer,
    /// With the phone bill of this number.
    Handset(Msisdn),
}

impl SettlementMethod {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Cash => "cash",
            Self::BankTransfer => "bank_transfer",
            Self::Handset(_) => "handset",
        }
    }

    /// Returns the number that pays, if a handset does.
    #[must_use]
    pub const fn handset(self) -> Option<Msisdn> {
        if let Self::Handset(msisdn) = self { Some(msisdn) } else { None }
    }
}

/// A corporate product (集团产品), such as a leased line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CorporateProduct {
    /// The number under which it is billed.
    pub number: ProductNumber,
    /// The customer that owns it.
    pub customer: CorporateId,
    /// A name for display.
    pub name: String,
    /// The settlement method before its latest coverage; the current one if it was never covered.
    pub before: SettlementMethod,
    /// The settlement method since its latest coverage has ended.
    pub after: Option<SettlementMethod>,
}

impl CorporateProduct {
    /// Returns the current settlement method or, while the product is covered, the one that the coverage replaces.
    #[must_use]
    pub fn method(&self) -> SettlementMethod {
        self.after.unwrap_or(self.before)
    }
}
