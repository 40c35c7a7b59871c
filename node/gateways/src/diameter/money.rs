//! Amounts as CC-Money (RFC 8506, section 8.22): Value-Digits × 10^Exponent in a currency.

use mpss_domain::Money;

use super::codes::avp;
use super::message::{Avp, Avps};

/// The ISO 4217 code of the yuan.
const YUAN: u32 = 156;

/// The exponent of an amount in fen.
const FEN_EXPONENT: i32 = -2;

/// Returns the service unit `code`, such as Requested-Service-Unit, with `amount` in fen.
#[must_use]
pub fn service_unit(code: u32, amount: Money) -> Avp {
    let value = [
        Avp::bytes(avp::VALUE_DIGITS, amount.as_fen().to_be_bytes()),
        Avp::bytes(avp::EXPONENT, FEN_EXPONENT.to_be_bytes()),
    ];
    Avp::group(
        code,
        [Avp::group(avp::CC_MONEY, [Avp::group(avp::UNIT_VALUE, value), Avp::u32(avp::CURRENCY_CODE, YUAN)])],
    )
}

/// Returns the levels of a message that may have units and results: each MSCC, and then the message itself.
pub fn levels(avps: &Avps) -> impl Iterator<Item = &Avps> {
    avps.groups(avp::MULTIPLE_SERVICES_CREDIT_CONTROL).chain([avps])
}

/// Returns the whole fen in a message's service unit `code`, inside or outside an MSCC, up to the largest amount.
/// Returns `None` if the unit is absent, malformed, negative, or not in yuan.
#[must_use]
pub fn amount_of(avps: &Avps, code: u32) -> Option<Money> {
    let money = levels(avps).find_map(|level| level.group(code))?.group(avp::CC_MONEY)?;
    // Without a code, the currency is that of the request.
    if money.has(avp::CURRENCY_CODE) && money.u32(avp::CURRENCY_CODE)? != YUAN {
        return None;
    }
    let value = money.group(avp::UNIT_VALUE)?;
    let digits = value.i64(avp::VALUE_DIGITS).filter(|digits| *digits >= 0)?;
    let exponent = if value.has(avp::EXPONENT) { value.i32(avp::EXPONENT)? } else { 0 };
    let shift = exponent.saturating_sub(FEN_EXPONENT);
    let factor = 10_i64.checked_pow(shift.unsigned_abs());
    Some(Money::fen(if shift < 0 {
        factor.map_or(0, |factor| digits / factor)
    } else {
        digits.saturating_mul(factor.unwrap_or(i64::MAX))
    }))
}
