//! The accounts that a checkout offers, and why some cannot pay.

use mpss_client::{AccountResponse, SubscriberResponse};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::PageRequest;
use mpss_values::{AccountKind, AccountStatus, Yuan};

use super::accounts::KINDS;

/// What a checkout asks an account to pay.
#[derive(Clone, Copy)]
pub(super) enum Charge {
    /// The buyer has yet to enter the amount.
    Unknown,
    Purchase(Yuan),
    /// The account's limits do not apply to a bill.
    Bill(Yuan),
}

/// The choice of an account.
pub(super) struct PaymentMethods {
    pub(super) options: Vec<PaymentMethod>,
    /// True if the accounts are unknown, as a guest's are. The choice is then collapsed.
    pub(super) is_unknown: bool,
}

/// An account that a checkout lists.
pub(super) struct PaymentMethod {
    /// `None` stands for the default account, which a guest is not told.
    pub(super) kind: Option<AccountKind>,
    pub(super) balance: Option<Yuan>,
    pub(super) obstacle: Option<Obstacle>,
    pub(super) is_chosen: bool,
}

/// The reason why an account cannot pay, and the page that remedies it.
pub(super) struct Obstacle {
    pub(super) reason: &'static str,
    pub(super) url: &'static str,
    pub(super) remedy: &'static str,
}

impl PaymentMethods {
    /// Returns the accounts of `subscriber`, or all kinds if they are unknown. The submitted or default one is chosen.
    pub(super) fn of(request: &PageRequest, subscriber: Option<&SubscriberResponse>, charge: Charge) -> Self {
        let submitted = request.form.get("account_kind").parse().ok().filter(|kind| KINDS.contains(kind));
        let Some(subscriber) = subscriber else {
            let option = |kind| PaymentMethod { kind, balance: None, obstacle: None, is_chosen: kind == submitted };
            let options = std::iter::once(None).chain(KINDS.map(Some)).map(option).collect();
            return Self { options, is_unknown: true };
        };
        let chosen = submitted.unwrap_or(subscriber.default_kind);
        let is_submitted = request.form.non_empty("request_id").is_some();
        let option = |account: &AccountResponse| {
            let is_chosen = account.kind == chosen;
            // A payment whose outcome is unknown may have taken the money, and its form must remain repeatable.
            let charge = if is_chosen && is_submitted { Charge::Unknown } else { charge };
            let obstacle = Obstacle::of(request, account, charge);
            PaymentMethod { kind: Some(account.kind), balance: account.balance, obstacle, is_chosen }
        };
        let open = subscriber.accounts.iter().filter(|account| account.status != AccountStatus::Closed);
        Self { options: open.map(option).collect(), is_unknown: false }
    }

    /// Returns `true` if any account can pay.
    pub(super) fn can_pay(&self) -> bool {
        self.options.iter().any(|option| option.obstacle.is_none())
    }

    /// Returns `true` if the buyer has chosen a kind of account instead of the default one.
    pub(super) fn has_choice(&self) -> bool {
        self.options.iter().any(|option| option.is_chosen && option.kind.is_some())
    }

    /// Returns the obstacle of the chosen account, or else of the first one if none can pay.
    pub(super) fn obstacle(&self) -> Option<&Obstacle> {
        let chosen = self.options.iter().find(|option| option.is_chosen);
        chosen.or_else(|| self.options.first().filter(|_| !self.can_pay()))?.obstacle.as_ref()
    }
}

impl PaymentMethod {
    /// Returns the value of the form's field.
    pub(super) fn value(&self) -> &str {
        self.kind.as_ref().map_or("", AccountKind::name)
    }
}

impl Obstacle {
    fn of(request: &PageRequest, account: &AccountResponse, charge: Charge) -> Option<Self> {
        let (reason, url, remedy) = match charge {
            _ if account.status != AccountStatus::Active => {
                (account.status.label(request.lang), "/accounts", request.t("管理账户", "Manage your accounts"))
            }
            Charge::Purchase(amount) if amount > account.per_payment_limit.min(account.left_today()) => (
                request.t("超出限额", "Over the limit"),
                "/help/limits",
                request.t("如何提高限额", "How to raise your limits"),
            ),
            Charge::Purchase(amount) | Charge::Bill(amount) if account.balance.is_some_and(|left| left < amount) => {
                (request.t("余额不足", "Not enough"), "/top-up", request.t("去充值", "Top up"))
            }
            _ => return None,
        };
        Some(Self { reason, url, remedy })
    }
}
