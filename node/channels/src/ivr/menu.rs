//! The IVR menu as a pure state machine: the next step depends only on the state and the keys pressed.
//!
//! ```text
//!  Language ─▶ Menu ─1─▶ balance ─▶ Menu          4─▶ Decision ─1,2─▶ Code ─▶ confirmation ─▶ Menu
//!                ├─2,3─▶ Password ─▶ freeze, unfreeze ─▶ Menu        0─▶ operator   9─▶ Menu
//!                                        └─ wrong: repeat the prompt up to the attempt limit, then hang up
//! ```

use mpss_domain::Refusal;
use mpss_domain::accounts::Language;
use mpss_secrets::password::PaymentPassword;

use super::prompts::{Part, Sentence};

/// Key that returns to the main menu from any submenu.
const BACK: &str = "*";

/// Position in the menu: the input that the caller was prompted for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Language selection.
    Language,
    /// The main menu.
    Menu,
    /// Acceptance or rejection of a purchase.
    Decision,
    /// The payment password for an account operation.
    Password(Switch),
    /// The confirmation code from the SMS.
    Code {
        /// `true` if the caller accepts the purchase.
        agreed: bool,
    },
}

/// An account operation that needs the payment password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Switch {
    /// Freezes the account (冻结).
    Freeze,
    /// Unfreezes the account (解冻).
    Thaw,
}

/// State of a call between two steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Standing {
    /// The input that the caller was prompted for.
    pub place: Place,
    /// Language of the call.
    pub language: Language,
    /// Failed attempts at the current input.
    pub tries: u8,
}

/// An operation that the caller has chosen. `Debug` omits passwords and codes.
#[derive(Clone)]
pub enum Deed {
    /// Reads out the accounts and their balances.
    Balance,
    /// Freezes or unfreezes the account.
    Switch(Switch, PaymentPassword),
    /// Accepts or rejects a purchase.
    Confirm {
        /// The confirmation code from the SMS.
        code: u32,
        /// `true` if the caller accepts the purchase.
        agreed: bool,
    },
}

impl std::fmt::Debug for Deed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl Deed {
    /// Returns the operation's name for logs.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Balance => "balance",
            Self::Switch(Switch::Freeze, _) => "freeze",
            Self::Switch(Switch::Thaw, _) => "thaw",
            Self::Confirm { agreed: true, .. } => "agree",
            Self::Confirm { agreed: false, .. } => "refuse",
        }
    }
}

/// The gateway's action after playing the prompts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Then {
    /// Collects keys for the next step.
    Collect(Standing),
    /// Transfers the call to a human operator.
    Transfer,
    /// Ends the call.
    HangUp,
}

/// The prompts of a step and the action that follows them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Next {
    /// Prompts to play, in order.
    pub says: Vec<Part>,
    /// Language of the prompts.
    pub language: Language,
    /// Action after the prompts.
    pub then: Then,
}

/// Result of processing the keys pressed.
#[derive(Debug, Clone)]
pub enum Heard {
    /// The next step, which needs no operation.
    Next(Next),
    /// An operation to run first. Pass its result to [`after`].
    Do(Deed),
}

/// Configuration of the menu.
#[derive(Debug, Clone, Copy)]
pub struct Offer {
    /// The only language, or `None` to let the caller choose.
    pub language: Option<Language>,
    /// `true` if calls can be transferred to a human operator.
    pub operator: bool,
    /// Maximum number of attempts per input.
    pub tries_max: u8,
}

/// Returns the first step of a call.
pub fn begin(offer: Offer) -> Next {
    let place = if offer.language.is_some() { Place::Menu } else { Place::Language };
    let language = offer.language.unwrap_or_default();
    prompt(vec![Part::Say(Sentence::Welcome)], language, place, offer)
}

/// Processes the keys that the caller pressed. Empty `digits` mean that the input timed out.
pub fn hear(standing: Standing, digits: &str, offer: Offer) -> Heard {
    // `#` only terminates the input.
    let digits = digits.strip_suffix('#').unwrap_or(digits);
    if digits.is_empty() {
        return Heard::Next(retry(standing, Part::Say(Sentence::NothingEntered), offer));
    }
    let language = standing.language;
    let go = |place| Heard::Next(prompt(Vec::new(), language, place, offer));
    match (standing.place, digits) {
        (Place::Language, "1") => Heard::Next(prompt(Vec::new(), Language::Chinese, Place::Menu, offer)),
        (Place::Language, "2") => Heard::Next(prompt(Vec::new(), Language::English, Place::Menu, offer)),
        (Place::Menu, "1") => Heard::Do(Deed::Balance),
        (Place::Menu, "2") => go(Place::Password(Switch::Freeze)),
        (Place::Menu, "3") => go(Place::Password(Switch::Thaw)),
        (Place::Menu, "4") => go(Place::Decision),
        (Place::Menu, "9") => go(Place::Menu),
        (Place::Menu, "0") if offer.operator => {
            Heard::Next(Next { says: vec![Part::Say(Sentence::PutThrough)], language, then: Then::Transfer })
        }
        (Place::Decision, "1") => go(Place::Code { agreed: true }),
        (Place::Decision, "2") => go(Place::Code { agreed: false }),
        (Place::Decision | Place::Password(_) | Place::Code { .. }, BACK) => go(Place::Menu),
        (Place::Password(switch), digits) => match PaymentPassword::parse(digits) {
            Some(password) => Heard::Do(Deed::Switch(switch, password)),
            None => Heard::Next(retry(standing, Part::Say(Sentence::NotUnderstood), offer)),
        },
        (Place::Code { agreed }, digits) => match code_of(digits) {
            Some(code) => Heard::Do(Deed::Confirm { code, agreed }),
            None => Heard::Next(retry(standing, Part::Say(Sentence::NotUnderstood), offer)),
        },
        _ => Heard::Next(retry(standing, Part::Say(Sentence::NotUnderstood), offer)),
    }
}

/// Returns the step after an operation, given its result prompts or its refusal.
pub fn after(standing: Standing, result: Result<Vec<Part>, Refusal>, offer: Offer) -> Next {
    match result {
        Ok(says) => prompt(says, standing.language, Place::Menu, offer),
        Err(refusal @ (Refusal::WrongPassword | Refusal::WrongCode)) => retry(standing, Part::Refused(refusal), offer),
        // Every further password attempt would fail until the lock expires.
        Err(refusal @ Refusal::PasswordLocked(_)) => goodbye(vec![Part::Refused(refusal)], standing.language),
        Err(refusal) => prompt(vec![Part::Refused(refusal)], standing.language, Place::Menu, offer),
    }
}

/// Ends the call of a number that this province does not serve. `home` is its home province, if it belongs to this
/// operator.
pub fn elsewhere(language: Language, home: Option<String>) -> Next {
    let says = match home {
        Some(province) => {
            vec![Part::Say(Sentence::HomeElsewhere), Part::Digits(province), Part::Say(Sentence::CallHome)]
        }
        None => vec![Part::Say(Sentence::NoSubscriber)],
    };
    goodbye(says, language)
}

/// Ends a call that has reached the step limit, after playing the result of `next`.
pub fn cut_off(next: Next) -> Next {
    let Then::Collect(standing) = next.then else { return next };
    // Omit the input prompts, because no input will be collected.
    let input = input_prompts(standing.place, true);
    let mut says: Vec<Part> = next.says.into_iter().filter(|part| !input.contains(part)).collect();
    says.push(Part::Say(Sentence::CallTooLong));
    goodbye(says, next.language)
}

/// Returns the step after the caller has hung up.
pub fn ended(language: Language) -> Next {
    Next { says: Vec::new(), language, then: Then::HangUp }
}

/// Plays `says` and prompts for the first attempt at an input.
fn prompt(mut says: Vec<Part>, language: Language, place: Place, offer: Offer) -> Next {
    says.extend(input_prompts(place, offer.operator));
    Next { says, language, then: Then::Collect(Standing { place, language, tries: 0 }) }
}

/// Repeats the prompt, or ends the call at the attempt limit.
fn retry(standing: Standing, reason: Part, offer: Offer) -> Next {
    let tries = standing.tries.saturating_add(1);
    if tries >= offer.tries_max {
        return goodbye(vec![reason], standing.language);
    }
    let mut next = prompt(vec![reason], standing.language, standing.place, offer);
    next.then = Then::Collect(Standing { tries, ..standing });
    next
}

fn goodbye(mut says: Vec<Part>, language: Language) -> Next {
    says.push(Part::Say(Sentence::Goodbye));
    Next { says, language, then: Then::HangUp }
}

/// Returns the prompts for an input.
fn input_prompts(place: Place, operator: bool) -> Vec<Part> {
    let says: &[Sentence] = match place {
        Place::Language => &[Sentence::ChooseLanguage],
        Place::Menu if operator => &[Sentence::Menu, Sentence::MenuOperator],
        Place::Menu => &[Sentence::Menu],
        Place::Decision => &[Sentence::AgreeOrRefuse],
        Place::Password(_) => &[Sentence::EnterPassword],
        Place::Code { .. } => &[Sentence::EnterCode],
    };
    says.iter().copied().map(Part::Say).collect()
}

impl Place {
    /// Returns the maximum number of digits to collect.
    pub const fn digits_max(self) -> u8 {
        match self {
            Self::Language | Self::Menu | Self::Decision => 1,
            Self::Password(_) | Self::Code { .. } => 6,
        }
    }

    /// Returns `true` if the input must be kept out of logs and recordings.
    pub const fn is_secret(self) -> bool {
        matches!(self, Self::Password(_) | Self::Code { .. })
    }
}

fn code_of(digits: &str) -> Option<u32> {
    let six = digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_digit());
    six.then(|| digits.parse().ok()).flatten()
}
