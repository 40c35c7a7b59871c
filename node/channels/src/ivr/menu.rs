//! The IVR menu as a pure state machine: the next step depends only on the state and the keys pressed.
//!
//! ```text
//!  Language ─▶ Menu ─4─▶ Decision ─1,2─▶ Code ─▶ confirmation ─▶ Menu
//!                └─1,2,3─▶ Password ─▶ balance, freeze, unfreeze ─▶ Menu   0─▶ operator   9─▶ Menu
//!                                        └─ wrong: repeat the prompt up to the attempt limit, then hang up
//! ```

use mpss_domain::Refusal;
use mpss_domain::accounts::Language;
use mpss_secrets::password::PaymentPassword;

use super::prompts::{PromptPart, Sentence};

/// Key that returns to the main menu from any submenu.
const BACK: &str = "*";

/// Position in the menu: the input that the caller was prompted for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MenuPosition {
    /// Language selection.
    Language,
    /// The main menu.
    Menu,
    /// Acceptance or rejection of a purchase.
    Decision,
    /// The payment password for an account operation.
    Password(AccountAction),
    /// The confirmation code from the SMS.
    Code {
        /// `true` if the caller accepts the purchase.
        agreed: bool,
    },
}

/// An account operation that needs the payment password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccountAction {
    /// Reads out the accounts and their balances.
    Balance,
    /// Freezes the account (冻结).
    Freeze,
    /// Unfreezes the account (解冻).
    Unfreeze,
}

/// State of a call between two steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CallState {
    /// The input that the caller was prompted for.
    pub position: MenuPosition,
    /// Language of the call.
    pub language: Language,
    /// Failed attempts at the current input.
    pub attempts: u8,
}

/// An operation that the caller has chosen. `Debug` omits passwords and codes.
#[derive(Clone)]
pub enum CallOperation {
    /// An operation that needs the payment password.
    Account(AccountAction, PaymentPassword),
    /// Accepts or rejects a purchase.
    Confirm {
        /// The confirmation code from the SMS.
        code: u32,
        /// `true` if the caller accepts the purchase.
        agreed: bool,
    },
}

impl std::fmt::Debug for CallOperation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl CallOperation {
    /// Returns the operation's name for logs.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Account(AccountAction::Balance, _) => "balance",
            Self::Account(AccountAction::Freeze, _) => "freeze",
            Self::Account(AccountAction::Unfreeze, _) => "unfreeze",
            Self::Confirm { agreed: true, .. } => "agree",
            Self::Confirm { agreed: false, .. } => "refuse",
        }
    }
}

/// The gateway's action after playing the prompts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NextAction {
    /// Collects keys for the next step.
    Collect(CallState),
    /// Transfers the call to a human operator.
    Transfer,
    /// Ends the call.
    HangUp,
}

/// The prompts of a step and the action that follows them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallStep {
    /// Prompts to play, in order.
    pub prompts: Vec<PromptPart>,
    /// Language of the prompts.
    pub language: Language,
    /// Action after the prompts.
    pub action: NextAction,
}

/// Result of processing the keys pressed.
#[derive(Debug, Clone)]
pub enum InputResult {
    /// The next step, which needs no operation.
    CallStep(CallStep),
    /// An operation to run first. Pass its result to [`after_operation`].
    Run(CallOperation),
}

/// Configuration of the menu.
#[derive(Debug, Clone, Copy)]
pub struct MenuOptions {
    /// The only language, or `None` to let the caller choose.
    pub language: Option<Language>,
    /// `true` if calls can be transferred to a human operator.
    pub operator: bool,
    /// Maximum number of attempts per input.
    pub attempts_max: u8,
}

/// Returns the first step of a call.
pub fn first_step(options: MenuOptions) -> CallStep {
    let position = if options.language.is_some() { MenuPosition::Menu } else { MenuPosition::Language };
    let language = options.language.unwrap_or_default();
    prompt(vec![PromptPart::Say(Sentence::Welcome)], language, position, options)
}

/// Processes the keys that the caller pressed. Empty `digits` mean that the input timed out.
pub fn handle_input(call_state: CallState, digits: &str, options: MenuOptions) -> InputResult {
    // `#` only terminates the input.
    let digits = digits.strip_suffix('#').unwrap_or(digits);
    if digits.is_empty() {
        return InputResult::CallStep(retry(call_state, PromptPart::Say(Sentence::NothingEntered), options));
    }
    let language = call_state.language;
    let go_to = |position| InputResult::CallStep(prompt(Vec::new(), language, position, options));
    match (call_state.position, digits) {
        (MenuPosition::Language, "1") => {
            InputResult::CallStep(prompt(Vec::new(), Language::Chinese, MenuPosition::Menu, options))
        }
        (MenuPosition::Language, "2") => {
            InputResult::CallStep(prompt(Vec::new(), Language::English, MenuPosition::Menu, options))
        }
        (MenuPosition::Menu, "1") => go_to(MenuPosition::Password(AccountAction::Balance)),
        (MenuPosition::Menu, "2") => go_to(MenuPosition::Password(AccountAction::Freeze)),
        (MenuPosition::Menu, "3") => go_to(MenuPosition::Password(AccountAction::Unfreeze)),
        (MenuPosition::Menu, "4") => go_to(MenuPosition::Decision),
        (MenuPosition::Menu, "9") => go_to(MenuPosition::Menu),
        (MenuPosition::Menu, "0") if options.operator => InputResult::CallStep(CallStep {
            prompts: vec![PromptPart::Say(Sentence::PutThrough)],
            language,
            action: NextAction::Transfer,
        }),
        (MenuPosition::Decision, "1") => go_to(MenuPosition::Code { agreed: true }),
        (MenuPosition::Decision, "2") => go_to(MenuPosition::Code { agreed: false }),
        (MenuPosition::Decision | MenuPosition::Password(_) | MenuPosition::Code { .. }, BACK) => {
            go_to(MenuPosition::Menu)
        }
        (MenuPosition::Password(action), digits) => match PaymentPassword::parse(digits) {
            Some(password) => InputResult::Run(CallOperation::Account(action, password)),
            None => InputResult::CallStep(retry(call_state, PromptPart::Say(Sentence::NotUnderstood), options)),
        },
        (MenuPosition::Code { agreed }, digits) => match code_of(digits) {
            Some(code) => InputResult::Run(CallOperation::Confirm { code, agreed }),
            None => InputResult::CallStep(retry(call_state, PromptPart::Say(Sentence::NotUnderstood), options)),
        },
        _ => InputResult::CallStep(retry(call_state, PromptPart::Say(Sentence::NotUnderstood), options)),
    }
}

/// Returns the step after an operation, given its result prompts or its refusal.
pub fn after_operation(
    call_state: CallState,
    result: Result<Vec<PromptPart>, Refusal>,
    options: MenuOptions,
) -> CallStep {
    match result {
        Ok(prompts) => prompt(prompts, call_state.language, MenuPosition::Menu, options),
        Err(refusal @ (Refusal::WrongPassword | Refusal::WrongCode)) => {
            retry(call_state, PromptPart::Refused(refusal), options)
        }
        // Every further password attempt would fail until the lock expires.
        Err(refusal @ Refusal::PasswordLocked(_)) => goodbye(vec![PromptPart::Refused(refusal)], call_state.language),
        Err(refusal) => prompt(vec![PromptPart::Refused(refusal)], call_state.language, MenuPosition::Menu, options),
    }
}

/// Ends the call of a number that this province does not serve. `home` is its home province, if it belongs to this
/// operator.
pub fn refer_to_home(language: Language, home: Option<String>) -> CallStep {
    let prompts = match home {
        Some(province) => {
            vec![
                PromptPart::Say(Sentence::HomeElsewhere),
                PromptPart::Digits(province),
                PromptPart::Say(Sentence::CallHome),
            ]
        }
        None => vec![PromptPart::Say(Sentence::NoSubscriber)],
    };
    goodbye(prompts, language)
}

/// Ends a call that has reached the step limit, after playing the result of `next`.
pub fn end_at_step_limit(next: CallStep) -> CallStep {
    let NextAction::Collect(call_state) = next.action else { return next };
    // Omit the input prompts, because no input will be collected.
    let input = input_prompts(call_state.position, true);
    let mut prompts: Vec<PromptPart> = next.prompts.into_iter().filter(|part| !input.contains(part)).collect();
    prompts.push(PromptPart::Say(Sentence::CallTooLong));
    goodbye(prompts, next.language)
}

/// Returns the step after the caller has hung up.
pub fn hung_up(language: Language) -> CallStep {
    CallStep { prompts: Vec::new(), language, action: NextAction::HangUp }
}

/// Plays `prompts` and prompts for the first attempt at an input.
fn prompt(mut prompts: Vec<PromptPart>, language: Language, position: MenuPosition, options: MenuOptions) -> CallStep {
    prompts.extend(input_prompts(position, options.operator));
    CallStep { prompts, language, action: NextAction::Collect(CallState { position, language, attempts: 0 }) }
}

/// Repeats the prompt, or ends the call at the attempt limit.
fn retry(call_state: CallState, reason: PromptPart, options: MenuOptions) -> CallStep {
    let attempts = call_state.attempts.saturating_add(1);
    if attempts >= options.attempts_max {
        return goodbye(vec![reason], call_state.language);
    }
    let mut next = prompt(vec![reason], call_state.language, call_state.position, options);
    next.action = NextAction::Collect(CallState { attempts, ..call_state });
    next
}

fn goodbye(mut prompts: Vec<PromptPart>, language: Language) -> CallStep {
    prompts.push(PromptPart::Say(Sentence::Goodbye));
    CallStep { prompts, language, action: NextAction::HangUp }
}

/// Returns the prompts for an input.
fn input_prompts(position: MenuPosition, operator: bool) -> Vec<PromptPart> {
    let prompts: &[Sentence] = match position {
        MenuPosition::Language => &[Sentence::ChooseLanguage],
        MenuPosition::Menu if operator => &[Sentence::Menu, Sentence::MenuOperator],
        MenuPosition::Menu => &[Sentence::Menu],
        MenuPosition::Decision => &[Sentence::AgreeOrRefuse],
        MenuPosition::Password(_) => &[Sentence::EnterPassword],
        MenuPosition::Code { .. } => &[Sentence::EnterCode],
    };
    prompts.iter().copied().map(PromptPart::Say).collect()
}

impl MenuPosition {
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
