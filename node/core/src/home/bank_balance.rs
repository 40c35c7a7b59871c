//! Balance enquiry for a bound card. The bank is queried each time, because the balance is not stored here.

use mpss_domain::rails::call::CallKeys;
use mpss_domain::rails::funding::{Card, FundingSource};
use mpss_domain::{AccountId, LogTime, Refusal, State};
use mpss_gateways::bank::rail::CardBalance;

use super::Home;
use crate::request_error::RequestError;

impl Home {
    /// Returns the last four digits and the balance of a bank account's card. The caller has authenticated the owner.
    ///
    /// # Errors
    /// [`RequestError::Refused`] if the account has no card, or the bank declines or does not respond.
    pub async fn bank_balance(&self, account: AccountId) -> Result<(String, CardBalance), RequestError> {
        let found = self.context.replica.read_linearizable(move |state| card_of(state, account)).await?;
        let card = found.map_err(RequestError::refused)?;
        let bank = self.context.rails.bank_rail(card.bank_name);
        let bank = bank.ok_or(RequestError::refused(Refusal::RailUnavailable))?;
        let mut serial = [0; 8];
        self.context.env.random.fill(&mut serial);
        let keys = CallKeys { serial: u64::from_be_bytes(serial), at: LogTime(self.context.env.clock.wall_ms()) };
        let balance = bank.balance(&card, keys).await.map_err(RequestError::refused)?;
        Ok((card.last_four, balance))
    }
}

fn card_of(state: &State, id: AccountId) -> Result<Card, Refusal> {
    let account = state.account(id).ok_or(Refusal::AccountNotFound)?;
    match state.link(account.id).map(|link| link.source) {
        Some(FundingSource::Card(card)) => Ok(*card),
        _ => Err(Refusal::AccountKindUnsupported),
    }
}
