//! The keywords of the step language, with their arguments. `docs/reference/steps.md` describes them.

use mpss_core::staff::built_in::{SP_USER, USERS};
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::accounts::withdrawal::WithdrawalStatus;
use mpss_domain::fulfilment::lottery::awards::AwardStatus;
use mpss_domain::products::{Application, ProductStatus};
use mpss_domain::{AccountKind, AccountStatus, OrderStatus, PaymentStatus, Refusal, Scope, TransferStatus};

/// What a step does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Class {
    /// Sends a request to the HTTP API, which may be refused.
    Request,
    /// Sends a SOAP request through the ISAG, which may end with a fault.
    Isag,
    /// Uses a subscriber's phone.
    Handset,
    /// Polls until a condition holds.
    Assertion,
    /// Controls the test bed.
    Control,
}

/// What a name stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Subscriber,
    Sp,
    Product,
    Order,
    Transfer,
    Award,
    UppOrder,
}

impl Kind {
    /// Returns the noun with its article.
    pub(crate) const fn noun(self) -> &'static str {
        match self {
            Self::Subscriber => "a subscriber",
            Self::Sp => "an SP",
            Self::Product => "a product",
            Self::Order => "an order",
            Self::Transfer => "a transfer",
            Self::Award => "an award",
            Self::UppOrder => "an order of the UPP",
        }
    }
}

/// Returns the allowed values of an argument.
pub(crate) type Values = fn() -> Vec<&'static str>;

/// The type of an argument.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Type {
    /// Yuan with two decimals, not negative.
    Amount,
    /// Yuan with two decimals.
    SignedAmount,
    Duration,
    /// A whole number from 1.
    Count,
    /// One or more whole numbers, separated by `|`.
    Counts,
    /// The name of a message, such as `payment` or `payment.response`.
    Message,
    Text,
    /// Text with placeholders such as `{o1}`.
    Template,
    /// A province of the topology, or the national platform.
    Province,
    /// A province of the topology that has subscribers.
    Home,
    /// `44-2` or `leader:44`.
    Node,
    LedgerAccount,
    OneOf(Values),
    /// One or more values, separated by `|`.
    AnyOf(Values),
    /// A name that an earlier step has defined as one of these kinds.
    Name(&'static [Kind]),
    /// A name that this step defines.
    New(Kind),
    /// A name that this step defines unless an earlier step has.
    NewOrKnown(Kind),
}

/// A key and the type of its value.
pub(crate) type Key = (&'static str, Type);

/// The syntax of a keyword.
#[derive(Debug)]
pub(crate) struct Usage {
    pub(crate) keyword: &'static str,
    pub(crate) class: Class,
    /// The arguments without a key.
    pub(crate) arguments: &'static [Type],
    pub(crate) required: &'static [Key],
    pub(crate) optional: &'static [Key],
}

impl Usage {
    /// Returns all keys.
    pub(crate) fn keys(&self) -> impl Iterator<Item = Key> {
        let within = (self.class != Class::Control).then_some(WITHIN);
        self.required.iter().chain(self.optional).copied().chain(within)
    }
}

const SUBSCRIBER: Type = Type::Name(&[Kind::Subscriber]);
const SP: Type = Type::Name(&[Kind::Sp]);
const PRODUCT: Type = Type::Name(&[Kind::Product]);
const ORDER: Type = Type::Name(&[Kind::Order]);
const UPP_ORDER: Type = Type::Name(&[Kind::UppOrder]);
const ANY_SUBSCRIBER: Type = Type::NewOrKnown(Kind::Subscriber);
const ANY_UPP_ORDER: Type = Type::NewOrKnown(Kind::UppOrder);
const NEW_ORDER: Type = Type::New(Kind::Order);
/// A name that can have postings and CDRs.
const BOOKED: Type = Type::Name(&[Kind::Order, Kind::UppOrder, Kind::Award, Kind::Transfer]);

const ACCOUNT: Key = ("account", Type::OneOf(account_kinds));
const AMOUNT: Key = ("amount", Type::Amount);
const ATTEMPTS: Key = ("attempts", Type::Count);
const AT: Key = ("at", Type::Message);
const BUYER: Key = ("buyer", SUBSCRIBER);
const BY: Key = ("by", Type::OneOf(users));
const CODE: Key = ("code", Type::OneOf(wrong));
const DAILY: Key = ("daily", Type::Amount);
const FOR: Key = ("for", Type::Duration);
const FROM: Key = ("from", Type::Province);
const HOME: Key = ("in", Type::Home);
const KIND: Key = ("kind", Type::OneOf(account_kinds));
const OF_PRODUCT: Key = ("product", PRODUCT);
const PASSWORD: Key = ("password", Type::OneOf(wrong));
const PAYER: Key = ("payer", SUBSCRIBER);
const PER_PAYMENT: Key = ("per_payment", Type::Amount);
const QUANTITY: Key = ("quantity", Type::Count);
const REPLY: Key = ("reply", Type::OneOf(yes_or_no));
const SKIP: Key = ("skip", Type::Count);
const TIMES: Key = ("times", Type::Count);
const TITLE: Key = ("title", Type::Text);
const TO: Key = ("to", Type::Province);
const WITHIN: Key = ("within", Type::Duration);

/// The codes of the SOAP faults of Parlay X Payment.
pub(crate) const ISAG_FAULTS: [&str; 11] = [
    "SVC0001", "SVC0002", "SVC0003", "SVC0004", "SVC0007", "SVC0270", "SVC1000", "POL0001", "POL1000", "POL1009",
    "POL1010",
];

/// The bank's debit mode if `bind` names none.
pub(crate) const REAL_TIME: &str = "real_time";

macro_rules! keywords {
    ($($class:ident $keyword:literal $arguments:tt $required:tt $optional:tt;)*) => {
        /// All keywords, except `case`.
        pub(crate) const KEYWORDS: &[Usage] = &[$(Usage {
            keyword: $keyword,
            class: Class::$class,
            arguments: &$arguments,
            required: &$required,
            optional: &$optional,
        }),*];
    };
}

keywords! {
    Control "subscriber" [Type::New(Kind::Subscriber)] [HOME] [];
    Request "open" [ANY_SUBSCRIBER] [] [HOME, KIND, DAILY, PER_PAYMENT, PASSWORD];
    Request "bind" [ANY_SUBSCRIBER] [] [HOME, ("mode", Type::OneOf(debit_modes))];
    Request "confirm-card" [SUBSCRIBER] [] [CODE, PASSWORD];
    Request "top-up" [SUBSCRIBER] [AMOUNT] [];
    Request "recharge" [SUBSCRIBER] [AMOUNT] [ATTEMPTS];
    Request "change" [SUBSCRIBER] [] [KIND, DAILY, PER_PAYMENT, PASSWORD];
    Request "freeze" [SUBSCRIBER] [] [KIND, FOR, PASSWORD];
    Request "unfreeze" [SUBSCRIBER] [] [KIND, PASSWORD];
    Request "make-default" [SUBSCRIBER] [] [KIND, PASSWORD];
    Request "migrate" [SUBSCRIBER] [] [];
    Request "close" [SUBSCRIBER] [] [KIND, PASSWORD];
    Request "transfer" [Type::New(Kind::Transfer)] [PAYER, ("payee", SUBSCRIBER), AMOUNT] [PASSWORD, ATTEMPTS];

    Request "admit" [Type::New(Kind::Sp)] [("in", Type::Province)]
        [("via", Type::OneOf(connections)), ("behaviour", Type::OneOf(sp_behaviours))];
    Request "suspend" [SP] [] [];
    Request "resume" [SP] [] [];
    Request "upload" [Type::New(Kind::Product)] [("sp", SP), ("price", Type::Amount)]
        [BY, TITLE, ("application", Type::OneOf(applications)), ("scope", Type::OneOf(scopes)), ("deadline", Type::Duration)];
    Request "review" [PRODUCT] [] [BY, ("reject", Type::Text)];
    Request "publish" [PRODUCT] [] [];
    Request "withdraw" [PRODUCT] [] [];

    Request "order" [NEW_ORDER] [BUYER, OF_PRODUCT] [HOME, QUANTITY, ACCOUNT, PASSWORD, ATTEMPTS];
    Request "phone-order" [NEW_ORDER] [BUYER, OF_PRODUCT, ("channel", Type::OneOf(phone_channels))] [HOME, ATTEMPTS];
    Request "reverse" [ORDER] [] [];
    Request "refund" [ORDER] [AMOUNT] [];
    Request "sp-charge" [NEW_ORDER] [BUYER, OF_PRODUCT] [QUANTITY];
    Request "confirm" [ORDER] [] [REPLY, CODE];
    Request "sp-reverse" [ORDER] [] [];
    Request "sp-refund" [ORDER] [AMOUNT] [];

    Isag "isag-charge" [NEW_ORDER] [BUYER, OF_PRODUCT, REPLY] [AMOUNT];
    Isag "isag-reserve" [NEW_ORDER] [BUYER, OF_PRODUCT, REPLY] [AMOUNT];
    Isag "isag-capture" [ORDER] [] [AMOUNT];
    Isag "isag-release" [ORDER] [] [];
    Isag "isag-refund" [ORDER] [] [AMOUNT];

    Request "upp-pay" [ANY_UPP_ORDER] [PAYER, AMOUNT] [TITLE, ACCOUNT, PASSWORD];
    Request "upp-confirm" [UPP_ORDER] [] [];
    Request "upp-reverse" [ANY_UPP_ORDER] [] [PAYER];

    Request "fund-pool" [SP] [AMOUNT] [];
    Request "draw" [PRODUCT] [("id", Type::Text), ("closes", Type::Duration)] [];
    Request "award" [Type::New(Kind::Award)] [("bet", ORDER), ("prize", Type::Amount)] [ACCOUNT];

    Handset "sms" [SUBSCRIBER, Type::Template] [] [HOME, ("reply", Type::Template)];
    Handset "call" [SUBSCRIBER, Type::Template] [] [("hears", Type::Template)];
    Control "travel" [SUBSCRIBER] [("to", Type::Home)] [];

    Control "behave" [SP, Type::OneOf(sp_behaviours)] [] [];
    Control "card" [SUBSCRIBER, Type::OneOf(card_states)] [] [];
    Control "line" [SUBSCRIBER, Type::OneOf(line_states)] [] [];
    Control "upp-open" [SUBSCRIBER] [] [];

    Assertion "account" [SUBSCRIBER] [] [
        KIND, ("status", Type::AnyOf(account_statuses)), ("balance", Type::Amount), ("held", Type::Amount),
        ("used", Type::Amount), DAILY, PER_PAYMENT, ("in_transit", Type::Amount),
        ("refund", Type::AnyOf(withdrawal_statuses))
    ];
    Assertion "see-card" [SUBSCRIBER] [("change", Type::SignedAmount)] [];
    Assertion "see-line" [SUBSCRIBER] [("change", Type::SignedAmount)] [];
    Assertion "see-product" [PRODUCT] [("status", Type::AnyOf(product_statuses))] [];
    Assertion "see-catalogue" [SUBSCRIBER, PRODUCT] [("listed", Type::OneOf(yes_or_no))] [];
    Assertion "see-order" [ORDER] [] [("status", Type::AnyOf(order_statuses)), AMOUNT, ("refunded", Type::Amount)];
    Assertion "see-transfer" [Type::Name(&[Kind::Transfer])] [] [("status", Type::AnyOf(transfer_statuses)), AMOUNT];
    Assertion "see-upp" [UPP_ORDER] [("status", Type::AnyOf(payment_statuses))] [];
    Assertion "see-award" [Type::Name(&[Kind::Award])] [] [("status", Type::AnyOf(award_statuses)), ("tax", Type::Amount)];
    Assertion "see-pool" [SP] [("balance", Type::Amount)] [];
    Assertion "see-sms" [SUBSCRIBER, Type::Template] [] [];
    Assertion "see-posting" [BOOKED]
        [("in", Type::Province), ("debit", Type::LedgerAccount), ("credit", Type::LedgerAccount), AMOUNT] [];
    Assertion "see-cdrs" [BOOKED] [] [
        ("charge", Type::Amount), ("reversal", Type::Amount), ("refund", Type::Amount), ("prize", Type::Amount),
        ("transfer_out", Type::Amount), ("transfer_in", Type::Amount), ("transfer_returned", Type::Amount),
        ("free", Type::Amount), ACCOUNT
    ];

    Control "at" [Type::Duration] [] [];
    Control "later" [Type::Duration] [] [];
    Control "close-day" [] [] [("after", Type::Duration), WITHIN];
    Assertion "see-day" [] [("status", Type::AnyOf(day_statuses))] [];
    Control "cut" [Type::Province] [] [FOR, AT, FROM, TO, SKIP];
    Control "crash" [Type::Node] [] [FOR, AT, FROM, TO, SKIP];
    Control "pause" [Type::Node] [] [FOR, AT, FROM, TO, SKIP];
    Control "outage" [Type::OneOf(partners)] [] [FOR, AT, FROM, TO, SKIP];
    Control "heal" [] [] [];

    Control "hold" [Type::Message] [] [FROM, TO, SKIP, TIMES, FOR];
    Control "drop" [Type::Message] [] [FROM, TO, SKIP, TIMES, FOR];
    Control "duplicate" [Type::Message] [] [FROM, TO, SKIP, TIMES, ("copy", Type::OneOf(held))];
    Control "release" [Type::Message] [] [WITHIN];
    Control "await" [Type::Message] [] [FROM, TO, WITHIN];
    Control "together" [] [] [];
    Assertion "either" [] [] [];
    Control "or" [] [] [];
    Control "end" [] [] [("accepted", Type::Counts)];
}

fn account_kinds() -> Vec<&'static str> {
    [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank].map(AccountKind::name).to_vec()
}

fn account_statuses() -> Vec<&'static str> {
    use AccountStatus as S;
    [S::Pending, S::Active, S::Frozen { until: None }, S::Closed].map(S::name).to_vec()
}

fn applications() -> Vec<&'static str> {
    Application::ALL.map(Application::name).to_vec()
}

fn award_statuses() -> Vec<&'static str> {
    use AwardStatus as S;
    [S::AwaitingApproval, S::Crediting, S::Accepted, S::Rejected, S::Returned(Refusal::NotHome)].map(S::name).to_vec()
}

fn card_states() -> Vec<&'static str> {
    vec!["blocked", "usable"]
}

fn withdrawal_statuses() -> Vec<&'static str> {
    use WithdrawalStatus as S;
    [S::Paying, S::Paid, S::InDoubt, S::Returned].map(S::name).to_vec()
}

fn connections() -> Vec<&'static str> {
    vec!["direct", "isag"]
}

fn day_statuses() -> Vec<&'static str> {
    use DayStatus as S;
    [S::Open, S::Cut, S::Checked, S::Netted, S::Certified].map(S::name).to_vec()
}

fn held() -> Vec<&'static str> {
    vec!["held"]
}

fn debit_modes() -> Vec<&'static str> {
    vec![REAL_TIME, "pre_freeze"]
}

fn line_states() -> Vec<&'static str> {
    vec!["suspended", "in_service"]
}

fn order_statuses() -> Vec<&'static str> {
    OrderStatus::ALL.map(OrderStatus::name).to_vec()
}

fn partners() -> Vec<&'static str> {
    vec!["bank", "ismp", "recharge", "smsc", "upp"]
}

fn payment_statuses() -> Vec<&'static str> {
    use PaymentStatus as S;
    let open = [S::Pending, S::Reserved, S::Captured, S::Declined(Refusal::NotHome)];
    let undone = [S::Reversing, S::Reversed, S::Released, S::PartlyRefunded, S::Refunded];
    open.into_iter().chain(undone).map(S::name).collect()
}

fn phone_channels() -> Vec<&'static str> {
    vec!["sms", "voice"]
}

fn product_statuses() -> Vec<&'static str> {
    use ProductStatus as S;
    let rejected = S::Rejected { reason: String::new() };
    [S::InReview, rejected, S::Approved, S::Published, S::Withdrawn].iter().map(S::name).collect()
}

fn scopes() -> Vec<&'static str> {
    [Scope::Local, Scope::Roaming, Scope::National].map(Scope::name).to_vec()
}

fn sp_behaviours() -> Vec<&'static str> {
    vec!["accepts", "refuses", "silent", "slow"]
}

fn transfer_statuses() -> Vec<&'static str> {
    use TransferStatus as S;
    [S::Debiting, S::Crediting, S::Completed, S::Returned(Refusal::NotHome)].map(S::name).to_vec()
}

fn users() -> Vec<&'static str> {
    USERS.iter().filter(|user| **user != SP_USER).map(|user| user.name).collect()
}

fn wrong() -> Vec<&'static str> {
    vec!["wrong"]
}

fn yes_or_no() -> Vec<&'static str> {
    vec!["yes", "no"]
}
