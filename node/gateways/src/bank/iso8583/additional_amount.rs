//! Additional amounts (field 54): account balances.

use mpss_domain::Money;

/// One balance of field 54.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AdditionalAmount {
    /// Account type: two digits.
    pub account_type: [u8; 2],
    /// Amount type: 01 is the ledger balance, 02 the available balance.
    pub amount_type: [u8; 2],
    /// Currency code (ISO 4217): three digits, 156 for yuan.
    pub currency: [u8; 3],
    /// Amount in fen; negative when the cardholder owes it.
    pub amount: Money,
}

impl AdditionalAmount {
    pub(super) const BYTES: usize = 20;

    /// Formats the balance for field 54. Returns `None` if the amount has more than 12 digits.
    pub(super) fn format_field(&self) -> Option<String> {
        let fen = self.amount.as_fen();
        let sign = if fen < 0 { 'D' } else { 'C' };
        let text = |digits: &[u8]| std::str::from_utf8(digits).ok().map(str::to_owned);
        let head = [text(&self.account_type)?, text(&self.amount_type)?, text(&self.currency)?].concat();
        let digits = format!("{:012}", fen.unsigned_abs());
        (digits.len() == 12).then(|| format!("{head}{sign}{digits}"))
    }

    pub(super) fn parse(record: &[u8]) -> Option<Self> {
        let record: &[u8; Self::BYTES] = record.try_into().ok()?;
        let (head, digits) = record.split_at(8);
        let fen = i64::try_from(decimal(digits)?).ok()?;
        let amount = match head[7] {
            b'C' => Money::fen(fen),
            b'D' => Money::fen(-fen),
            _ => return None,
        };
        head[..7].iter().all(u8::is_ascii_digit).then_some(())?;
        Some(Self {
            account_type: [head[0], head[1]],
            amount_type: [head[2], head[3]],
            currency: [head[4], head[5], head[6]],
            amount,
        })
    }
}

/// Parses ASCII decimal digits. Returns `None` on any other character or on `u64` overflow.
pub(super) fn decimal(digits: &[u8]) -> Option<u64> {
    digits.iter().try_fold(0_u64, |number, digit| {
        let digit = char::from(*digit).to_digit(10)?;
        number.checked_mul(10)?.checked_add(digit.into())
    })
}
