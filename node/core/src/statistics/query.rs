//! Queries: dimensions, filters and grouping.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::ReversalReason;
use mpss_domain::products::Application;
use mpss_domain::statistics::{CellKey, Measure, Measures, NetSales, PurchaseResult};
use mpss_domain::{AccountKind, BusinessDay, Channel, ProductId, ProvinceId, Refusal, Scope, SpId};
use serde::{Deserialize, Serialize};

use crate::request_error::RequestError;

/// Maximum number of dimensions in a query.
const DIMENSIONS_MAX: usize = 4;
/// Maximum length of a period in days, and of one that is divided into hours.
const DAYS_MAX: (u32, u32) = (366, 2);
/// Maximum number of groups in one province's result.
const GROUPS_MAX: usize = 100_000;

/// A property by which figures are grouped or filtered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Dimension {
    /// The accounting day.
    Day,
    /// The day and hour in China, such as `2026-11-23T08`.
    Hour,
    /// The seller.
    Sp,
    /// The product.
    Product,
    /// The province that took the order.
    Serving,
    /// The buyer's home province.
    Home,
    /// Scope of the sale.
    Scope,
    /// Sales channel.
    Channel,
    /// Kind of the account that pays.
    Account,
    /// The product's application.
    Application,
    /// The end of the purchase.
    Result,
}

impl Dimension {
    /// All dimensions with their names in the API, in declaration order.
    pub const ALL: [(&'static str, Self); 11] = [
        ("day", Self::Day),
        ("hour", Self::Hour),
        ("sp", Self::Sp),
        ("product", Self::Product),
        ("serving", Self::Serving),
        ("home", Self::Home),
        ("scope", Self::Scope),
        ("channel", Self::Channel),
        ("account", Self::Account),
        ("application", Self::Application),
        ("result", Self::Result),
    ];

    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        Self::ALL[self as usize].0
    }

    /// Returns all values of the dimension, or none if they are times or ids.
    #[must_use]
    pub fn values(self) -> Vec<String> {
        use ReversalReason::*;
        let names = match self {
            Self::Day | Self::Hour | Self::Sp | Self::Product => Vec::new(),
            Self::Serving | Self::Home => {
                return [0].iter().chain(&ProvinceId::ALL).map(|code| format!("{code:02}")).collect();
            }
            Self::Scope => [Scope::Local, Scope::Roaming, Scope::National].map(Scope::name).to_vec(),
            Self::Channel => Channel::ALL.map(Channel::name).to_vec(),
            Self::Account => [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank]
                .map(AccountKind::name)
                .to_vec(),
            Self::Application => Application::ALL.map(Application::name).to_vec(),
            Self::Result => {
                let reasons = [
                    SpRefused,
                    DeliveryTimedOut,
                    PaymentUnknown,
                    SpRequested,
                    Requested,
                    ReservationExpired,
                    DrawCancelled,
                ];
                let names = [PurchaseResult::Delivered.name()].into_iter().chain(reasons.map(ReversalReason::name));
                names.chain(Refusal::TABLE.iter().map(|(_, code)| *code)).collect()
            }
        };
        names.into_iter().map(str::to_owned).collect()
    }

    /// Returns `true` if a cell can have this value.
    fn has(self, value: &str) -> bool {
        let is_day = |text: &str| text.parse::<BusinessDay>().is_ok();
        let is_hour = |text: &str| (0..24).any(|hour| format!("{hour:02}") == text);
        match self {
            Self::Day => is_day(value),
            Self::Hour => value.split_once('T').is_some_and(|(day, hour)| is_day(day) && is_hour(hour)),
            Self::Sp => value.parse::<SpId>().is_ok_and(|id| id.to_string() == value),
            Self::Product => value.parse::<ProductId>().is_ok_and(|id| id.to_string() == value),
            _ => self.values().iter().any(|known| known == value),
        }
    }

    /// Returns a number that is equal for cells with equal values. It is much cheaper than [`Self::value`].
    fn code(self, day: BusinessDay, key: &CellKey) -> u64 {
        let code = match self {
            Self::Day => Some(day.0.into()),
            Self::Hour => Some(u64::from(day.0) * 24 + u64::from(key.hour)),
            Self::Sp => key.sp.map(IssuedId::bits),
            Self::Product => key.product.map(IssuedId::bits),
            Self::Serving => Some(key.serving.code().into()),
            Self::Home => Some(key.home.code().into()),
            Self::Scope => key.scope.map(|scope| scope as u64),
            Self::Channel => key.channel.map(|channel| channel as u64),
            Self::Account => key.account.map(|account| account as u64),
            Self::Application => key.application.map(|application| application as u64),
            Self::Result => match key.result {
                PurchaseResult::Delivered => None,
                PurchaseResult::Refused(number) => Some(number.into()),
                PurchaseResult::Undelivered(reason) => Some(1 << 16 | reason as u64),
            },
        };
        code.unwrap_or(u64::MAX)
    }

    /// Returns a cell's value, which is empty if it is unknown.
    fn value(self, day: BusinessDay, key: &CellKey) -> String {
        let value = match self {
            Self::Day => Some(day.to_string()),
            Self::Hour => Some(format!("{day}T{:02}", key.hour)),
            Self::Sp => key.sp.map(|id| id.to_string()),
            Self::Product => key.product.map(|id| id.to_string()),
            Self::Serving => Some(key.serving.to_string()),
            Self::Home => Some(key.home.to_string()),
            Self::Scope => key.scope.map(|scope| scope.name().into()),
            Self::Channel => key.channel.map(|channel| channel.name().into()),
            Self::Account => key.account.map(|account| account.name().into()),
            Self::Application => key.application.map(|application| application.name().into()),
            Self::Result => Some(key.result.name().into()),
        };
        value.unwrap_or_default()
    }
}

/// A request for the figures of one province.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Query {
    /// The first day.
    pub from: BusinessDay,
    /// The last day.
    pub to: BusinessDay,
    /// The dimensions to group by.
    pub dimensions: Vec<Dimension>,
    /// The value that a cell must have in each of these dimensions.
    pub filters: Vec<(Dimension, String)>,
    /// Selects the purchases of this province's subscribers in other provinces, instead of its own sales.
    pub is_away: bool,
}

fn malformed(code: &'static str, field: &'static str, detail: String) -> RequestError {
    RequestError::Malformed { code, field, detail }
}

impl Query {
    /// Checks the limits and the values of the filters.
    pub(super) fn check(&self) -> Result<(), RequestError> {
        let days_max = if self.is_by_hour() { DAYS_MAX.1 } else { DAYS_MAX.0 };
        if self.from > self.to || self.to.0 - self.from.0 >= days_max {
            let detail = format!("the period must have 1 to {} days, and at most {} by hour", DAYS_MAX.0, DAYS_MAX.1);
            return Err(malformed("out_of_range", "from", detail));
        }
        let all = &self.dimensions;
        if all.len() > DIMENSIONS_MAX || (1..all.len()).any(|index| all[..index].contains(&all[index])) {
            let detail = format!("rows and columns together may have {DIMENSIONS_MAX} dimensions, each once");
            return Err(malformed("conflicting_fields", "rows", detail));
        }
        match self.filters.iter().find(|(dimension, value)| !dimension.has(value)) {
            Some((Dimension::Hour, _)) => {
                Err(malformed("invalid_time", "hour", "an hour is written as 2026-11-23T08".to_owned()))
            }
            Some((dimension, _)) => {
                let detail = format!("must be a value as shown by rows={}", dimension.name());
                Err(malformed("invalid_choice", dimension.name(), detail))
            }
            None => Ok(()),
        }
    }

    pub(super) fn days(&self) -> RangeInclusive<BusinessDay> {
        self.from..=self.to
    }

    pub(super) fn is_by_hour(&self) -> bool {
        self.with_filters(&self.dimensions).any(|dimension| dimension == Dimension::Hour)
    }

    fn with_filters<'a>(&'a self, dimensions: &'a [Dimension]) -> impl Iterator<Item = Dimension> + 'a {
        dimensions.iter().copied().chain(self.filters.iter().map(|(dimension, _)| *dimension))
    }

    /// Returns the measure that counts distinct buyers in a group of `dimensions`, if there is one.
    #[must_use]
    pub fn buyers_measure(&self, dimensions: &[Dimension]) -> Option<Measure> {
        self.with_filters(dimensions).try_fold(Measure::NewBuyers, |measure, dimension| match dimension {
            Dimension::Day | Dimension::Serving | Dimension::Home => Some(measure),
            Dimension::Sp => Some(Measure::NewBuyersOfSp),
            _ => None,
        })
    }
}

/// The result of a [`Query`], or the sum of several provinces' results.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// The values of the dimensions, and the sums. Unordered; in a sum of provinces, values may repeat.
    pub groups: Vec<(Vec<String>, Measures)>,
    /// Names of the SPs and titles of the products in the groups, by id.
    pub names: BTreeMap<String, String>,
    /// The ledger check of each day that has ended.
    pub checks: Vec<DayCheck>,
    /// Whether figures may be missing because of an accepted loss.
    pub is_incomplete: bool,
}

/// A province's net sales of one day, according to its statistics and to its ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayCheck {
    /// The province.
    pub province: ProvinceId,
    /// The day.
    pub day: BusinessDay,
    /// The sum of the day's cells.
    pub counted: NetSales,
    /// The ledger's figures; `None` if their record is lost.
    pub ledger: Option<NetSales>,
}

/// Sums cells into the groups of a checked query.
pub(super) struct Grouping<'a> {
    query: &'a Query,
    province: ProvinceId,
    /// For each filter, whether it accepts a code.
    accepted: Vec<BTreeMap<u64, bool>>,
    groups: BTreeMap<[u64; DIMENSIONS_MAX], (Vec<String>, Measures)>,
}

impl<'a> Grouping<'a> {
    pub(super) fn new(query: &'a Query, province: ProvinceId) -> Self {
        Self { query, province, accepted: vec![BTreeMap::new(); query.filters.len()], groups: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, day: BusinessDay, key: &CellKey, measures: &Measures) {
        let Query { dimensions, filters, is_away, .. } = self.query;
        let mut filters = filters.iter().zip(&mut self.accepted);
        let is_selected = (key.serving != self.province) == *is_away
            && filters.all(|((dimension, value), accepted)| {
                *accepted.entry(dimension.code(day, key)).or_insert_with(|| dimension.value(day, key) == *value)
            });
        if is_selected && self.groups.len() <= GROUPS_MAX {
            let codes = std::array::from_fn(|index| dimensions.get(index).map_or(0, |one| one.code(day, key)));
            let new = || (dimensions.iter().map(|one| one.value(day, key)).collect(), Measures::default());
            self.groups.entry(codes).or_insert_with(new).1 += measures;
        }
    }

    pub(super) fn finish(self) -> Result<Vec<(Vec<String>, Measures)>, RequestError> {
        if self.groups.len() > GROUPS_MAX {
            let detail = format!("more than {GROUPS_MAX} groups: use fewer dimensions, a filter or a shorter period");
            return Err(malformed("out_of_range", "rows", detail));
        }
        Ok(self.groups.into_values().collect())
    }
}
