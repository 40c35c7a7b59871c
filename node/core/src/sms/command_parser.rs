//! Parser of SMS commands. The keywords come from the table in `mpss_domain::sms::keyword`.
//!
//! A command is its letters and digits, in any case and width. Any other character is a separator, unless it could
//! change an amount or cast doubt on a command that can do harm.

use mpss_domain::accounts::Language;
use mpss_domain::base::notation::{is_invisible, plain_chars};
use mpss_domain::sms::keyword::{Keyword, TABLE, kind_words};
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{AccountKind, BusinessDay, Msisdn, ProductCode, Refusal, half_width};
use mpss_formats::amount::{is_currency, without_thousands};
use mpss_secrets::card_cipher::CardPin;
use mpss_secrets::password::PaymentPassword;
use zeroize::Zeroizing;

use crate::amount::parse_amount;
use crate::self_service::Operation;

/// Symbols that turn a number into something other than an amount in yuan.
const FOREIGN_UNITS: &str = "%‰$€£";

/// Symbols that mean a question or "no", and the replacement for undecodable text, which may mean anything.
const DOUBTS: &str = "?¿﹖⁇⁈⁉❓❔×✕✖✗✘❌❎⛔👎🙅🚫🛑\u{fffd}";

/// Polite words that are ignored before and after a command.
const COURTESIES: [&str; 17] = [
    "谢谢您",
    "谢谢你",
    "谢谢",
    "謝謝",
    "多谢",
    "感谢",
    "谢了",
    "好的",
    "您好",
    "你好",
    "请",
    "THANK YOU",
    "THANKS",
    "THX",
    "PLEASE",
    "PLS",
    "OK",
];

/// Number of digits in a password or a code.
const CODE_DIGITS: usize = 6;

/// Maximum length of a command after normalization, in characters. Longer input is rejected.
const CHARS_MAX: usize = 160;

/// Length of a recharge card PIN that follows a phone number without a separator.
const GLUED_PIN_DIGITS: usize = 18;

/// Parses an SMS into its language and command. A request for help or an incomplete command yields `Some(Err(reply))`, and input that is not
/// a command yields `None`.
pub(crate) fn parse(input: &str) -> (Language, Option<Result<Operation, SmsReply>>) {
    let (plain, is_doubtful) = normalize(input);
    let Some((keyword, word, rest)) = keyword_of(without_courtesies(&plain)) else {
        return (language_of(&plain, None), None);
    };
    let read = |text: &str| parse_words(keyword, text);
    let separated = || Zeroizing::new(rest.replace(|letter: char| !letter.is_alphanumeric(), " "));
    let command = match keyword {
        Keyword::Help | Keyword::Balance | Keyword::Accounts | Keyword::Statement | Keyword::Freeze | Keyword::No => {
            read(&separated())
        }
        Keyword::Complain => Ok(complaint(input, word)),
        _ if is_doubtful => Err(SmsReply::Usage(keyword)),
        // With its optional quantity, a purchase could be read in two ways.
        Keyword::Buy => read(&with_plain_amounts(rest)),
        // The two readings give different numbers of arguments, so at most one is valid.
        Keyword::Pay | Keyword::Limits | Keyword::BankTopUp => {
            read(&Zeroizing::new(rest.replace([',', '。'], " "))).or_else(|_| read(&with_plain_amounts(rest)))
        }
        _ => read(&separated()),
    };
    (language_of(&plain, Some((keyword, word))), Some(command))
}

/// Returns the complaint with the text that follows the keyword `word` in `input`, or the query if there is none. Staff
/// read the text and the log keeps it, so every number that may be a password or a code is overwritten.
fn complaint(input: &str, word: &str) -> Operation {
    let visible = input.chars().filter(|letter| !is_invisible(*letter));
    let letters = visible.map(|letter| if letter.is_control() && letter != '\n' { ' ' } else { letter });
    let mut letters = Zeroizing::new(letters.collect::<Vec<char>>());
    let is_digit = |letter: &char| half_width(*letter).is_ascii_digit();
    for run in letters.split_mut(|letter| !is_digit(letter)).filter(|run| run.len() == CODE_DIGITS) {
        run.fill('*');
    }
    let length = word.chars().count();
    let is_word = |part: &[char]| part.iter().map(|letter| half_width(*letter).to_ascii_uppercase()).eq(word.chars());
    let start = letters.windows(length).position(is_word).map_or(0, |at| at + length);
    let rest =
        letters[start..].iter().skip_while(|letter| letter.is_whitespace() || ":,#。".contains(half_width(**letter)));
    let text = rest.collect::<String>().trim_end().to_owned();
    if text.contains(char::is_alphanumeric) { Operation::Complain { text } } else { Operation::WorkOrders }
}

/// Normalizes input to upper case and half width, with one space for each run of separators and between a word and a
/// number. Keeps the symbols that may belong to an amount. Also returns whether the input expresses doubt.
fn normalize(input: &str) -> (Zeroizing<String>, bool) {
    let mut plain = Zeroizing::new(String::with_capacity(2 * input.len()));
    let mut letters = plain_chars(input).peekable();
    let (mut previous, mut is_doubtful) = (' ', false);
    while let Some(letter) = letters.next() {
        let next = letters.peek().copied().unwrap_or(' ');
        is_doubtful |= DOUBTS.contains(letter);
        match letter {
            _ if letter.is_alphanumeric() => {
                if previous.is_alphanumeric() && previous.is_numeric() != letter.is_numeric() {
                    plain.push(' ');
                }
                plain.extend(letter.to_uppercase());
            }
            _ if FOREIGN_UNITS.contains(letter) => plain.push(letter),
            ',' | '。' if previous.is_numeric() && next.is_numeric() => plain.push(letter),
            '.' | '。' if !previous.is_alphabetic() && next.is_numeric() => plain.push('.'),
            '-' | '−' if !previous.is_alphanumeric() && (next.is_numeric() || "¥￥".contains(next)) => {
                plain.push('-')
            }
            _ if plain.ends_with(' ') => {}
            _ => plain.push(' '),
        }
        previous = letter;
        if plain.chars().count() > CHARS_MAX {
            // The truncated rest could negate the command.
            return (plain, true);
        }
    }
    (plain, is_doubtful)
}

/// Reads `1,234` as one number, and the full stop of a Chinese keyboard in `12。5` as a decimal point.
fn with_plain_amounts(text: &str) -> Zeroizing<String> {
    let mut plain = Zeroizing::new(String::with_capacity(text.len() + 1));
    for word in Zeroizing::new(text.replace('。', ".")).split_whitespace() {
        plain.push_str(&Zeroizing::new(without_thousands(word).unwrap_or_else(|| word.replace(',', " "))));
        plain.push(' ');
    }
    plain
}

/// Parses the words after a keyword, joining the groups of a phone number, a password or a code.
fn parse_words(keyword: Keyword, text: &str) -> Result<Operation, SmsReply> {
    let has_amounts = matches!(keyword, Keyword::Pay | Keyword::Limits | Keyword::BankTopUp | Keyword::Buy);
    let words: Vec<&str> = text.split_whitespace().filter(|word| !(has_amounts && is_currency(word))).collect();
    let in_front = number_in_front(&words).filter(|_| matches!(keyword, Keyword::Pay | Keyword::TopUp));
    let (number, mut words) =
        in_front.map_or((None, words.as_slice()), |(number, rest)| (Some(number.to_string()), rest));
    let codes_max = match keyword {
        Keyword::TopUp => 0,
        _ if has_amounts || keyword == Keyword::Freeze => 1,
        _ => usize::MAX,
    };
    let mut codes = Vec::new();
    while codes.len() < codes_max
        && let Some((rest, groups)) = code_at_end(words)
    {
        codes.push(Zeroizing::new(groups.concat()));
        words = rest;
    }
    let codes = codes.iter().rev().map(|code| code.as_str());
    let parts: Vec<&str> = number.as_deref().into_iter().chain(words.iter().copied()).chain(codes).collect();
    parse_arguments(keyword, &parts)
}

/// Splits off the last words if together they are a password or a code.
fn code_at_end<'a>(words: &'a [&'a str]) -> Option<(&'a [&'a str], &'a [&'a str])> {
    (0..words.len()).rev().take(CODE_DIGITS).map(|start| words.split_at(start)).find(|(_, groups)| {
        let mut bytes = groups.iter().flat_map(|group| group.bytes());
        bytes.clone().count() == CODE_DIGITS && bytes.all(|byte| byte.is_ascii_digit())
    })
}

fn without_courtesies(mut plain: &str) -> &str {
    loop {
        plain = plain.trim_matches(|letter: char| !letter.is_alphanumeric());
        match COURTESIES.iter().find_map(|word| plain.strip_suffix(*word).or_else(|| plain.strip_prefix(*word))) {
            Some(rest) => plain = rest,
            None => return plain,
        }
    }
}

/// Splits off a leading phone number, which may be grouped (`189 0000 0002`) or have a country code. Returns `None` if
/// there is no number, or if nothing follows it, in which case it is a card PIN.
fn number_in_front<'a>(parts: &'a [&'a str]) -> Option<(Msisdn, &'a [&'a str])> {
    let parts = parts.strip_prefix(&["86"]).or_else(|| parts.strip_prefix(&["0086"])).unwrap_or(parts);
    let is_grouped = parts.len() >= 3 && parts[..3].iter().all(|part| (3..=5).contains(&part.len()));
    let (number, rest) = parts.split_at_checked(if is_grouped { 3 } else { 1 })?;
    // This may be a secret, so it is zeroized.
    let digits = Zeroizing::new(number.concat());
    // The first groups of a PIN must not be read as a number with a prefix.
    let number = Msisdn::parse_lenient(&digits).filter(|_| !is_grouped || digits.len() == 11)?;
    (!rest.is_empty()).then_some((number, rest))
}

/// Returns the longest keyword that the input starts with, and the remaining input.
fn keyword_of(plain: &str) -> Option<(Keyword, &'static str, &str)> {
    let known = TABLE.iter().flat_map(|usage| usage.keywords.iter().map(|word| (usage.keyword, *word)));
    let begins = known.filter(|(keyword, word)| {
        plain.strip_prefix(*word).is_some_and(|rest| {
            let is_number = word.bytes().all(|byte| byte.is_ascii_digit());
            // The keyword must not be a prefix of a longer word or number. Chinese text follows without a space.
            let continues = |next: char| match keyword {
                Keyword::Complain => word.is_ascii() && next.is_ascii_alphabetic(),
                _ if is_number => next.is_numeric(),
                _ => next.is_alphabetic(),
            };
            !rest.chars().next().is_some_and(continues)
        })
    });
    let (keyword, word) = begins.max_by_key(|(_, word)| word.len())?;
    Some((keyword, word, &plain[word.len()..]))
}

/// Selects English only for English input. Pinyin abbreviations and bare digits count as Chinese.
fn language_of(plain: &str, word: Option<(Keyword, &str)>) -> Language {
    let english = match word {
        Some((keyword, word)) => {
            word.len() > 2 && word != keyword.usage().keywords[0] && word.bytes().all(|byte| byte.is_ascii_uppercase())
        }
        None => !plain.is_empty() && plain.is_ascii() && plain.bytes().any(|byte| byte.is_ascii_alphabetic()),
    };
    if english { Language::English } else { Language::Chinese }
}

fn parse_arguments(keyword: Keyword, parts: &[&str]) -> Result<Operation, SmsReply> {
    let usage_reply = || SmsReply::Usage(keyword);
    let password = |text: &str| PaymentPassword::parse(text).ok_or_else(usage_reply);
    let money = |text: &str| parse_amount(text).map_err(|_| usage_reply());
    let code = |text: &str| -> Result<u32, SmsReply> {
        let six = text.len() == CODE_DIGITS && text.bytes().all(|byte| byte.is_ascii_digit());
        if six { text.parse().map_err(|_| usage_reply()) } else { Err(usage_reply()) }
    };
    let product =
        |text: &str| text.parse::<ProductCode>().map_err(|_| SmsReply::Refused(keyword, Refusal::ProductNotFound));
    let (kind, plain_parts) = match parts.split_first() {
        Some((first, rest)) => match kind_of(first) {
            Some(kind) => (Some(kind), rest),
            None => (None, parts),
        },
        None => (None, parts),
    };
    // A query can do no harm, so words may follow it. Digits suggest that another command was meant.
    let has_digits = parts.iter().any(|part| part.contains(char::is_numeric));
    match (keyword, plain_parts) {
        (Keyword::Help, _) => Err(SmsReply::Help),
        (Keyword::Balance, _) if !has_digits => Ok(Operation::Balance),
        (Keyword::Accounts, _) if !has_digits => Ok(Operation::Details),
        (Keyword::Statement, _) if !has_digits => Ok(Operation::Statement { kind }),
        (Keyword::Limits, []) => Ok(Operation::Limits),
        (Keyword::OptIn, [sent]) => Ok(Operation::OptIn { code: code(sent)? }),
        (Keyword::OptOut, []) if kind.is_none() => Ok(Operation::OptOut),
        (Keyword::BankBalance, [given]) => Ok(Operation::BankBalance { password: password(given)? }),
        // The password may optionally be repeated.
        (Keyword::Open, [first, again]) if first != again => Err(SmsReply::PasswordsDiffer),
        (Keyword::Open, [first] | [first, _]) => Ok(Operation::Open { kind, code: None, password: password(first)? }),
        (Keyword::Verify, [sent, given]) => {
            Ok(Operation::Open { kind, code: Some(code(sent)?), password: password(given)? })
        }
        (Keyword::Close, [given]) => Ok(Operation::Close { kind, password: password(given)? }),
        (Keyword::Freeze, [date @ .., given]) => {
            let day = || BusinessDay::parse_lenient(&date.join(" ")).ok_or_else(usage_reply);
            let until = (!date.is_empty()).then(day).transpose()?;
            Ok(Operation::Freeze { kind, until, password: password(given)? })
        }
        (Keyword::DefaultAccount, [given]) => {
            Ok(Operation::SetDefault { kind: kind.ok_or_else(usage_reply)?, password: password(given)? })
        }
        (Keyword::BankTopUp, [sum, given]) => {
            Ok(Operation::BankTopUp { amount: money(sum)?, password: password(given)? })
        }
        // Nothing is bought without an amount, even if the password is given.
        (Keyword::Buy, [digits] | [digits, _]) => Ok(Operation::Offer { product: product(digits)? }),
        (Keyword::Buy, [digits, quantity @ .., sum, given]) if quantity.len() <= 1 => Ok(Operation::Buy {
            kind,
            product: product(digits)?,
            quantity: quantity.first().map_or(Ok(1), |units| units.parse::<u32>()).map_err(|_| usage_reply())?,
            amount: money(sum)?,
            password: password(given)?,
        }),
        (Keyword::Unfreeze, [given]) => Ok(Operation::Unfreeze { kind, password: password(given)? }),
        (Keyword::Limits, [per_payment, daily, given]) => Ok(Operation::SetLimits {
            kind,
            per_payment: money(per_payment)?,
            daily: money(daily)?,
            password: password(given)?,
        }),
        (Keyword::Password, [_, new, again]) if new != again => Err(SmsReply::PasswordsDiffer),
        (Keyword::Password, [old, new] | [old, new, _]) => {
            Ok(Operation::SetPassword { old: password(old)?, new: password(new)? })
        }
        (Keyword::Pay, [payee, sum, given]) => Ok(Operation::Transfer {
            payee: payee.parse().map_err(|_| usage_reply())?,
            amount: money(sum)?,
            password: password(given)?,
        }),
        (Keyword::TopUp, [pin]) => top_up(pin).ok_or_else(usage_reply),
        // PINs are printed in groups.
        (Keyword::TopUp, [first, groups @ ..]) => {
            let payee = first.parse::<Msisdn>().ok();
            let pin = Zeroizing::new(if payee.is_some() { groups.concat() } else { parts.concat() });
            Ok(Operation::TopUp { payee, pin: CardPin::parse_recharge(&pin).ok_or_else(usage_reply)? })
        }
        (Keyword::Bind, [sent, given]) => Ok(Operation::Bind { code: code(sent)?, password: password(given)? }),
        // Never guess which charge is meant.
        (Keyword::Yes | Keyword::No, []) => Err(SmsReply::CodeNeeded(keyword)),
        (Keyword::Yes | Keyword::No, [sent]) => {
            Ok(Operation::Confirm { code: code(sent)?, agreed: keyword == Keyword::Yes })
        }
        _ => Err(usage_reply()),
    }
}

fn kind_of(word: &str) -> Option<AccountKind> {
    let kinds = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];
    kinds.into_iter().find(|kind| kind_words(*kind).contains(&word))
}

/// Returns the keyword that names an operation in replies.
pub(super) const fn keyword_for(operation: &Operation) -> Keyword {
    match operation {
        Operation::Balance => Keyword::Balance,
        Operation::Details => Keyword::Accounts,
        Operation::Limits | Operation::SetLimits { .. } => Keyword::Limits,
        Operation::Statement { .. } => Keyword::Statement,
        Operation::BankBalance { .. } => Keyword::BankBalance,
        Operation::SendOpeningCode { .. } | Operation::Open { code: None, .. } => Keyword::Open,
        Operation::Open { .. } => Keyword::Verify,
        Operation::Close { .. } => Keyword::Close,
        Operation::Freeze { .. } => Keyword::Freeze,
        Operation::Unfreeze { .. } => Keyword::Unfreeze,
        Operation::SetPassword { .. } => Keyword::Password,
        Operation::SetDefault { .. } => Keyword::DefaultAccount,
        Operation::Transfer { .. } => Keyword::Pay,
        Operation::TopUp { .. } => Keyword::TopUp,
        Operation::BankTopUp { .. } => Keyword::BankTopUp,
        Operation::Bind { .. } => Keyword::Bind,
        Operation::Confirm { agreed: true, .. } => Keyword::Yes,
        Operation::Confirm { .. } => Keyword::No,
        Operation::Offer { .. } | Operation::Buy { .. } => Keyword::Buy,
        Operation::Complain { .. } | Operation::WorkOrders => Keyword::Complain,
        Operation::OptIn { .. } => Keyword::OptIn,
        Operation::OptOut => Keyword::OptOut,
    }
}

/// Parses a PIN, or a phone number directly followed by a PIN.
fn top_up(digits: &str) -> Option<Operation> {
    let has_pin_suffix = digits.len() == 11 + GLUED_PIN_DIGITS && digits.is_ascii();
    let payee = digits.get(..11).filter(|_| has_pin_suffix).and_then(|number| number.parse::<Msisdn>().ok());
    let pin = if payee.is_some() { &digits[11..] } else { digits };
    Some(Operation::TopUp { payee, pin: CardPin::parse_recharge(pin)? })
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
