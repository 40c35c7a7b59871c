//! Executes SMS commands, using the same operations as every other channel.

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::sms::keyword::Keyword;
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, AccountStatus, Money, Msisdn, Outcome, PaymentStatus, Refusal, State,
};
use mpss_secrets::card_cipher::CardPin;
use mpss_secrets::password::PaymentPassword;

use super::{SmsCommands, no_account};
use crate::caller::CallerRequest;
use crate::home::{ChangeAccount, ConfirmBinding, OpenAccount};
use crate::request_error::RequestError;

/// Account kinds in order of preference, for a command that names none.
const DEFAULT_KINDS: [AccountKind; 3] = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];

type CommandResult = Result<Option<SmsReply>, RequestError>;

impl SmsCommands {
    /// Selects the account to close or to set limits on. Without `kind`, a closed account is still selected, so that
    /// the command never falls through to a different account. A kind is skipped only if the subscriber never had it.
    pub(super) async fn account_to_change(
        &self,
        of: Msisdn,
        kind: Option<AccountKind>,
    ) -> Result<AccountId, RequestError> {
        let query = move |state: &State| {
            let find = |kind| state.select_account(of, AccountSelector::Kind(kind)).map(|account| account.id);
            kind.map_or_else(|| DEFAULT_KINDS.into_iter().find_map(find), find)
        };
        self.context.replica.read_linearizable(query).await?.ok_or_else(no_account)
    }

    /// Selects the subscriber's open account of `kind`, or the default one.
    pub(super) async fn account(&self, of: Msisdn, kind: Option<AccountKind>) -> Result<AccountId, RequestError> {
        let find = |state: &State, kind: AccountKind| {
            let account = state.select_account(of, AccountSelector::Kind(kind))?;
            (account.status != AccountStatus::Closed).then_some(account.id)
        };
        let query = move |state: &State| match kind {
            Some(kind) => find(state, kind),
            None => DEFAULT_KINDS.into_iter().find_map(|kind| find(state, kind)),
        };
        self.context.replica.read_linearizable(query).await?.ok_or_else(no_account)
    }

    pub(super) async fn open(
        &self,
        msisdn: Msisdn,
        request: CallerRequest,
        language: Language,
        (kind, password): (Option<AccountKind>, PaymentPassword),
    ) -> CommandResult {
        let kind = kind.unwrap_or(AccountKind::StoredValue);
        if kind == AccountKind::Bank {
            // A card is bound by the bank, or requested through a channel in which its number can be entered.
            return Err(RequestError::refused(Refusal::AccountKindUnsupported));
        }
        let (tier, per_payment_limit, daily_limit) = (Tier::default(), None, None);
        let params = OpenAccount { msisdn, kind, tier, language, password, per_payment_limit, daily_limit };
        self.home.open_account(request, params).await?;
        Ok(None)
    }

    pub(super) async fn close(
        &self,
        from: Msisdn,
        request: CallerRequest,
        (kind, password): (Option<AccountKind>, PaymentPassword),
    ) -> CommandResult {
        let account = self.account_to_change(from, kind).await?;
        self.home.close_account(request, account, password, None).await?;
        Ok(None)
    }

    pub(super) async fn freeze(
        &self,
        from: Msisdn,
        request: CallerRequest,
        (kind, password): (Option<AccountKind>, PaymentPassword),
    ) -> CommandResult {
        let account = self.account(from, kind).await?;
        self.home.freeze(request, account, password, None).await?;
        Ok(None)
    }

    pub(super) async fn unfreeze(
        &self,
        from: Msisdn,
        request: CallerRequest,
        (kind, password): (Option<AccountKind>, PaymentPassword),
    ) -> CommandResult {
        let account = self.account(from, kind).await?;
        self.home.unfreeze(request, account, password).await?;
        Ok(None)
    }

    pub(super) async fn limits(
        &self,
        from: Msisdn,
        request: CallerRequest,
        kind: Option<AccountKind>,
        (per_payment, daily): (Money, Money),
        password: PaymentPassword,
    ) -> CommandResult {
        let account = self.account_to_change(from, kind).await?;
        let (per_payment_limit, daily_limit) = (Some(per_payment), Some(daily));
        let params = ChangeAccount { account, password, new_password: None, per_payment_limit, daily_limit };
        self.home.change_account(request, params).await?;
        Ok(None)
    }

    /// Changes the payment password, which applies to all of the subscriber's accounts.
    pub(super) async fn password(
        &self,
        from: Msisdn,
        request: CallerRequest,
        old: PaymentPassword,
        new: PaymentPassword,
    ) -> CommandResult {
        let account = self.account(from, None).await?;
        let (per_payment_limit, daily_limit) = (None, None);
        let params = ChangeAccount { account, password: old, new_password: Some(new), per_payment_limit, daily_limit };
        self.home.change_account(request, params).await?;
        Ok(None)
    }

    /// Tops up the sender's or another subscriber's account with a recharge card.
    pub(super) async fn top_up(
        &self,
        from: Msisdn,
        owner: Msisdn,
        request: CallerRequest,
        pin: CardPin,
    ) -> CommandResult {
        let (true, Some(cipher)) = (self.context.rails.recharge.is_some(), &self.context.pins) else {
            return Err(RequestError::refused(Refusal::RailUnavailable));
        };
        let result = match self.account(owner, Some(AccountKind::StoredValue)).await {
            Ok(account) => self.home.top_up_by_card(request, cipher, account, &pin, None).await,
            Err(error) => Err(error),
        };
        match result {
            // An accepted top-up gets no reply either, so the sender cannot test numbers for accounts.
            Err(RequestError::Refused { .. }) if owner != from => Ok(None),
            result => result.map(|_| None),
        }
    }

    /// Confirms a card binding.
    pub(super) async fn bind(
        &self,
        msisdn: Msisdn,
        request: CallerRequest,
        code: u32,
        password: PaymentPassword,
    ) -> CommandResult {
        let (per_payment_limit, daily_limit) = (None, None);
        let params = ConfirmBinding { msisdn, code, password, per_payment_limit, daily_limit };
        self.home.confirm_binding(request, params).await?;
        Ok(None)
    }

    /// Confirms or declines a charge. A completed payment sends its own SMS; a refusal or a hold gets a reply.
    pub(super) async fn confirm(
        &self,
        msisdn: Msisdn,
        request: CallerRequest,
        code: u32,
        agreed: bool,
    ) -> CommandResult {
        let reply = self.home.confirm(request, msisdn, None, code, agreed).await?;
        let Outcome::ConfirmationReply(confirmation) = reply.outcome else { return Ok(None) };
        if !confirmation.agreed {
            return Ok(Some(SmsReply::Confirmed(Keyword::No)));
        }
        let query = |state: &State| state.payment(confirmation.payment).map(|payment| payment.status);
        let is_paused = self.context.replica.read(query) == Some(PaymentStatus::Reserved);
        Ok(is_paused.then_some(SmsReply::Confirmed(Keyword::Yes)))
    }
}
