//! The commands that open the benchmark's accounts. A node proposes them in its own process, which is much faster than
//! the API.

use mpss_core::context::Context;
use mpss_domain::accounts::{Language, Tier};
use mpss_domain::compliance::persons::{IdentityFinding, IdentitySource};
use mpss_domain::rails::funding::{Billing, Card, FundingSource};
use mpss_domain::{AccountKind, BusinessDay, Command, Msisdn, PasswordCheck, command};
use mpss_secrets::card_cipher::identity::{IdNumber, PersonName};
use mpss_secrets::password::PaymentPassword;

use super::proposer::PASSWORD;

/// The result of verifying [`PASSWORD`]. No subscriber of the benchmark changes it.
pub(super) const RIGHT_PASSWORD: PasswordCheck = PasswordCheck { verifier_version: 1, matches: true, by_owner: false };
/// The code that confirms every binding.
const BINDING_CODE: u32 = 735_192;
/// The number of sources that earn the tier `full`.
const SOURCES: usize = 5;

/// Returns `true` if the full subscriber at this position has a bank card.
pub(super) const fn has_card(position: u64) -> bool {
    position.is_multiple_of(2)
}

/// Returns `true` if the UPP keeps the wallet of the full subscriber at this position.
pub(super) const fn has_upp_wallet(position: u64) -> bool {
    position % 10 == 9
}

/// Returns the command that registers a subscriber with a wallet.
pub(super) fn open_wallet(context: &Context, msisdn: Msisdn, funding: Option<FundingSource>) -> command::OpenAccount {
    let password = PaymentPassword::parse(PASSWORD).expect("six digits");
    command::OpenAccount {
        msisdn,
        kind: AccountKind::StoredValue,
        tier: Tier::Basic,
        language: Language::Chinese,
        verifier: context.password_verifier.verifier(msisdn, &password, &*context.env.random),
        password_check: RIGHT_PASSWORD,
        per_payment_limit: None,
        daily_limit: None,
        funding,
    }
}

/// Returns the commands that give the owner of `wallet` a verified name, a phone-bill account and perhaps a card.
pub(super) fn complete(context: &Context, wallet: &command::OpenAccount, position: u64) -> Vec<Command> {
    let msisdn = wallet.msisdn;
    let cipher = context.pins.as_ref().expect("the launcher sets vault.key");
    let name = PersonName::parse("王秀英").expect("a name");
    let number = id_number(msisdn, context.replica.read(|state| state.now().business_day()));
    let identity = cipher.encrypt_identity(&name, &number, None, &*context.env.random);
    let finding = IdentityFinding::Confirmed(IdentitySource::ALL[..SOURCES].to_vec());
    let mut commands = vec![
        Command::VerifyIdentity(Box::new(command::VerifyIdentity { msisdn, identity, finding })),
        Command::OpenAccount(command::OpenAccount {
            kind: AccountKind::Communication,
            funding: Some(FundingSource::PhoneBill(Billing::Prepaid)),
            ..wallet.clone()
        }),
    ];
    if has_card(position) {
        let token = format!("62{:017}", msisdn.number());
        let last_four = token[15..].to_owned();
        let card = Card { bank: "01020000".to_owned(), token, last_four, pre_freeze: false, bank_name: None };
        commands.push(Command::BindCard(command::BindCard { msisdn, card, code: BINDING_CODE }));
        commands.push(Command::ConfirmBinding(command::ConfirmBinding {
            msisdn,
            code: BINDING_CODE,
            language: wallet.language,
            tier: wallet.tier,
            verifier: wallet.verifier.clone(),
            password_check: RIGHT_PASSWORD,
            per_payment_limit: None,
            daily_limit: None,
        }));
    }
    commands
}

/// Returns a fictitious ID number that no other phone number has.
fn id_number(msisdn: Msisdn, today: BusinessDay) -> IdNumber {
    let number = msisdn.number() % 10_000_000_000;
    let digits = format!("{:06}199{}0307{:03}", number / 10_000, number / 1_000 % 10, number % 1_000);
    let valid = "0123456789X".chars().find_map(|check| IdNumber::parse(&format!("{digits}{check}"), today).ok());
    valid.expect("one check character is right")
}
