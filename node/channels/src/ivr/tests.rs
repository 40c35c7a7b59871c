//! Table tests of every menu branch, and property tests: no input has an effect without the right secret, and every
//! call ends.

#![allow(clippy::unwrap_used, reason = "tests")]

use mpss_domain::accounts::Language;
use mpss_domain::{LogTime, Msisdn, Refusal};
use proptest::prelude::*;

use super::menu::{Deed, Heard, Next, Offer, Place, Standing, Switch, Then, after, begin, cut_off, elsewhere, hear};
use super::prompts::{Part, Sentence};
use super::token::{StepOf, open, seal};

const OFFER: Offer = Offer { language: None, operator: true, tries_max: 3 };
const RIGHT: &str = "739164";

/// Number of steps after which a call counts as endless.
const ENDLESS_STEPS: usize = 1_000;

const POSITIONS: [Place; 7] = [
    Place::Language,
    Place::Menu,
    Place::Decision,
    Place::Password(Switch::Freeze),
    Place::Password(Switch::Thaw),
    Place::Code { agreed: true },
    Place::Code { agreed: false },
];

fn at(place: Place) -> Standing {
    Standing { place, language: Language::Chinese, tries: 0 }
}

/// Describes a step: its prompts, the next position and the attempt count.
fn describe(next: &Next) -> String {
    let says: Vec<String> = next.says.iter().map(Part::id).collect();
    let then = match next.then {
        Then::Collect(standing) => format!("{:?}/{}", standing.place, standing.tries),
        then => format!("{then:?}"),
    };
    format!("{} -> {then}", says.join(" "))
}

fn press(standing: Standing, digits: &str) -> String {
    match hear(standing, digits, OFFER) {
        Heard::Next(next) => describe(&next),
        Heard::Do(operation) => format!("do {operation:?}"),
    }
}

#[test]
fn each_input_leads_to_the_expected_step() {
    let freeze = Place::Password(Switch::Freeze);
    let unfreeze = Place::Password(Switch::Thaw);
    let (yes, no) = (Place::Code { agreed: true }, Place::Code { agreed: false });
    for (place, digits, expected) in [
        (Place::Language, "1", "menu menu_operator -> Menu/0"),
        (Place::Language, "2#", "menu menu_operator -> Menu/0"),
        (Place::Language, "3", "not_understood choose_language -> Language/1"),
        (Place::Language, "", "nothing_entered choose_language -> Language/1"),
        (Place::Language, "*", "not_understood choose_language -> Language/1"),
        (Place::Menu, "1", "do balance"),
        (Place::Menu, "2", "enter_password -> Password(Freeze)/0"),
        (Place::Menu, "3", "enter_password -> Password(Thaw)/0"),
        (Place::Menu, "4", "agree_or_refuse -> Decision/0"),
        (Place::Menu, "9", "menu menu_operator -> Menu/0"),
        (Place::Menu, "0", "put_through -> Transfer"),
        (Place::Menu, "5", "not_understood menu menu_operator -> Menu/1"),
        (Place::Menu, "*", "not_understood menu menu_operator -> Menu/1"),
        (Place::Menu, "11", "not_understood menu menu_operator -> Menu/1"),
        (Place::Menu, "#", "nothing_entered menu menu_operator -> Menu/1"),
        (Place::Decision, "1", "enter_code -> Code { agreed: true }/0"),
        (Place::Decision, "2", "enter_code -> Code { agreed: false }/0"),
        (Place::Decision, "3", "not_understood agree_or_refuse -> Decision/1"),
        (Place::Decision, "*", "menu menu_operator -> Menu/0"),
        (freeze, "739164#", "do freeze"),
        (freeze, "739164", "do freeze"),
        (freeze, "73916#", "not_understood enter_password -> Password(Freeze)/1"),
        (freeze, "7391641", "not_understood enter_password -> Password(Freeze)/1"),
        (freeze, "73*164", "not_understood enter_password -> Password(Freeze)/1"),
        (freeze, "", "nothing_entered enter_password -> Password(Freeze)/1"),
        (freeze, "*", "menu menu_operator -> Menu/0"),
        (unfreeze, "739164#", "do thaw"),
        (unfreeze, "*#", "menu menu_operator -> Menu/0"),
        (unfreeze, "?", "not_understood enter_password -> Password(Thaw)/1"),
        (yes, "000000", "do agree"),
        (no, "999999#", "do refuse"),
        (yes, "12345", "not_understood enter_code -> Code { agreed: true }/1"),
        (no, "", "nothing_entered enter_code -> Code { agreed: false }/1"),
        (no, "*", "menu menu_operator -> Menu/0"),
    ] {
        assert_eq!(press(at(place), digits), expected, "{place:?} {digits:?}");
    }
}

#[test]
fn first_step_follows_the_configuration() {
    assert_eq!(describe(&begin(OFFER)), "welcome choose_language -> Language/0");
    let english = begin(Offer { language: Some(Language::English), operator: false, ..OFFER });
    assert_eq!((describe(&english).as_str(), english.language), ("welcome menu -> Menu/0", Language::English));
    let no_operator = hear(at(Place::Menu), "0", Offer { operator: false, ..OFFER });
    assert!(matches!(no_operator, Heard::Next(next) if describe(&next) == "not_understood menu -> Menu/1"));
    let Heard::Next(chosen) = hear(at(Place::Language), "2", OFFER) else { panic!("an answer") };
    assert_eq!(chosen.language, Language::English);
}

#[test]
fn operation_result_is_announced() {
    let freeze = at(Place::Password(Switch::Freeze));
    for (standing, done, expected) in [
        (freeze, Ok(vec![Part::Say(Sentence::AccountFrozen)]), "account_frozen menu menu_operator -> Menu/0"),
        (freeze, Err(Refusal::WrongPassword), "refusal.wrong_password enter_password -> Password(Freeze)/1"),
        (Standing { tries: 2, ..freeze }, Err(Refusal::WrongPassword), "refusal.wrong_password goodbye -> HangUp"),
        (freeze, Err(Refusal::PasswordLocked(LogTime(7))), "refusal.password_locked goodbye -> HangUp"),
        (freeze, Err(Refusal::AccountNotFound), "refusal.account_not_found menu menu_operator -> Menu/0"),
        (
            at(Place::Code { agreed: true }),
            Err(Refusal::WrongCode),
            "refusal.wrong_code enter_code -> Code { agreed: true }/1",
        ),
        (
            at(Place::Code { agreed: true }),
            Err(Refusal::NothingToConfirm),
            "refusal.nothing_to_confirm menu menu_operator -> Menu/0",
        ),
    ] {
        assert_eq!(describe(&after(standing, done.clone(), OFFER)), expected, "{standing:?} {done:?}");
    }
}

#[test]
fn call_ends_at_the_attempt_limit() {
    for place in POSITIONS {
        let mut standing = at(place);
        for tries in 1..3 {
            let Heard::Next(next) = hear(standing, "", OFFER) else { panic!("an answer") };
            let Then::Collect(again) = next.then else { panic!("{place:?}: {next:?}") };
            assert_eq!(again, Standing { tries, ..at(place) });
            standing = again;
        }
        assert_eq!(press(standing, ""), "nothing_entered goodbye -> HangUp", "{place:?}");
    }
}

#[test]
fn visitor_is_referred_to_the_home_province() {
    let visitor = elsewhere(Language::Chinese, Some("51".into()));
    assert_eq!(describe(&visitor), "home_elsewhere digits call_home goodbye -> HangUp");
    assert_eq!(visitor.says[1].text(Language::Chinese), "51");
    assert_eq!(describe(&elsewhere(Language::English, None)), "no_subscriber goodbye -> HangUp");
}

#[test]
fn last_result_is_announced_at_the_step_limit() {
    let done = after(at(Place::Password(Switch::Freeze)), Ok(vec![Part::Say(Sentence::AccountFrozen)]), OFFER);
    assert_eq!(describe(&cut_off(done)), "account_frozen call_too_long goodbye -> HangUp");
    let ended = elsewhere(Language::Chinese, None);
    assert_eq!(cut_off(ended.clone()), ended);
}

#[test]
fn every_sentence_has_a_unique_id_and_both_languages() {
    let mut ids: Vec<&str> = Sentence::ALL.iter().map(|sentence| sentence.id()).collect();
    ids.sort_unstable();
    ids.dedup();
    assert_eq!(ids.len(), Sentence::ALL.len(), "an id is used twice");
    for sentence in Sentence::ALL {
        let part = Part::Say(*sentence);
        let (zh, en) = (part.text(Language::Chinese), part.text(Language::English));
        assert!(!zh.is_ascii() && !en.is_empty(), "{sentence:?}");
        assert!(en.is_ascii() || *sentence == Sentence::ChooseLanguage, "{sentence:?}: {en}");
    }
}

fn of<'a>(gateway: &'a str, call: &'a str, called: &'a str, (caller, started_at, step): (u64, u64, u32)) -> StepOf<'a> {
    StepOf { gateway, call, caller: Msisdn::new(caller).unwrap(), called, started_at, step }
}

#[test]
fn token_is_valid_for_one_step_of_one_call() {
    let (key, own) = ([7; 32], of("gz", "c-1", "10001", (18_900_000_001, 1_000, 2)));
    for place in POSITIONS {
        for language in [Language::Chinese, Language::English] {
            let standing = Standing { place, language, tries: 2 };
            assert_eq!(open(&key, &own, &seal(&key, &own, standing)), Some(standing));
        }
    }
    let token = seal(&key, &own, at(Place::Menu));
    // Golden value: calls in progress must continue on a node of the next version.
    assert_eq!(&token[..8], "01020100");
    for other in [
        of("sz", "c-1", "10001", (18_900_000_001, 1_000, 2)),
        of("gz", "c-2", "10001", (18_900_000_001, 1_000, 2)),
        of("gzc", "-1", "10001", (18_900_000_001, 1_000, 2)),
        of("gz", "c-1", "10002", (18_900_000_001, 1_000, 2)),
        of("gz", "c-1", "10001", (18_900_000_002, 1_000, 2)),
        of("gz", "c-1", "10001", (18_900_000_001, 1_001, 2)),
        of("gz", "c-1", "10001", (18_900_000_001, 1_000, 3)),
    ] {
        assert_eq!(open(&key, &other, &token), None, "{other:?}");
    }
    assert_eq!(open(&[8; 32], &own, &token), None);
    for forged in ["", "00", "zz", &token[2..], &format!("{token}00"), &token.replacen("0102", "0104", 1)] {
        assert_eq!(open(&key, &own, forged), None, "{forged}");
    }
}

/// Runs a call with `keys` for a subscriber whose password is [`RIGHT`] and who has one pending purchase with code 000042.
/// Returns the number of steps and the operations that succeeded.
fn run_call(keys: &[String], steps_max: usize) -> (usize, Vec<&'static str>) {
    let (mut next, mut done) = (begin(OFFER), Vec::new());
    for (step, digits) in keys.iter().cycle().enumerate().take(ENDLESS_STEPS) {
        let Then::Collect(standing) = next.then else { return (step, done) };
        next = match hear(standing, digits, OFFER) {
            Heard::Next(next) => next,
            Heard::Do(operation) => {
                let result = match &operation {
                    Deed::Balance => Ok(Vec::new()),
                    Deed::Switch(_, password) if password.reveal() == RIGHT => Ok(Vec::new()),
                    Deed::Switch(..) => Err(Refusal::WrongPassword),
                    Deed::Confirm { code: 42, .. } => Ok(Vec::new()),
                    Deed::Confirm { .. } => Err(Refusal::WrongCode),
                };
                if result.is_ok() && !matches!(operation, Deed::Balance) {
                    done.push(operation.name());
                }
                after(standing, result, OFFER)
            }
        };
        if step + 1 >= steps_max {
            next = cut_off(next);
        }
    }
    (ENDLESS_STEPS, done)
}

proptest! {
    #[test]
    fn any_input_ends_within_the_limit_and_needs_the_secret(
        keys in proptest::collection::vec("[0-9*#]{0,1}|[0-9*#]{5,8}|739164#?|000042", 1..40),
    ) {
        let (steps, done) = run_call(&keys, 60);
        prop_assert!(steps <= 60, "{steps}");
        let knows = |secret: &str| keys.iter().any(|entry| entry.strip_suffix('#').unwrap_or(entry) == secret);
        for operation in done {
            prop_assert!(knows(if matches!(operation, "freeze" | "thaw") { RIGHT } else { "000042" }), "{operation}");
        }
    }

    #[test]
    fn debug_output_omits_entered_digits(digits in "[0-9]{6}") {
        for place in [Place::Password(Switch::Freeze), Place::Code { agreed: true }] {
            let shown = format!("{:?}", hear(at(place), &digits, OFFER));
            prop_assert!(!shown.contains(&digits), "{shown}");
        }
    }
}
