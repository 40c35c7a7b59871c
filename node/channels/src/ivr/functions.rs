//! The functions of the menu: the entries that each needs, and the operation that they make.
//!
//! The gateway keeps earlier entries in the signed state. Secrets must not be kept there, so a function takes all of
//! its secrets in its last entry.

use mpss_core::amount::parse_amount;
use mpss_core::self_service::Operation;
use mpss_domain::{AccountKind, BusinessDay, Money, Msisdn, ProductCode};
use mpss_secrets::card_cipher::CardPin;
use mpss_secrets::password::PaymentPassword;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::prompts::{PromptPart, Sentence};

/// A function that a caller can choose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Function {
    /// Reads out the accounts and their balances.
    Balance,
    /// Freezes the first open account, with no further question.
    Freeze,
    /// Unfreezes the first open account.
    Unfreeze,
    /// Confirms an SP's charge.
    Agree,
    /// Declines an SP's charge.
    Decline,
    /// Buys one unit of a product.
    Buy,
    /// Tops up the wallet by recharge card.
    TopUp,
    /// Tops up the wallet from the bound bank card.
    BankTopUp,
    /// Transfers money to another subscriber.
    Transfer,
    /// Reads out the accounts with their limits and other details.
    Details,
    /// Reads out the latest transactions of an account.
    Statement,
    /// Reads out the balance of the bound bank card.
    BankBalance,
    /// Opens an account, with a code that is sent by SMS.
    Open,
    /// Closes an account.
    Close,
    /// Changes the payment password.
    SetPassword,
    /// Changes the limits of an account.
    SetLimits,
    /// Chooses the default account.
    SetDefault,
    /// Freezes a chosen account, optionally until a date.
    FreezeChosen,
    /// Unfreezes a chosen account.
    UnfreezeChosen,
    /// Confirms a card binding.
    Bind,
}

/// An entry that a function needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Input {
    /// A kind of account.
    Account,
    /// A kind of account, or the default account.
    PayingAccount,
    /// A product code.
    Product,
    /// The payee's number.
    Payee,
    /// An amount.
    Amount,
    /// The limit per payment.
    PaymentLimit,
    /// The limit per day.
    DailyLimit,
    /// The unfreeze date, or none.
    Date,
    /// The payment password.
    Password,
    /// The confirmation code of a charge.
    Code,
    /// The PIN of a recharge card.
    Pin,
    /// The current password, and the new one twice.
    Passwords,
    /// A code from an SMS, and the password twice.
    CodeAndPassword,
}

/// The entries that a caller has made for the current function.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entered {
    /// The chosen account.
    pub kind: Option<AccountKind>,
    /// The product to buy.
    pub product: Option<ProductCode>,
    /// The payee of a transfer.
    pub payee: Option<Msisdn>,
    /// The amount, the product's price or the limit per payment.
    pub amount: Money,
    /// The limit per day.
    pub daily: Money,
    /// The unfreeze date.
    pub until: Option<BusinessDay>,
}

/// An operation that the caller has chosen. `Debug` omits passwords and codes.
#[derive(Clone)]
pub struct CallOperation {
    /// The function that it belongs to.
    pub function: Function,
    /// The operation.
    pub operation: Operation,
    /// For a query that takes no password itself, the password to verify first.
    pub password: Option<PaymentPassword>,
}

impl std::fmt::Debug for CallOperation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?}", self.function)
    }
}

/// The result of a valid entry.
pub(super) enum EntryResult {
    /// The entry is recorded, and another follows.
    Recorded,
    /// The entry completes an operation.
    Run(CallOperation),
}

impl Input {
    pub(super) const fn digits_max(self) -> u8 {
        match self {
            Self::Account | Self::PayingAccount => 1,
            Self::Password | Self::Code => 6,
            Self::Date => 8,
            Self::Payee | Self::Amount | Self::PaymentLimit | Self::DailyLimit => 11,
            Self::Product => ProductCode::DIGITS_MAX as u8,
            Self::Passwords | Self::CodeAndPassword => 20,
            Self::Pin => 32,
        }
    }

    pub(super) const fn is_secret(self) -> bool {
        matches!(self, Self::Password | Self::Code | Self::Pin | Self::Passwords | Self::CodeAndPassword)
    }
}

impl Function {
    /// Returns the entries that the function needs, in order. There is at least one, and none occurs twice.
    pub const fn inputs(self) -> &'static [Input] {
        use Input::{Account, Amount, Password};
        match self {
            Self::Balance | Self::Freeze | Self::Unfreeze | Self::Details | Self::BankBalance => &[Password],
            Self::Agree | Self::Decline => &[Input::Code],
            Self::Buy => &[Input::Product, Input::PayingAccount, Password],
            Self::TopUp => &[Input::Pin],
            Self::BankTopUp => &[Amount, Password],
            Self::Transfer => &[Input::Payee, Amount, Password],
            Self::Statement | Self::Close | Self::SetDefault | Self::UnfreezeChosen => &[Account, Password],
            Self::Open => &[Account, Input::CodeAndPassword],
            Self::SetPassword => &[Input::Passwords],
            Self::SetLimits => &[Account, Input::PaymentLimit, Input::DailyLimit, Password],
            Self::FreezeChosen => &[Account, Input::Date, Password],
            Self::Bind => &[Input::CodeAndPassword],
        }
    }

    /// Returns the prompts for an entry. Before the password of a payment, the caller hears what it authorizes.
    pub(super) fn prompts(self, input: Input, entered: &Entered) -> Vec<PromptPart> {
        let mut prompts = Vec::new();
        if input == Input::Password && matches!(self, Self::Buy | Self::BankTopUp | Self::Transfer) {
            prompts.extend([PromptPart::Say(Sentence::ToPay), PromptPart::Amount(entered.amount)]);
            if let Some(payee) = entered.payee {
                prompts.extend([PromptPart::Say(Sentence::ToPayee), PromptPart::Digits(payee.to_string())]);
            }
        }
        prompts.push(PromptPart::Say(match input {
            Input::Account => Sentence::ChooseAccount,
            Input::PayingAccount => Sentence::ChoosePayingAccount,
            Input::Product => Sentence::EnterProduct,
            Input::Payee => Sentence::EnterPayee,
            Input::Amount => Sentence::EnterAmount,
            Input::PaymentLimit => Sentence::EnterPaymentLimit,
            Input::DailyLimit => Sentence::EnterDailyLimit,
            Input::Date => Sentence::EnterDate,
            Input::Password => Sentence::EnterPassword,
            Input::Code => Sentence::EnterCode,
            Input::Pin => Sentence::EnterPin,
            Input::Passwords => Sentence::EnterPasswords,
            Input::CodeAndPassword => Sentence::EnterCodeAndPassword,
        }));
        prompts
    }

    /// Parses an entry and records it in `entered`, unless it is secret. Returns `None` if it is invalid.
    pub(super) fn enter(self, input: Input, digits: &str, entered: &mut Entered) -> Option<EntryResult> {
        let run = |operation| Some(EntryResult::Run(CallOperation { function: self, operation, password: None }));
        let amount = || parse_amount(&digits.replace('*', ".")).ok();
        match input {
            Input::PayingAccount if digits == "9" => entered.kind = None,
            Input::Account if self == Self::Open => {
                let kind = *entered.kind.insert(kind_of(digits)?);
                return run(Operation::SendOpeningCode { kind });
            }
            Input::Account | Input::PayingAccount => entered.kind = Some(kind_of(digits)?),
            Input::Product => {
                let product = *entered.product.insert(digits.parse::<ProductCode>().ok()?);
                return run(Operation::Offer { product });
            }
            Input::Payee => entered.payee = Some(digits.parse().ok()?),
            Input::Amount | Input::PaymentLimit => entered.amount = amount()?,
            Input::DailyLimit => entered.daily = amount()?,
            Input::Date if digits == "0" => entered.until = None,
            Input::Date => {
                let date = format!("{}-{}-{}", digits.get(..4)?, digits.get(4..6)?, digits.get(6..)?);
                entered.until = Some(date.parse().ok()?);
            }
            Input::Password => return self.with_password(*entered, PaymentPassword::parse(digits)?),
            Input::Code => return run(Operation::Confirm { code: code_of(digits)?, agreed: self == Self::Agree }),
            Input::Pin => return run(Operation::TopUp { payee: None, pin: CardPin::parse_recharge(digits)? }),
            Input::Passwords | Input::CodeAndPassword => {
                let all = Zeroizing::new(digits.replace('*', ""));
                let (first, password) = (all.get(..6)?, all.get(6..12)?);
                if all.get(12..)? != password {
                    return None;
                }
                let password = PaymentPassword::parse(password)?;
                return run(match self {
                    Self::Open => Operation::Open { kind: entered.kind, code: Some(code_of(first)?), password },
                    Self::Bind => Operation::Bind { code: code_of(first)?, password },
                    _ => Operation::SetPassword { old: PaymentPassword::parse(first)?, new: password },
                });
            }
        }
        Some(EntryResult::Recorded)
    }

    /// Returns the operation of a function whose last entry is the password.
    fn with_password(self, entered: Entered, password: PaymentPassword) -> Option<EntryResult> {
        let Entered { kind, product, payee, amount, daily, until } = entered;
        let is_query = matches!(self, Self::Balance | Self::Details | Self::Statement);
        let to_verify = is_query.then(|| password.clone());
        let operation = match self {
            Self::Balance => Operation::Balance,
            Self::Details => Operation::Details,
            Self::Statement => Operation::Statement { kind },
            Self::BankBalance => Operation::BankBalance { password },
            Self::Freeze | Self::FreezeChosen => Operation::Freeze { kind, until, password },
            Self::Unfreeze | Self::UnfreezeChosen => Operation::Unfreeze { kind, password },
            Self::Buy => Operation::Buy { kind, product: product?, quantity: 1, amount, password },
            Self::BankTopUp => Operation::BankTopUp { amount, password },
            Self::Transfer => Operation::Transfer { payee: payee?, amount, password },
            Self::Close => Operation::Close { kind, password },
            Self::SetLimits => Operation::SetLimits { kind, per_payment: amount, daily, password },
            Self::SetDefault => Operation::SetDefault { kind: kind?, password },
            Self::Agree | Self::Decline | Self::TopUp | Self::Open | Self::SetPassword | Self::Bind => return None,
        };
        Some(EntryResult::Run(CallOperation { function: self, operation, password: to_verify }))
    }
}

fn kind_of(key: &str) -> Option<AccountKind> {
    match key {
        "1" => Some(AccountKind::StoredValue),
        "2" => Some(AccountKind::Communication),
        "3" => Some(AccountKind::Bank),
        _ => None,
    }
}

fn code_of(digits: &str) -> Option<u32> {
    let six = digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_digit());
    six.then(|| digits.parse().ok()).flatten()
}
