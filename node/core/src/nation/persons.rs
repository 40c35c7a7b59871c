//! The key for national customer codes, and the leader's job that gives a code to the persons who were verified before it
//! arrived.

use mpss_domain::command::AssignNationalCodes;
use mpss_domain::compliance::persons::Identity;
use mpss_domain::{Command, State};
use mpss_secrets::card_cipher::identity::NationalCodeKey;

use super::record;
use crate::actors::worker::{Changes, RETRY};
use crate::context::Context;
use crate::request_error::RequestError;

/// Number of persons in one command.
const PAGE_PERSONS: usize = 250;

/// Returns the key, or `None` if this group has no vault or is a province that has not received it.
#[must_use]
pub fn key(context: &Context) -> Option<NationalCodeKey> {
    let vault = context.pins.as_ref()?;
    if context.province.is_national() {
        return Some(vault.national_code_key());
    }
    vault.decrypt_national_key(&context.replica.read(|state| state.national_key().cloned())?).ok()
}

pub(super) async fn store_key(context: &Context, bytes: [u8; 32]) -> Result<(), RequestError> {
    let Some(vault) = context.pins.as_ref().filter(|_| !context.replica.read(State::distrusts_platform)) else {
        return Ok(());
    };
    record(context, Command::SetNationalKey(vault.encrypt_national_key(&bytes.into(), &*context.env.random))).await
}

pub(super) async fn run(context: Context) {
    let mut changes = Changes::of(&context);
    loop {
        let read = |state: &State| state.uncoded_persons().take(PAGE_PERSONS).map(|person| person.identity).collect();
        let page: Vec<Identity> = context.replica.read(read);
        if page.is_empty() {
            changes.next().await;
        } else if assign(&context, &page).await.is_some() {
            continue;
        } else {
            tracing::warn!("cannot assign national customer codes; if this repeats, check vault.key");
        }
        context.env.clock.sleep(RETRY).await;
    }
}

async fn assign(context: &Context, page: &[Identity]) -> Option<()> {
    let vault = context.pins.as_ref()?;
    let key = key(context)?;
    let code = |identity: &Identity| {
        vault.decrypt_identity(identity).ok().map(|(_, number)| (identity.key, key.code(&number)))
    };
    let command = AssignNationalCodes { key: key.id(), codes: page.iter().map(code).collect::<Option<_>>()? };
    record(context, Command::AssignNationalCodes(Box::new(command))).await.ok()
}
