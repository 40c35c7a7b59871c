//! The leader's job that adopts the other groups' published custody accounts, once each owner has confirmed its own.

use std::time::Duration;

use mpss_domain::accounting::settlement::PayoutAccount;
use mpss_domain::accounting::terms::CustodyAccount;
use mpss_domain::command::AdoptCustodyAccount;
use mpss_domain::{Command, ProvinceId};

use super::{CUSTODY_PATH, query, record};
use crate::actors::worker::{Changes, RETRY};
use crate::context::Context;

/// Maximum delay between two attempts.
const BACKOFF_MAX: Duration = Duration::from_secs(60);

pub(super) async fn run(context: Context) {
    let mut changes = Changes::of(&context);
    let mut backoff = RETRY;
    loop {
        let open: Vec<_> =
            context.replica.read(|state| state.accounts_to_adopt().map(|(owner, row)| (owner, row.clone())).collect());
        if open.is_empty() {
            backoff = RETRY;
            changes.next().await;
        } else {
            futures::future::join_all(open.into_iter().map(|(owner, account)| adopt(&context, owner, account))).await;
            backoff = BACKOFF_MAX.min(backoff * 2);
        }
        context.env.clock.sleep(backoff).await;
    }
}

async fn adopt(context: &Context, province: ProvinceId, published: CustodyAccount) -> Option<()> {
    let vault = context.pins.as_ref()?;
    let stated: Option<CustodyAccount> = query(context, province, CUSTODY_PATH, &()).await?;
    if stated.as_ref() != Some(&published) {
        tracing::warn!(%province, "the published custody account is not the one that its owner states; not using it");
        return None;
    }
    // A policy keeps the number as it was typed.
    let number = published.number.replace(char::is_whitespace, "");
    let account = vault.settlement_account(&published.name, published.bank.clone(), &number, &*context.env.random);
    let account = PayoutAccount { holder: published.name.clone(), account };
    let command = AdoptCustodyAccount { province, confirmed: published, account };
    record(context, Command::AdoptCustodyAccount(Box::new(command))).await.ok()
}
