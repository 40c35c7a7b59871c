//! Work orders (工单): a customer's request, its history, its deadlines and the team that has it.
//!
//! ```text
//!  new ─▶ in_progress ⇄ waiting_customer, waiting_merchant
//!              ▲ └─▶ solved ─▶ closed ─▶ removed
//!              └─ objection ─┘
//!
//!  reviewers ⇄ first line ─ escalate ─▶ second line ─ answer, or return once ─▶ first line
//! ```
//!
//! The status says what the work order waits for, and the queue says which team has it. The two are independent.

pub(crate) mod access;
pub(crate) mod automatic;
pub(crate) mod calls;
pub(crate) mod change;
pub(crate) mod check;
pub(crate) mod open;
mod queries;
pub(crate) mod rows;
mod triage;

use serde::{Deserialize, Serialize};

use crate::base::ids::{DisputeId, Msisdn, OrderId, SpId, WorkOrderId};
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::staff::{Name, Principal};
use crate::support::notes::{Attachment, SystemNote};

/// Maximum length of a text in a work order, in characters.
pub const TEXT_CHARS_MAX: usize = 1_000;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct WorkOrderRows {
    by_id: Table<WorkOrderId, WorkOrder, 8>,
    by_number: Table<(Msisdn, WorkOrderId), (), 128>,
    by_sp: Table<(SpId, WorkOrderId), (), 128>,
    /// The work orders that are neither solved nor closed.
    unsolved: Table<WorkOrderId, (), 128>,
    /// The blobs of all attachments.
    pub(crate) blobs: Table<(WorkOrderId, [u8; 32]), (), 32>,
    agents: Table<Name, AgentLine, 32>,
}

named_enum! {
    /// The subject of a work order.
    WorkOrderKind {
        /// A question (咨询).
        Question "question",
        /// A complaint (投诉).
        Complaint "complaint",
        /// A dispute about an order (争议).
        Dispute "dispute",
        /// A loss report (挂失).
        LossReport "loss_report",
        /// A forgotten or locked payment password.
        Password "password",
        /// A request for a refund.
        Refund "refund",
        /// A merchant's request.
        Merchant "merchant",
        /// A fault of the service (故障).
        Fault "fault",
        /// A suspected fraud (风险事件). It has no customer, so only staff see it.
        RiskCase "risk_case",
    }
}

impl WorkOrderKind {
    /// The kinds that a subscriber can open.
    pub const OF_SUBSCRIBERS: [Self; 4] = [Self::Question, Self::Complaint, Self::Refund, Self::Fault];
    /// The kinds that a merchant can open.
    pub const OF_MERCHANTS: [Self; 4] = [Self::Merchant, Self::Question, Self::Complaint, Self::Fault];
}

named_enum! {
    /// The status of a work order.
    WorkOrderStatus {
        /// No staff user has handled it yet.
        New "new",
        /// Staff are working on it.
        InProgress "in_progress",
        /// Staff need an answer from the customer.
        WaitingCustomer "waiting_customer",
        /// Staff need an answer from the merchant.
        WaitingMerchant "waiting_merchant",
        /// Solved; the customer can still object.
        Solved "solved",
        /// Closed.
        Closed "closed",
    }
}

impl WorkOrderStatus {
    /// Returns `true` unless the work order is solved or closed.
    #[must_use]
    pub const fn is_open(self) -> bool {
        !matches!(self, Self::Solved | Self::Closed)
    }
}

named_enum! {
    /// The reason for an escalation to the second line.
    EscalationReason {
        /// The records of two provinces differ.
        ProvincesDisagree "provinces_disagree",
        /// The SP belongs to another province.
        SpOfOtherProvince "sp_of_other_province",
        /// The customer's money is in suspense.
        MoneyInSuspense "money_in_suspense",
        /// The disputed amount is large.
        LargeDispute "large_dispute",
        /// Half of the time for the resolution has passed.
        HalfTimeGone "half_time_gone",
        /// The customer has objected or asked again.
        CustomerAskedAgain "customer_asked_again",
    }
}

named_enum! {
    /// The team that has a work order.
    Queue {
        /// The first line (一线) of the province that stores the work order.
        FirstLine "first_line",
        /// The second line (二线). The first line stays the customer's contact.
        SecondLine "second_line",
        /// The reviewers of products and SPs.
        Reviewers "reviewers",
        /// The compliance officers. Their work orders belong to risk cases, and never move to another queue.
        Compliance "compliance",
    }
}

named_enum! {
    /// The way in which a work order was opened.
    WorkOrderChannel {
        /// By a staff user.
        Staff "staff",
        /// By the customer, on a page or through the API.
        Web "web",
        /// By the SMS command `TS`.
        Sms "sms",
        /// By a call that asked for an agent.
        Voice "voice",
        /// By a rule, such as a loss report or a dispute.
        System "system",
    }
}

named_enum! {
    /// The topic of a merchant's work order.
    MerchantTopic {
        /// Products and their review; goes to the reviewers.
        Products "products",
        /// Admission, documents and the SP's grade; goes to the reviewers.
        Admission "admission",
        /// Orders and their delivery.
        Orders "orders",
        /// Statements, fees and payouts.
        Settlement "settlement",
        /// Any other topic.
        Other "other",
    }
}

named_enum! {
    /// A kind of deadline.
    Deadline {
        /// The first reply to the customer.
        FirstReply "first_reply",
        /// The resolution.
        Resolution "resolution",
        /// The second line's pick-up of an escalation.
        PickUp "pick_up",
        /// A promised call-back.
        CallBack "call_back",
    }
}

named_enum! {
    /// The readers of an entry, besides staff.
    Audience {
        /// None.
        Internal "internal",
        /// The work order's customer, who may be a merchant.
        Customer "customer",
        /// The merchant whom staff have asked about another customer's work order.
        Merchant "merchant",
    }
}

named_enum! {
    /// The event that an entry records.
    EntryKind {
        /// The first entry, with the request.
        Opened "opened",
        /// A message from or to the customer or the merchant.
        Message "message",
        /// An internal note.
        Note "note",
        /// A note from a rule.
        System "system",
        /// An attached file.
        Attachment "attachment",
        /// An assignment; the text is the assignee's name.
        Assigned "assigned",
        /// A link to an order or an SP; the text has the ids.
        Linked "linked",
        /// A move between the first line and the reviewers.
        Moved "moved",
        /// An escalation.
        Escalated "escalated",
        /// The second line's pick-up.
        PickedUp "picked_up",
        /// The second line's return, with what is missing.
        Returned "returned",
        /// The second line's answer.
        Answered "answered",
        /// The resolution.
        Solved "solved",
        /// The customer's objection to the resolution.
        Objected "objected",
        /// The closing.
        Closed "closed",
        /// A call that was transferred to an agent.
        CallTransferred "call_transferred",
        /// A call that found no free agent.
        CallBackPromised "call_back_promised",
        /// A staff user's summary of a call with the customer.
        Called "called",
    }
}

named_enum! {
    /// A [`WorkOrderAction`] without its arguments.
    ActionKind {
        /// [`WorkOrderAction::Reply`].
        Reply "reply",
        /// [`WorkOrderAction::AskCustomer`].
        AskCustomer "ask_customer",
        /// [`WorkOrderAction::AskMerchant`].
        AskMerchant "ask_merchant",
        /// [`WorkOrderAction::Note`].
        Note "note",
        /// [`WorkOrderAction::RecordCall`].
        RecordCall "record_call",
        /// [`WorkOrderAction::Attach`].
        Attach "attach",
        /// [`WorkOrderAction::Assign`].
        Assign "assign",
        /// [`WorkOrderAction::Link`].
        Link "link",
        /// [`WorkOrderAction::Move`].
        Move "move",
        /// [`WorkOrderAction::Escalate`].
        Escalate "escalate",
        /// [`WorkOrderAction::PickUp`].
        PickUp "pick_up",
        /// [`WorkOrderAction::Return`].
        Return "return",
        /// [`WorkOrderAction::Answer`].
        Answer "answer",
        /// [`WorkOrderAction::Solve`].
        Solve "solve",
        /// [`WorkOrderAction::Close`].
        Close "close",
    }
}

/// An action on a work order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum WorkOrderAction {
    /// A message from staff to the customer, or from the customer or the asked merchant to staff. The customer's
    /// message to a solved work order is an objection.
    Reply(String),
    /// A message to the customer that needs an answer.
    AskCustomer(String),
    /// A question to the linked SP, which sees nothing else of the work order.
    AskMerchant(String),
    /// An internal note.
    Note(String),
    /// The internal summary of a call with the customer. It counts as a reply and fulfils a promised call-back.
    RecordCall(String),
    /// Attaches a file whose blob is on a quorum of replicas.
    Attach {
        /// The file.
        file: Attachment,
        /// Whether only staff see it. Ignored for a customer.
        is_internal: bool,
    },
    /// Assigns the work order to a user of this province; with `None`, to the acting user.
    Assign(Option<Name>),
    /// Links an order or an SP. An existing link cannot be changed.
    Link {
        /// The order.
        order: Option<OrderId>,
        /// The SP.
        sp: Option<SpId>,
    },
    /// Moves a merchant's work order from the first line to the reviewers or back, with the reason.
    Move(String),
    /// Escalates the work order to the second line.
    Escalate(Escalation),
    /// The second line takes the escalation.
    PickUp,
    /// The second line returns the escalation, with what is missing.
    Return(String),
    /// The second line ends the escalation with its answer, which the first line passes on.
    Answer(String),
    /// Solves the work order, with the resolution that the customer sees.
    Solve(String),
    /// The customer closes the work order, optionally with a rating from 1 to 5. Also rates one that is closed.
    Close(Option<u8>),
}

impl WorkOrderAction {
    /// Returns the action without its arguments.
    #[must_use]
    pub const fn kind(&self) -> ActionKind {
        match self {
            Self::Reply(_) => ActionKind::Reply,
            Self::AskCustomer(_) => ActionKind::AskCustomer,
            Self::AskMerchant(_) => ActionKind::AskMerchant,
            Self::Note(_) => ActionKind::Note,
            Self::RecordCall(_) => ActionKind::RecordCall,
            Self::Attach { .. } => ActionKind::Attach,
            Self::Assign(_) => ActionKind::Assign,
            Self::Link { .. } => ActionKind::Link,
            Self::Move(_) => ActionKind::Move,
            Self::Escalate(_) => ActionKind::Escalate,
            Self::PickUp => ActionKind::PickUp,
            Self::Return(_) => ActionKind::Return,
            Self::Answer(_) => ActionKind::Answer,
            Self::Solve(_) => ActionKind::Solve,
            Self::Close(_) => ActionKind::Close,
        }
    }
}

/// A subscriber or a merchant who is served by work orders.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Customer {
    /// The owner of a number, who need not have an account.
    Subscriber(Msisdn),
    /// An SP.
    Merchant(SpId),
}

/// A caller who reads or changes work orders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Participant {
    /// A subscriber, an SP or a user of an SP.
    Customer(Customer),
    /// A user or token of the operator.
    Staff(Principal),
}

impl Participant {
    /// Returns the participant that corresponds to a user or token.
    #[must_use]
    pub fn of(principal: Principal) -> Self {
        match principal.sp {
            Some(sp) => Self::Customer(Customer::Merchant(sp)),
            None => Self::Staff(principal),
        }
    }

    /// Returns the customer, or `None` for staff.
    #[must_use]
    pub const fn customer(&self) -> Option<Customer> {
        if let Self::Customer(customer) = self { Some(*customer) } else { None }
    }

    const fn author(&self) -> Author {
        match self {
            Self::Customer(Customer::Subscriber(_)) => Author::Subscriber,
            Self::Customer(Customer::Merchant(_)) => Author::Merchant,
            Self::Staff(principal) => Author::Staff(principal.name),
        }
    }
}

/// The author of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Author {
    /// A rule or a timer.
    System,
    /// The work order's subscriber.
    Subscriber,
    /// The work order's SP.
    Merchant,
    /// A staff user.
    Staff(Name),
}

/// What the first line tells the second.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Escalation {
    /// The reason.
    pub reason: EscalationReason,
    /// What the customer wants. If a rule escalates, the customer's latest message, which may be empty.
    pub wanted: String,
    /// What was checked. If a rule escalates, the latest text from staff, which may be empty.
    pub checked: String,
}

/// The content of an entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Content {
    /// The entry's kind says everything.
    Empty,
    /// A text of at most [`TEXT_CHARS_MAX`] characters.
    Text(String),
    /// A note from a rule.
    System(SystemNote),
    /// A file.
    File(Attachment),
    /// An escalation.
    Escalation(Escalation),
}

impl Content {
    fn text(text: &str) -> Self {
        Self::Text(text.chars().take(TEXT_CHARS_MAX).collect())
    }
}

/// One event in the history of a work order. Entries never change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkOrderEntry {
    /// Log time of the event.
    pub at: LogTime,
    /// The author.
    pub author: Author,
    /// The readers, besides staff.
    pub audience: Audience,
    /// The event.
    pub kind: EntryKind,
    /// The content.
    pub content: Content,
}

/// An escalation that the second line has not ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenEscalation {
    /// The reason.
    pub reason: EscalationReason,
    /// Log time of the escalation.
    pub at: LogTime,
    /// Deadline of the pick-up.
    pub pick_up_due: LogTime,
    /// The second-line user who has picked it up.
    pub assignee: Option<Name>,
}

/// A work order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkOrder {
    /// Work order id.
    pub id: WorkOrderId,
    /// The subject.
    pub kind: WorkOrderKind,
    /// Current status.
    pub status: WorkOrderStatus,
    /// The way in which it was opened.
    pub channel: WorkOrderChannel,
    /// The party that gets the replies; `None` for an internal work order.
    pub customer: Option<Customer>,
    /// The linked number, whose home is this province.
    pub msisdn: Option<Msisdn>,
    /// The linked order, of any province. Only an order of this province is known to be the customer's.
    pub order: Option<OrderId>,
    /// The linked SP, of any province.
    pub sp: Option<SpId>,
    /// The dispute that the work order follows.
    pub dispute: Option<DisputeId>,
    /// The topic, if the customer is a merchant.
    pub topic: Option<MerchantTopic>,
    /// The team that has it.
    pub queue: Queue,
    /// The first-line user or reviewer who is the customer's contact.
    pub assignee: Option<Name>,
    /// Set if and only if the queue is [`Queue::SecondLine`].
    pub escalation: Option<OpenEscalation>,
    /// Whether the second line has returned an escalation and has not answered one since.
    pub was_returned: bool,
    /// Log time of the opening.
    pub opened_at: LogTime,
    /// Log time of the last change.
    pub updated_at: LogTime,
    /// Deadline of the first reply. An objection sets a new one.
    pub reply_due: LogTime,
    /// Log time of the first reply since the opening or the last objection.
    pub replied_at: Option<LogTime>,
    /// Deadline of the resolution. An objection sets a new one.
    pub resolution_due: LogTime,
    /// The time by which staff have promised to call back.
    pub call_back_due: Option<LogTime>,
    /// The customer's rating, from 1 to 5.
    pub rating: Option<u8>,
    /// The time of the next automatic step: for an open work order its escalation, for a solved one its closing, and
    /// for a closed one its removal.
    pub timer: Option<LogTime>,
    /// The history, oldest first; never empty.
    pub entries: Vec<WorkOrderEntry>,
}

impl WorkOrder {
    /// Returns the deadlines that are not met yet.
    pub fn deadlines(&self) -> impl Iterator<Item = (Deadline, LogTime)> + use<> {
        let pick_up = self.escalation.filter(|open| open.assignee.is_none()).map(|open| open.pick_up_due);
        let all = [
            (Deadline::FirstReply, self.replied_at.is_none().then_some(self.reply_due)),
            (Deadline::Resolution, Some(self.resolution_due)),
            (Deadline::PickUp, pick_up),
            (Deadline::CallBack, self.call_back_due),
        ];
        let is_open = self.status.is_open();
        all.into_iter().filter_map(move |(deadline, due)| Some((deadline, due.filter(|_| is_open)?)))
    }

    /// Returns the deadlines that have passed at `now` without being met.
    pub fn overdue(&self, now: LogTime) -> impl Iterator<Item = (Deadline, LogTime)> + use<> {
        self.deadlines().filter(move |(_, due)| *due < now)
    }

    /// Returns the entries that a reader of `audience` sees. [`Audience::Internal`] stands for staff, who see all.
    pub fn entries_for(&self, audience: Audience) -> impl Iterator<Item = &WorkOrderEntry> {
        self.entries.iter().filter(move |entry| audience == Audience::Internal || entry.audience == audience)
    }

    /// Returns the attached files, oldest first.
    pub fn attachments(&self) -> impl Iterator<Item = &Attachment> {
        self.entries.iter().filter_map(|entry| if let Content::File(file) = &entry.content { Some(file) } else { None })
    }
}

/// A work order as of the command that opened or changed it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkOrderReceipt {
    /// Work order id.
    pub id: WorkOrderId,
    /// The status after the command.
    pub status: WorkOrderStatus,
    /// Deadline of the first reply.
    pub reply_due: LogTime,
    /// Deadline of the resolution.
    pub resolution_due: LogTime,
}

/// The phone line of an agent who takes calls.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentLine {
    /// The agent's extension, in digits.
    pub extension: String,
    /// The time at which the agent's availability ends.
    pub until: LogTime,
    /// The time and the work order of the last call that was transferred to the agent.
    pub last_call: Option<(LogTime, WorkOrderId)>,
    /// The time until which that call keeps the agent busy.
    pub busy_until: LogTime,
}

/// The destination of a call that asks for an agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CallTarget {
    /// The extension of a free agent.
    Agent(String),
    /// No agent is free; staff call back by this time.
    CallBack(LogTime),
    /// No agent has been available in the last 30 days, so the province leaves the routing to its call centre.
    CallCentre,
}

/// The response to a call that asks for an agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallRouting {
    /// The work order of the call.
    pub work_order: WorkOrderId,
    /// The destination.
    pub target: CallTarget,
}
