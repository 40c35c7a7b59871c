//! The environment in which steps run: nodes, their partners and a clock.

use std::fmt;
use std::time::Duration;

use mpss_client::Request;
use mpss_core::accounting::journal;
use mpss_core::context::Context;
use mpss_domain::orders::OrderEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{JournalRecord, LogTime, Money, Msisdn, ProvinceId};
use mpss_routing::PeerReply;
use mpss_runtime::{BoxFuture, Clock};

use crate::books::{Books, Names};
use crate::interception::Interceptor;
use crate::result::{FaultPeriod, Message, Party};

/// The balance of a new account at the simulated UPP.
pub const UPP_OPENING_BALANCE: Money = Money::fen(20_000);

/// A country of MPSS nodes in production mode, with simulated partners. Every error is a sentence for the report.
pub trait TestBed: Send + Sync {
    /// Returns the clock. The times in a [`RunResult`](crate::RunResult) are its monotonic time, in ms.
    fn clock(&self) -> &dyn Clock;

    /// Returns the timeouts of the steps.
    fn timing(&self) -> Timing;

    /// Returns a prefix for idempotency keys and reference numbers that no earlier run on these nodes has used: up to
    /// 16 ASCII letters, digits and `-`.
    fn run_id(&self) -> String;

    /// Returns the payment password of every subscriber.
    fn password(&self) -> &str {
        "482913"
    }

    /// Returns `true` once the tester has asked the run to stop. The remaining steps are then skipped.
    fn is_interrupted(&self) -> bool {
        false
    }

    /// Waits until a monotonic time, for the steps `at` and `later`. An error ends the wait early.
    fn wait_until(&self, time: Duration) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            self.clock().sleep_until(time).await;
            Ok(())
        })
    }

    /// Returns a number of `home` that has no account, apart from those that are [given](crate::Treatment::Given).
    fn new_number(&self, home: ProvinceId) -> Result<Msisdn, String>;

    /// Returns the webhook URL of a new simulated SP that accepts orders. `name` is unique on this test bed and consists
    /// of ASCII letters, digits and `-`.
    fn webhook_url(&self, name: &str) -> String;

    /// Returns an admitted SP of `province` that is connected through the ISAG and accepts orders. A run asks for at
    /// most one per province, and may get the SP of an earlier run.
    fn isag_sp(&self, province: ProvinceId) -> BoxFuture<'_, Result<Sp, String>>;

    /// Sends a request to a node. Returns `None` if there is no response; the interpreter then repeats the call, as it
    /// does after status 429, 503 or 504. Successive attempts must reach every node of the province.
    ///
    /// The test bed may repeat the request itself, except for [`Caller::Isag`].
    fn send(&self, call: ApiCall) -> BoxFuture<'_, Option<PeerReply>>;

    /// Sends an SMS from a handset to the SMSC of the province `home`, which need not be the sender's. It may be lost.
    fn send_sms<'a>(&'a self, home: ProvinceId, from: Msisdn, text: &'a str) -> BoxFuture<'a, Result<(), String>>;

    /// Returns the texts of the SMS that a handset has received, oldest first.
    fn received_sms(&self, to: Msisdn) -> BoxFuture<'_, Vec<String>>;

    /// Asks the tester who holds a real phone, in place of [`TestBed::received_sms`]. Returns `None` if the test bed
    /// reads the SMS itself.
    fn ask_tester(&self, _to: Msisdn, _question: SmsQuestion) -> Option<BoxFuture<'_, Result<String, String>>> {
        None
    }

    /// Changes the state of a partner.
    fn change_partner(&self, change: PartnerChange) -> BoxFuture<'_, Result<(), String>>;

    /// Returns the available balance of a subscriber's [card](card_token) or phone line, as its partner keeps it.
    fn external_balance(&self, account: ExternalAccount, msisdn: Msisdn) -> BoxFuture<'_, Result<Money, String>>;

    /// Starts a fault and returns. The fault ends after `lasts`, or at [`TestBed::heal`] if that is `None`.
    fn inject(&self, fault: Fault, lasts: Option<Duration>) -> BoxFuture<'_, Result<(), String>>;

    /// Ends all faults that [`TestBed::inject`] has started.
    fn heal(&self) -> BoxFuture<'_, Result<(), String>>;

    /// Returns the interceptor that is [installed](Interceptor::install) in the nodes. Without one, a step can name only
    /// the message `request`.
    fn interceptor(&self) -> Interceptor {
        Interceptor::default()
    }

    /// Moves the business clocks of all provinces and partners, including [`TestBed::clock`], forward to `time`.
    fn advance_clocks(&self, _time: LogTime) -> Result<(), String> {
        Err("the clocks of these nodes cannot be moved".to_owned())
    }

    /// Returns the journal of `province` from the log time `since` on, as its leader has it. Returns `None` if it cannot
    /// be read now. Earlier records may be included. See [`read_journal`].
    fn journal(&self, province: ProvinceId, since: LogTime) -> BoxFuture<'_, Option<Vec<JournalRecord>>>;

    /// Returns the postings and CDRs of `province` that concern `names`, from the log time `since` on.
    fn books<'a>(
        &'a self,
        province: ProvinceId,
        since: LogTime,
        names: &'a Names,
    ) -> BoxFuture<'a, Result<Books, String>> {
        Box::pin(async move {
            let records = self.journal(province, since).await;
            let records = records.ok_or_else(|| format!("the journal of province {province} cannot be read"))?;
            Ok(Books::of_journal(province, &records, names))
        })
    }

    /// Makes all CDRs that `province` has written so far appear in [`TestBed::books`].
    fn flush_cdrs(&self, _province: ProvinceId) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Returns the ids of the orders that `province` has taken from the buyer since the log time `since`, newest first.
    /// Other orders may be included. The list is empty if it cannot be read now.
    fn orders(&self, province: ProvinceId, _buyer: Msisdn, since: LogTime) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async move {
            let created = |record: &JournalRecord| match &record.body {
                JournalBody::OrderMoved { order, event: OrderEvent::Created } => Some(order.to_string()),
                _ => None,
            };
            self.journal(province, since).await.unwrap_or_default().iter().rev().filter_map(created).collect()
        })
    }

    /// Is called before each step, with the number of its line.
    fn before_step(&self, _line: usize) {}

    /// Waits until the messages that the steps so far have caused are sent. It is called after each case.
    fn settle(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }

    /// Returns the recorded messages in order of time. It is called once, after the last step.
    fn messages(&self) -> Vec<Message>;

    /// Returns the scripted and random faults so far. It is called once, after the last step.
    fn faults(&self) -> Vec<FaultPeriod>;
}

/// The timeouts of the steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// The time for which a request is repeated or an assertion is polled, unless the step has `within=`.
    pub step_timeout: Duration,
    /// The pause between two attempts.
    pub poll_interval: Duration,
}

/// A question about the newest SMS of a phone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SmsQuestion {
    /// Which code does it have? The result is the code.
    Code,
    /// Does one contain this text? The result is the step's.
    Contains(String),
}

/// A request to a province.
#[derive(Debug, Clone)]
pub struct ApiCall {
    /// The province.
    pub province: ProvinceId,
    /// The sender.
    pub caller: Caller,
    /// The request, with its idempotency key unless it is a `GET`. Its headers must be sent.
    pub request: Request,
    /// `true` if the request only observes the flow, so that a diagram omits it.
    pub is_check: bool,
}

/// The sender of a request, which determines its credential and listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Caller {
    /// A subscriber, on the public listener. The request has the `Authorization` header that it needs, if any: a session,
    /// or the development token of the built-in channel, which the test bed replaces with the real one.
    Subscriber(Msisdn),
    /// A built-in user or channel. The test bed sends the request with `mpss_server::development::send`, and replaces each
    /// development token with the real credential.
    Staff,
    /// The SP with this id. The test bed signs the request with [`sp_signing::sign`](crate::sp_signing::sign).
    Sp(String),
    /// The ISAG, for this SP. The request is a complete SOAP message, which a node accepts only once.
    Isag(Sp),
    /// The UPP. The test bed signs the request with the UPP's key.
    Upp(UppOperation),
    /// The primary bank. The test bed signs the request with the bank's key.
    Bank,
    /// The voice gateway, for this caller. The test bed signs the request with the gateway's key.
    VoiceGateway(Msisdn),
}

impl Caller {
    /// Returns its party in a diagram.
    #[must_use]
    pub const fn party(&self) -> Party {
        match self {
            Self::Subscriber(_) => Party::Subscriber,
            Self::Staff => Party::Staff,
            Self::Sp(_) => Party::Sp,
            Self::Isag(_) => Party::Isag,
            Self::Upp(_) => Party::Upp,
            Self::Bank => Party::Bank,
            Self::VoiceGateway(_) => Party::VoiceGateway,
        }
    }
}

/// The meaning of a request of the UPP, for a test bed that keeps the UPP's own records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UppOperation {
    /// The UPP's order number.
    pub order_number: String,
    /// The payer.
    pub msisdn: Msisdn,
    /// The operation.
    pub kind: UppOperationKind,
}

/// An operation of the UPP. It may be sent repeatedly.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UppOperationKind {
    /// Requests the payment of this amount.
    Pay(Money),
    /// Confirms the delivery.
    Confirm,
    /// Reverses the payment.
    Reverse,
    /// Reads the payment.
    Query,
}

/// An admitted SP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sp {
    /// Its id.
    pub id: String,
    /// Its name at the SP simulator; see [`TestBed::webhook_url`].
    pub name: String,
    /// Its login at the ISAG; `None` if it is connected directly.
    pub isag: Option<IsagLogin>,
}

/// The login of a simulated SP at the ISAG.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IsagLogin {
    /// The SP's number at the ISAG.
    pub number: String,
    /// The secret of its `isag-md5` key.
    pub secret: String,
}

/// A change of a partner's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PartnerChange {
    /// An SP responds to further delivery notifications in this way.
    Sp(Sp, SpBehaviour),
    /// The bank blocks or unblocks a subscriber's [card](card_token).
    Card {
        /// The card holder.
        msisdn: Msisdn,
        /// Whether the bank declines the card.
        is_blocked: bool,
    },
    /// The ISMP suspends or resumes a line.
    Line {
        /// The number.
        msisdn: Msisdn,
        /// Whether the line is in service.
        is_in_service: bool,
    },
    /// The ISMP locates a phone in this province.
    Location(Msisdn, ProvinceId),
    /// The UPP opens an account with [`UPP_OPENING_BALANCE`] for this number, unless it has one.
    UppAccount(Msisdn),
    /// The recharge platform issues a card.
    RechargeCard {
        /// Its PIN, which no other card has.
        pin: String,
        /// Its face value.
        value: Money,
    },
}

/// The response of an SP to a delivery notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SpBehaviour {
    /// It accepts the order.
    Accepts,
    /// It refuses the order.
    Refuses,
    /// It does not respond.
    Silent,
    /// It accepts the order after some seconds.
    Slow,
}

/// An account that a partner keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExternalAccount {
    /// A card at the primary bank.
    Card,
    /// A prepaid line at the ISMP.
    Line,
}

/// A fault of nodes that a step starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// A province is cut off from all others.
    Cut(ProvinceId),
    /// A node crashes, and restarts when the fault ends.
    Crash(NodeTarget),
    /// A node is paused.
    Pause(NodeTarget),
}

/// The node that a fault hits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeTarget {
    /// `leader:44`: the leader of a province at the time of the fault.
    Leader(ProvinceId),
    /// `44-2`: the replica with this number, from 1.
    Replica(ProvinceId, u64),
}

/// A partner that nodes call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Partner {
    /// The primary bank.
    Bank,
    /// The ISMP.
    Ismp,
    /// The SMSC.
    Smsc,
    /// The UPP.
    Upp,
}

impl fmt::Display for NodeTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leader(province) => write!(f, "leader:{province}"),
            Self::Replica(province, number) => write!(f, "{province}-{number}"),
        }
    }
}

/// Returns the bank's token for the card of a subscriber.
#[must_use]
pub fn card_token(msisdn: Msisdn) -> String {
    format!("62{:017}", msisdn.number())
}

/// Reads the journal of a node from the log time `since` on, for [`TestBed::journal`].
pub async fn read_journal(context: &Context, since: LogTime) -> Option<Vec<JournalRecord>> {
    const PAGE_RECORDS: usize = 5_000;
    let read = journal::read_at(context, 0, move |journal| {
        let (mut next, mut records) = (journal.position_before(since)?, Vec::new());
        loop {
            let page = journal.page(next, PAGE_RECORDS)?;
            if page.records.is_empty() {
                return Ok(records);
            }
            next = page.next;
            records.extend(page.records);
        }
    });
    read.await.ok()
}
