//! Parser of SMS commands. Accepts full-width digits and letters, any case, and spaces, `#`, `*` or nothing between the
//! arguments. The keywords come from the table in `mpss_domain::sms::keyword`.

use mpss_domain::accounts::Language;
use mpss_domain::sms::keyword::{Keyword, TABLE};
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{AccountKind, Money, Msisdn, half_width, without_grouping};
use mpss_secrets::card_cipher::CardPin;
use mpss_secrets::password::PaymentPassword;
use zeroize::Zeroizing;

use crate::amount::parse_amount;

/// Punctuation that is significant; all other punctuation only separates. Dropping `-` or `%` would change an amount,
/// and a question mark is not consent.
const SIGNIFICANT_SYMBOLS: &str = ".-%?";

/// Symbols that mean "no".
const NEGATIVE_SYMBOLS: &str = "❌✖✗✘👎🙅🚫";

/// Polite endings that are ignored. Any other trailing content changes the command.
const COURTESIES: [&str; 9] = ["谢谢您", "谢谢你", "谢谢", "多谢", "谢了", "好的", "THANK YOU", "THANKS", "THX"];

/// Maximum length of a command after normalization, in characters. Longer input is rejected.
const CHARS_MAX: usize = 160;

/// Length of a recharge card PIN that follows a phone number without a separator.
const GLUED_PIN_DIGITS: usize = 18;

/// Keywords for account kinds.
const KINDS: [(AccountKind, [&str; 3]); 3] = [
    (AccountKind::StoredValue, ["XN", "虚拟", "VIRTUAL"]),
    (AccountKind::Communication, ["TX", "通信", "COMMUNICATION"]),
    (AccountKind::Bank, ["YH", "银行", "BANK"]),
];

/// A parsed SMS command. Passwords and PINs in it are never printed.
#[derive(Debug)]
pub(crate) enum SmsCommand {
    Help,
    Balance,
    Accounts,
    Statement,
    Open { kind: Option<AccountKind>, password: PaymentPassword },
    Close { kind: Option<AccountKind>, password: PaymentPassword },
    Freeze { kind: Option<AccountKind>, password: PaymentPassword },
    Unfreeze { kind: Option<AccountKind>, password: PaymentPassword },
    Limits { kind: Option<AccountKind>, per_payment: Money, daily: Money, password: PaymentPassword },
    Password { old: PaymentPassword, new: PaymentPassword },
    Pay { payee: Msisdn, amount: Money, password: PaymentPassword },
    TopUp { payee: Option<Msisdn>, pin: CardPin },
    Bind { code: u32, password: PaymentPassword },
    Confirm { code: u32, agreed: bool },
}

/// Parses an SMS into its language and command. An incomplete command yields `Some(Err(reply))`, and input that is not
/// a command yields `None`.
pub(crate) fn parse(input: &str) -> (Language, Option<Result<SmsCommand, SmsReply>>) {
    let plain = normalize(input);
    let plain = without_courtesies(&plain);
    let Some((keyword, word, rest)) = keyword_of(plain) else { return (language_of(plain, None), None) };
    let parts: Vec<&str> = rest.split_whitespace().collect();
    let takes_number = matches!(keyword, Keyword::Pay | Keyword::TopUp);
    let in_front = number_in_front(&parts).filter(|_| takes_number).map(|(number, rest)| (number.to_string(), rest));
    let parts = match &in_front {
        Some((number, rest)) => std::iter::once(number.as_str()).chain(rest.iter().copied()).collect(),
        None => parts,
    };
    (language_of(plain, Some(word)), Some(parse_arguments(keyword, &parts)))
}

/// Normalizes input to upper case and half width, with a single space for each run of separators.
fn normalize(input: &str) -> Zeroizing<String> {
    let mut plain = Zeroizing::new(String::with_capacity(input.len()));
    let mut letters = input.chars().map(half_width).filter(|letter| !is_zero_width(*letter)).peekable();
    while let Some(letter) = letters.next() {
        let before_digit = letters.peek().is_some_and(|next| next.is_numeric());
        match letter {
            letter if NEGATIVE_SYMBOLS.contains(letter) => plain.push('?'),
            // A full stop, not a decimal point.
            '.' if !before_digit => plain.push(' '),
            letter if letter.is_alphanumeric() || SIGNIFICANT_SYMBOLS.contains(letter) => {
                plain.extend(letter.to_uppercase())
            }
            _ if plain.ends_with(' ') => {}
            _ => plain.push(' '),
        }
        // A currency unit ends the amount.
        if matches!(letter, '元' | '块' | '圆') && before_digit {
            plain.push(' ');
        }
        if plain.chars().count() > CHARS_MAX {
            // The truncated rest could negate the command, so make it invalid.
            plain.push_str(" ?");
            break;
        }
    }
    let trimmed = plain.trim().to_owned();
    Zeroizing::new(trimmed)
}

/// Returns `true` for zero-width characters, which often come with pasted input.
const fn is_zero_width(letter: char) -> bool {
    matches!(letter, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{fe0f}' | '\u{feff}')
}

fn without_courtesies(mut plain: &str) -> &str {
    while let Some(rest) = COURTESIES.iter().find_map(|ending| plain.strip_suffix(ending)) {
        plain = rest.trim_end();
    }
    plain
}

/// Splits off a leading phone number, which may be grouped (`189 0000 0002`) or have a country code. Returns `None` if
/// there is no number, or if nothing follows it, in which case it is a card PIN.
fn number_in_front<'a>(parts: &'a [&'a str]) -> Option<(Msisdn, &'a [&'a str])> {
    let parts = parts.strip_prefix(&["86"]).or_else(|| parts.strip_prefix(&["0086"])).unwrap_or(parts);
    let is_grouped = parts.len() >= 3 && parts[..3].iter().map(|part| part.len()).eq([3, 4, 4]);
    let (number, rest) = parts.split_at_checked(if is_grouped { 3 } else { 1 })?;
    // This may be a secret, so it is zeroized.
    let number = Msisdn::parse_lenient(&Zeroizing::new(number.concat()))?;
    (!rest.is_empty()).then_some((number, rest))
}

/// Returns the longest keyword that the input starts with, and the remaining input.
fn keyword_of(plain: &str) -> Option<(Keyword, &'static str, &str)> {
    let known = TABLE.iter().flat_map(|usage| usage.keywords.iter().map(|word| (usage.keyword, *word)));
    let begins = known.filter(|(_, word)| {
        plain.strip_prefix(*word).is_some_and(|rest| {
            let is_number = word.bytes().all(|byte| byte.is_ascii_digit());
            // The keyword must not be a prefix of a longer word or number.
            let continues = |next: char| if is_number { next.is_numeric() } else { next.is_alphabetic() };
            !rest.chars().next().is_some_and(continues)
        })
    });
    let (keyword, word) = begins.max_by_key(|(_, word)| word.len())?;
    Some((keyword, word, &plain[word.len()..]))
}

/// Selects English only for English input. Pinyin abbreviations and bare digits count as Chinese.
fn language_of(plain: &str, word: Option<&str>) -> Language {
    let english = match word {
        Some(word) => word.len() > 2 && word.bytes().all(|byte| byte.is_ascii_uppercase()),
        None => !plain.is_empty() && plain.is_ascii() && plain.bytes().any(|byte| byte.is_ascii_alphabetic()),
    };
    if english { Language::English } else { Language::Chinese }
}

fn parse_arguments(keyword: Keyword, parts: &[&str]) -> Result<SmsCommand, SmsReply> {
    let usage_reply = || SmsReply::Usage(keyword);
    let password = |text: &str| PaymentPassword::parse(text).ok_or_else(usage_reply);
    let money = |text: &str| {
        let text = text.strip_prefix("RMB").unwrap_or(text);
        let text = text.strip_suffix(['整', '钱']).unwrap_or(text);
        let bare = ["元", "块", "圆", "YUAN", "RMB"].iter().find_map(|unit| text.strip_suffix(unit));
        parse_amount(bare.unwrap_or(text)).map_err(|_| usage_reply())
    };
    let code = |text: &str| -> Result<u32, SmsReply> {
        let six = text.len() == 6 && text.bytes().all(|byte| byte.is_ascii_digit());
        if six { text.parse().map_err(|_| usage_reply()) } else { Err(usage_reply()) }
    };
    let (kind, plain_parts) = match parts.split_first() {
        Some((first, rest)) => match kind_of(first) {
            Some(kind) => (Some(kind), rest),
            None => (None, parts),
        },
        None => (None, parts),
    };
    match (keyword, plain_parts) {
        (Keyword::Help, _) => Ok(SmsCommand::Help),
        (Keyword::Balance, []) => Ok(SmsCommand::Balance),
        (Keyword::Accounts, []) => Ok(SmsCommand::Accounts),
        (Keyword::Statement, []) => Ok(SmsCommand::Statement),
        // Two groups of three digits, as codes are displayed.
        (Keyword::Open, [first, second]) if first.len() == 3 && second.len() == 3 => {
            Ok(SmsCommand::Open { kind, password: password(&Zeroizing::new([*first, *second].concat()))? })
        }
        // The password may optionally be repeated.
        (Keyword::Open, [first, again]) if first != again => Err(SmsReply::PasswordsDiffer),
        (Keyword::Open, [first] | [first, _]) => Ok(SmsCommand::Open { kind, password: password(first)? }),
        (Keyword::Close, [given]) => Ok(SmsCommand::Close { kind, password: password(given)? }),
        (Keyword::Freeze, [given]) => Ok(SmsCommand::Freeze { kind, password: password(given)? }),
        (Keyword::Unfreeze, [given]) => Ok(SmsCommand::Unfreeze { kind, password: password(given)? }),
        (Keyword::Limits, [per_payment, daily, given]) => Ok(SmsCommand::Limits {
            kind,
            per_payment: money(per_payment)?,
            daily: money(daily)?,
            password: password(given)?,
        }),
        (Keyword::Password, [_, new, again]) if new != again => Err(SmsReply::PasswordsDiffer),
        (Keyword::Password, [old, new] | [old, new, _]) => {
            Ok(SmsCommand::Password { old: password(old)?, new: password(new)? })
        }
        (Keyword::Pay, [payee, sum, given]) => Ok(SmsCommand::Pay {
            payee: payee.parse().map_err(|_| usage_reply())?,
            amount: money(sum)?,
            password: password(given)?,
        }),
        (Keyword::TopUp, [pin]) => top_up(&Zeroizing::new(without_grouping(pin))).ok_or_else(usage_reply),
        // PINs are printed in groups.
        (Keyword::TopUp, [first, groups @ ..]) => {
            let payee = first.parse::<Msisdn>().ok();
            let pin = Zeroizing::new(if payee.is_some() { groups.concat() } else { parts.concat() });
            let pin = Zeroizing::new(without_grouping(&pin));
            Ok(SmsCommand::TopUp { payee, pin: CardPin::parse_recharge(&pin).ok_or_else(usage_reply)? })
        }
        (Keyword::Bind, [sent, given]) => Ok(SmsCommand::Bind { code: code(sent)?, password: password(given)? }),
        // Never guess which charge is meant.
        (Keyword::Yes | Keyword::No, []) => Err(SmsReply::CodeNeeded(keyword)),
        (Keyword::Yes | Keyword::No, groups) => {
            Ok(SmsCommand::Confirm { code: code(&groups.concat())?, agreed: keyword == Keyword::Yes })
        }
        _ => Err(usage_reply()),
    }
}

fn kind_of(word: &str) -> Option<AccountKind> {
    KINDS.iter().find(|(_, content)| content.contains(&word)).map(|(kind, _)| *kind)
}

/// Parses a PIN, or a phone number directly followed by a PIN.
fn top_up(digits: &str) -> Option<SmsCommand> {
    let has_pin_suffix = digits.len() == 11 + GLUED_PIN_DIGITS && digits.is_ascii();
    let payee = digits.get(..11).filter(|_| has_pin_suffix).and_then(|number| number.parse::<Msisdn>().ok());
    let pin = if payee.is_some() { &digits[11..] } else { digits };
    Some(SmsCommand::TopUp { payee, pin: CardPin::parse_recharge(pin)? })
}

/// Fuzzing entry point. Returns `true` if `bytes` are a complete command.
///
/// # Panics
/// Panics if the error reply renders as an empty string.
#[must_use]
pub fn is_command(bytes: &[u8]) -> bool {
    let Ok(input) = std::str::from_utf8(bytes) else { return false };
    let (language, parsed) = parse(input);
    if let Some(Err(response)) = &parsed {
        let text = mpss_domain::SmsContent::Reply(Box::new(response.clone())).render(language);
        assert!(!text.is_empty(), "every reply can be parsed");
    }
    matches!(parsed, Some(Ok(_)))
}
