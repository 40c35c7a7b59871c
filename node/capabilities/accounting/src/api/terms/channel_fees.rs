//! The fee plan in a channel's agreement (accounting 5.8).

use std::collections::BTreeMap;

use mpss_domain::Money;
use mpss_domain::accounting::fees::channel::{ChannelFees, PRICED_KINDS, Tariff};
use mpss_http::Problem;
use mpss_http::validation::field;
use mpss_values as values;
use mpss_values::{Fen, Input};
use serde::{Deserialize, Serialize};
use utoipa::openapi::{Object, RefOr, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use super::checks::Rate;

/// The fees that a channel charges. The tariff applies to `debit`, `capture`, `payment` and `cash_in`. An omitted field
/// keeps its value.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ChannelFees, example = json!({"ppm": 6000, "kinds": {"credit": {"fixed_fen": 100}}}))]
pub(super) struct ChannelFeesJson {
    /// The rate; zero in a first plan.
    ppm: Option<Rate>,
    /// Fixed fee for each transaction, in fen.
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 1000000000_u64)]
    fixed_fen: Option<Fen>,
    /// Minimum fee, in fen.
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 1000000000_u64)]
    min_fen: Option<Fen>,
    /// Maximum fee, in fen; not below the minimum. Null for none.
    #[serde(default, deserialize_with = "mpss_client::present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Fen>)]
    max_fen: Option<Option<Fen>>,
    /// Treatment of the proportional fee on a refund: `returned` (default) or `kept`.
    refund_fee: Option<Input<values::RefundFee>>,
    /// Other tariffs, by kind: charged for `debit`, `capture`, `payment`, `cash_in`, `push`, `credit` or `cash_out`;
    /// returned for `void`, `reversal` or `refund`. That of `chargeback` is its handling fee. They replace all
    /// earlier ones.
    #[schema(value_type = Option<BTreeMap<PricedKind, TariffJson>>, example = json!({"credit": {"fixed_fen": 100}}))]
    kinds: Option<BTreeMap<String, TariffJson>>,
    /// A fee that differs by no more than this is matched, in fen.
    tolerance_fen: Option<Fen>,
    /// False if the channel deducts its fees without listing them in its files. Defaults to true.
    itemized: Option<bool>,
}

/// The schema of the name of one of [`PRICED_KINDS`].
struct PricedKind;

impl PartialSchema for PricedKind {
    fn schema() -> RefOr<Schema> {
        let names = PRICED_KINDS.iter().map(|kind| kind.name());
        Object::builder().schema_type(Type::String).enum_values(Some(names)).into()
    }
}

impl ToSchema for PricedKind {}

/// The price of one transaction.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Tariff)]
struct TariffJson {
    /// The rate. Defaults to zero.
    ppm: Option<Rate>,
    /// Fixed fee for each transaction, in fen.
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 1000000000_u64)]
    fixed_fen: Option<Fen>,
    /// Minimum fee, in fen.
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 1000000000_u64)]
    min_fen: Option<Fen>,
    /// Maximum fee, in fen; not below the minimum.
    max_fen: Option<Fen>,
}

impl TariffJson {
    fn validate(&self) -> Result<Tariff, Problem> {
        Ok(Tariff {
            ppm: self.ppm.as_ref().map_or(Ok(0), |rate| rate.ppm("channel_fees.ppm"))?,
            fixed: self.fixed_fen.map_or(Money::ZERO, Fen::money),
            min: self.min_fen.map_or(Money::ZERO, Fen::money),
            max: self.max_fen.map(Fen::money),
        })
    }
}

impl ChannelFeesJson {
    /// Returns `current` with the given fields changed.
    pub(super) fn validate(&self, mut current: ChannelFees) -> Result<ChannelFees, Problem> {
        if let Some(kinds) = &self.kinds {
            let known = Vec::from_iter(PRICED_KINDS.iter().map(|kind| (kind.name(), *kind)));
            current.kinds.clear();
            for (kind, tariff) in kinds {
                current.kinds.push((field::choice("channel_fees.kinds", kind, &known)?, tariff.validate()?));
            }
        }
        if let Some(name) = &self.refund_fee {
            current.refund_fee = field::parse_as::<values::RefundFee>("channel_fees.refund_fee", name)?;
        }
        let Tariff { ppm, fixed, min, max } = current.tariff;
        Ok(ChannelFees {
            tariff: Tariff {
                ppm: self.ppm.as_ref().map_or(Ok(ppm), |rate| rate.ppm("channel_fees.ppm"))?,
                fixed: self.fixed_fen.map_or(fixed, Fen::money),
                min: self.min_fen.map_or(min, Fen::money),
                max: self.max_fen.map_or(max, |max| max.map(Fen::money)),
            },
            tolerance: self.tolerance_fen.map_or(current.tolerance, Fen::money),
            itemized: self.itemized.unwrap_or(current.itemized),
            ..current
        })
    }
}
