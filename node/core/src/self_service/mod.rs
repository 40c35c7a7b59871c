//! The operations that a subscriber requests by SMS or voice (source §5.2, §5.4). Each has one implementation, which
//! calls the same services as the HTTP API. The channels only parse the request and present the result.

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::command::{AcceptCoverage, LeaveCoverage};
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, AccountStatus, BusinessDay, Channel, Command, Money, Msisdn, Outcome,
    ProductCode, ProvinceId, Refusal, Reply, State,
};
use mpss_secrets::card_cipher::CardPin;
use mpss_secrets::password::PaymentPassword;

use crate::caller::{Caller, CallerRequest};
use crate::context::Context;
use crate::home::{ChangeAccount, ConfirmBinding, Home, OpenAccount};
use crate::request_error::{RequestError, accepted};

pub mod messages;
pub mod purchases;
mod queries;
mod work_orders;

use purchases::OrderByProductCode;

/// Account kinds in order of preference, for an operation that names none.
const KINDS: [AccountKind; 3] = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];

/// An operation. Without a `kind`, it applies to the first of wallet, phone-bill account and bank account; a purchase
/// uses the default account. Passwords and PINs in it are never printed.
#[derive(Debug, Clone)]
#[allow(missing_docs, reason = "each field is an argument of the same name in docs/reference/channels.md")]
pub enum Operation {
    Balance,
    Details,
    Limits,
    Statement { kind: Option<AccountKind> },
    BankBalance { password: PaymentPassword },
    SendOpeningCode { kind: AccountKind },
    Open { kind: Option<AccountKind>, code: Option<u32>, password: PaymentPassword },
    Close { kind: Option<AccountKind>, password: PaymentPassword },
    Freeze { kind: Option<AccountKind>, until: Option<BusinessDay>, password: PaymentPassword },
    Unfreeze { kind: Option<AccountKind>, password: PaymentPassword },
    SetLimits { kind: Option<AccountKind>, per_payment: Money, daily: Money, password: PaymentPassword },
    SetPassword { old: PaymentPassword, new: PaymentPassword },
    SetDefault { kind: AccountKind, password: PaymentPassword },
    Transfer { payee: Msisdn, amount: Money, password: PaymentPassword },
    TopUp { payee: Option<Msisdn>, pin: CardPin },
    BankTopUp { amount: Money, password: PaymentPassword },
    Bind { code: u32, password: PaymentPassword },
    Confirm { code: u32, agreed: bool },
    Offer { product: ProductCode },
    Buy { kind: Option<AccountKind>, product: ProductCode, quantity: u32, amount: Money, password: PaymentPassword },
    Complain { text: String },
    WorkOrders,
    OptIn { code: u32 },
    OptOut,
}

impl Operation {
    /// Returns `true` if the operation only reads.
    pub(crate) const fn is_query(&self) -> bool {
        matches!(
            self,
            Self::Balance
                | Self::Details
                | Self::Limits
                | Self::Statement { .. }
                | Self::BankBalance { .. }
                | Self::Offer { .. }
                | Self::WorkOrders
        )
    }

    /// Returns `true` if each execution moves money again.
    pub(crate) const fn is_payment(&self) -> bool {
        matches!(self, Self::Transfer { .. } | Self::TopUp { .. } | Self::BankTopUp { .. } | Self::Buy { .. })
    }
}

/// The subscriber who requests an operation, and the route of the request.
#[derive(Debug, Clone, Copy)]
pub struct Requester {
    /// The sender's or caller's number, which belongs to this province.
    pub msisdn: Msisdn,
    /// The language of a new subscriber.
    pub language: Language,
    /// SMS or voice.
    pub channel: Channel,
    /// The province that first received the request.
    pub received_in: ProvinceId,
}

/// The result of an operation.
#[derive(Debug, Clone)]
pub enum OperationResult {
    /// The operation was accepted, and reports its effect by its own SMS.
    Applied(Reply),
    /// The channel must present this to the subscriber.
    Reply(SmsReply),
    /// A purchase has ended without a payment. An SMS needs no reply, because the state machine has sent one.
    NotBought {
        /// The reason.
        refusal: Refusal,
        /// Whether an earlier request with the same id has ended it.
        replayed: bool,
    },
}

/// The executor of [`Operation`]s in the home province.
pub struct SelfService {
    context: Context,
    home: Home,
}

impl SelfService {
    /// Creates the service.
    #[must_use]
    pub fn new(context: Context) -> Self {
        Self { home: Home::new(context.clone()), context }
    }

    /// Executes an operation once for each request id. A query without a password does not authenticate the requester.
    ///
    /// # Errors
    /// [`RequestError`] if the operation is refused or cannot be committed.
    pub fn execute(
        &self,
        by: Requester,
        request: CallerRequest,
        operation: Operation,
    ) -> mpss_runtime::BoxFuture<'_, Result<OperationResult, RequestError>> {
        Box::pin(self.run(by, request, operation))
    }

    async fn run(
        &self,
        by: Requester,
        request: CallerRequest,
        operation: Operation,
    ) -> Result<OperationResult, RequestError> {
        let (home, msisdn) = (&self.home, by.msisdn);
        let is_lost = || self.context.replica.read(|state| state.loss_report(msisdn).is_some());
        let reply = match operation {
            // These need no password, and would give the thief the answers to an identity check.
            Operation::Balance | Operation::Limits | Operation::Details | Operation::Statement { .. } if is_lost() => {
                return Err(RequestError::refused(Refusal::LossReported));
            }
            Operation::Balance | Operation::Limits => return self.accounts(msisdn, false).await,
            Operation::Details => return self.accounts(msisdn, true).await,
            Operation::Statement { kind } => return self.statement(msisdn, kind).await,
            Operation::BankBalance { password } => {
                home.check_password(request, msisdn, password).await?;
                return self.bank_balance(msisdn).await;
            }
            Operation::Offer { product } => return self.offer(msisdn, product).await,
            Operation::Buy { kind, product, quantity, amount, password } => {
                let Requester { channel, received_in, .. } = by;
                let order = OrderByProductCode {
                    msisdn,
                    product,
                    quantity,
                    amount,
                    kind,
                    proof: password.into(),
                    channel,
                    received_in,
                };
                return self.buy(request, order, by.language).await;
            }
            // A card is bound by the bank, or requested through a channel in which its number can be entered.
            Operation::SendOpeningCode { kind: AccountKind::Bank }
            | Operation::Open { kind: Some(AccountKind::Bank), .. } => {
                return Err(RequestError::refused(Refusal::AccountKindUnsupported));
            }
            Operation::SendOpeningCode { kind } => return self.send_opening_code(by, request, kind).await,
            Operation::Open { kind, code, password } => {
                let kind = kind.unwrap_or(AccountKind::StoredValue);
                let tier = Tier::default();
                let language = by.language;
                let params =
                    OpenAccount { msisdn, kind, tier, language, password, per_payment_limit: None, daily_limit: None };
                // A first password opens the phone bill, so the sender of an SMS is not proof enough for it.
                let has_password = move |state: &State| state.subscriber(msisdn).is_some();
                match code {
                    Some(_) => home.open_account_by_code(request, params, code).await?,
                    None if self.holds_phone(by) && self.context.replica.read_linearizable(has_password).await? => {
                        home.open_account(request, params).await?
                    }
                    None => return self.send_opening_code(by, request, kind).await,
                }
            }
            Operation::Close { kind, password } => {
                let account = self.own_account(by, &request, kind, true, &password).await?;
                home.close_account(request, account, password, None).await?
            }
            Operation::Freeze { kind, until, password } => {
                let account = self.own_account(by, &request, kind, false, &password).await?;
                home.freeze(request, account, password, until.map(BusinessDay::start)).await?
            }
            Operation::Unfreeze { kind, password } => {
                let account = self.own_account(by, &request, kind, false, &password).await?;
                home.unfreeze(request, account, password).await?
            }
            Operation::SetLimits { kind, per_payment, daily, password } => {
                let account = self.own_account(by, &request, kind, true, &password).await?;
                let (per_payment_limit, daily_limit) = (Some(per_payment), Some(daily));
                let params = ChangeAccount { account, password, new_password: None, per_payment_limit, daily_limit };
                home.change_account(request, params).await?
            }
            // These two are rejected before the password is checked, so they must not depend on an account.
            Operation::SetPassword { new, .. } if new.is_common() => {
                return Err(RequestError::weak_password("new_payment_password"));
            }
            Operation::BankTopUp { amount, .. } if !amount.is_positive() => {
                return Err(RequestError::refused(Refusal::AmountOutOfRange));
            }
            Operation::SetPassword { old: password, new } => {
                let account = self.own_account(by, &request, None, false, &password).await?;
                let new_password = Some(new);
                let per_payment_limit = None;
                let daily_limit = None;
                let params = ChangeAccount { account, password, new_password, per_payment_limit, daily_limit };
                home.change_account(request, params).await?
            }
            Operation::SetDefault { kind, password } => {
                let account = self.own_account(by, &request, Some(kind), false, &password).await?;
                home.set_default_account(request, account, password).await?
            }
            Operation::Transfer { payee, amount, password } => {
                home.transfer(request, msisdn, payee, amount, password).await?
            }
            Operation::TopUp { payee, pin } => self.top_up(by, payee.unwrap_or(msisdn), request, pin).await?,
            Operation::BankTopUp { amount, password } => {
                let wallet = self.own_account(by, &request, Some(AccountKind::StoredValue), false, &password).await?;
                home.top_up_by_bank(request, wallet, amount, password).await?
            }
            Operation::Bind { code, password } => {
                let params = ConfirmBinding { msisdn, code, password, per_payment_limit: None, daily_limit: None };
                home.confirm_binding(request, params).await?
            }
            Operation::Complain { text } => self.complain(request, msisdn, text).await?,
            Operation::WorkOrders => return self.work_orders(msisdn).await,
            Operation::OptIn { code } => Box::pin(self.opt_in(request, msisdn, code)).await?,
            Operation::OptOut => {
                let command = Command::LeaveCoverage(LeaveCoverage { msisdn });
                accepted(Box::pin(self.context.propose(&request, command)).await?)?
            }
            Operation::Confirm { code, agreed } => home.confirm(request, msisdn, None, code, agreed).await?,
        };
        Ok(OperationResult::Applied(reply))
    }

    /// Accepts a company's invitation. The number may have joined a family plan since, so the ISMP is asked now.
    async fn opt_in(&self, request: CallerRequest, msisdn: Msisdn, code: u32) -> Result<Reply, RequestError> {
        let unavailable = || RequestError::refused(Refusal::RailUnavailable);
        let ismp = self.context.rails.ismp.as_ref().ok_or_else(unavailable)?;
        let is_in_family_plan = ismp.in_family_plans(&[msisdn]).await.map_err(|_| unavailable())?.contains(&msisdn);
        let command = Command::AcceptCoverage(AcceptCoverage { msisdn, code, is_in_family_plan });
        accepted(self.context.propose(&request, command).await?)
    }

    /// Returns `true` if this province's own SMSC vouches for the number. A calling number can be forged, and another
    /// province can invent an SMS.
    fn holds_phone(&self, by: Requester) -> bool {
        by.channel == Channel::Sms && by.received_in == self.context.province
    }

    /// Selects the account of `kind`, or else the first open one. With `even_closed`, a closed account is not skipped,
    /// so that a repeated command never falls through to another account.
    pub(crate) async fn account(
        &self,
        of: Msisdn,
        kind: Option<AccountKind>,
        even_closed: bool,
    ) -> Result<AccountId, RequestError> {
        let query = move |state: &State| {
            let kinds = KINDS.into_iter().filter(|other| kind.is_none_or(|kind| kind == *other));
            let accounts = kinds.filter_map(|kind| state.select_account(of, AccountSelector::Kind(kind)));
            let first = accounts.min_by_key(|account| !even_closed && account.status == AccountStatus::Closed);
            first.map(|account| account.id)
        };
        self.context.replica.read_linearizable(query).await?.ok_or(RequestError::refused(Refusal::AccountNotFound))
    }

    /// Like [`Self::account`], but tells a voice caller that there is no account only if the password is right.
    async fn own_account(
        &self,
        by: Requester,
        request: &CallerRequest,
        kind: Option<AccountKind>,
        even_closed: bool,
        password: &PaymentPassword,
    ) -> Result<AccountId, RequestError> {
        let found = self.account(by.msisdn, kind, even_closed).await;
        if by.channel == Channel::Ivr && matches!(found, Err(RequestError::Refused { .. })) {
            self.home.check_password(request.clone(), by.msisdn, password.clone()).await?;
        }
        found
    }

    async fn send_opening_code(
        &self,
        by: Requester,
        request: CallerRequest,
        kind: AccountKind,
    ) -> Result<OperationResult, RequestError> {
        self.home.send_opening_code(request, by.msisdn, by.language).await?;
        Ok(OperationResult::Reply(SmsReply::OpeningCodeSent(kind)))
    }

    /// Tops up a wallet with a recharge card. Only an owner who holds the phone learns of a refusal, so that no other
    /// requester can test numbers for accounts or use the owner's allowance of wrong PINs.
    async fn top_up(
        &self,
        by: Requester,
        owner: Msisdn,
        request: CallerRequest,
        pin: CardPin,
    ) -> Result<Reply, RequestError> {
        let (true, Some(cipher)) = (self.context.rails.recharge.is_some(), &self.context.pins) else {
            return Err(RequestError::refused(Refusal::RailUnavailable));
        };
        let holds_phone = self.holds_phone(by);
        let request = if holds_phone { request } else { CallerRequest { caller: Caller::ANONYMOUS, ..request } };
        let result = match self.account(owner, Some(AccountKind::StoredValue), false).await {
            Ok(account) => self.home.top_up_by_card(request, cipher, account, &pin, None).await,
            Err(error) => Err(error),
        };
        match result {
            Err(RequestError::Refused { .. }) if owner != by.msisdn || !holds_phone => Ok(done(&self.context, true)),
            result => result,
        }
    }
}

/// Returns the home province of a number, unless this replica knows that it is not one of this operator's.
#[must_use]
pub fn home_province(context: &Context, msisdn: Msisdn) -> Option<ProvinceId> {
    context.replica.read(|state| state.home_of(msisdn).ok())
}

/// Returns the reply to a request that has no outcome in this province's log.
pub(crate) fn done(context: &Context, replayed: bool) -> Reply {
    Reply { outcome: Outcome::Done, index: context.replica.read(State::index), replayed }
}
