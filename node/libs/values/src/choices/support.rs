//! Work orders, disputes and account recovery.

use mpss_domain as domain;

use super::declare::choices;

choices! {
    /// Kind of work order.
    open WorkOrderKind mirrors domain::support::work_orders::WorkOrderKind {
        Question "question", Complaint "complaint", Dispute "dispute", LossReport "loss_report", Password "password",
        Refund "refund", Merchant "merchant", Fault "fault", RiskCase "risk_case",
    };
    /// Status of a work order.
    open WorkOrderStatus mirrors domain::support::work_orders::WorkOrderStatus {
        New "new", InProgress "in_progress", WaitingCustomer "waiting_customer", WaitingMerchant "waiting_merchant",
        Solved "solved", Closed "closed",
    };
    /// Channel through which a work order was opened.
    open WorkOrderChannel from domain::support::work_orders::WorkOrderChannel {
        Staff "staff", Web "web", Sms "sms", Voice "voice", System "system",
    };
    /// Kind of customer of a work order.
    open WorkOrderCustomer {
        Subscriber "subscriber", Merchant "merchant", None "none",
    };
    /// Author of an entry of a work order.
    open WorkOrderAuthor {
        Subscriber "subscriber", Merchant "merchant", Staff "staff", System "system",
    };
    /// Kind of entry of a work order.
    open WorkOrderEntryKind from domain::support::work_orders::EntryKind {
        Opened "opened", Message "message", Note "note", System "system", Attachment "attachment", Assigned "assigned",
        Linked "linked", Moved "moved", Escalated "escalated", PickedUp "picked_up", Returned "returned",
        Answered "answered", Solved "solved", Objected "objected", Closed "closed", CallTransferred "call_transferred",
        CallBackPromised "call_back_promised", Called "called",
    };
    /// Action on a work order.
    open WorkOrderActionKind from domain::support::work_orders::ActionKind {
        Reply "reply", AskCustomer "ask_customer", AskMerchant "ask_merchant", Note "note", RecordCall "record_call",
        Attach "attach", Assign "assign", Link "link", Move "move", Escalate "escalate", PickUp "pick_up",
        Return "return", Answer "answer", Solve "solve", Close "close",
    };
    /// Action that adds a text to a work order.
    closed WorkOrderTextAction {
        Reply "reply", AskCustomer "ask_customer", AskMerchant "ask_merchant", Note "note", RecordCall "record_call",
        Move "move", Solve "solve", Answer "answer", Return "return",
    };
    /// Team that handles a work order.
    open WorkOrderQueue from domain::support::work_orders::Queue {
        FirstLine "first_line", SecondLine "second_line", Reviewers "reviewers", Compliance "compliance",
    };
    /// Deadline of a work order.
    open WorkOrderDeadline from domain::support::work_orders::Deadline {
        FirstReply "first_reply", Resolution "resolution", PickUp "pick_up", CallBack "call_back",
    };
    /// Selection of work orders.
    closed WorkOrderView {
        All "all", Open "open", Mine "mine", Unassigned "unassigned", SecondLine "second_line", Overdue "overdue",
        CallBacks "call_backs", Reviewers "reviewers",
    };
    /// Readers of an entry of a work order.
    open Audience from domain::support::work_orders::Audience {
        Internal "internal", Customer "customer", Merchant "merchant",
    };
    /// Topic of a merchant's work order.
    open MerchantTopic mirrors domain::support::work_orders::MerchantTopic {
        Products "products", Admission "admission", Orders "orders", Settlement "settlement", Other "other",
    };
    /// Reason for an escalation to the second line.
    open EscalationReason mirrors domain::support::work_orders::EscalationReason {
        ProvincesDisagree "provinces_disagree", SpOfOtherProvince "sp_of_other_province",
        MoneyInSuspense "money_in_suspense", LargeDispute "large_dispute", HalfTimeGone "half_time_gone",
        CustomerAskedAgain "customer_asked_again",
    };
    /// Where the second line works.
    closed SecondLine {
        Platform "platform", Province "province",
    };
    /// How the second line ended an escalation.
    open SecondLineResult {
        Answered "answered", Returned "returned",
    };
    /// Whether an agent can take calls.
    open AgentStatus {
        Available "available", Busy "busy", Away "away",
    };
    /// Reason for a dispute.
    open DisputeReason from domain::support::disputes::DisputeReason {
        NotDelivered "not_delivered", NotAsDescribed "not_as_described", Duplicate "duplicate",
        Unauthorized "unauthorized", Other "other", Chargeback "chargeback",
    };
    /// Reason for which a customer can open a dispute.
    closed DisputeGround into domain::support::disputes::DisputeReason {
        NotDelivered "not_delivered", NotAsDescribed "not_as_described", Duplicate "duplicate",
        Unauthorized "unauthorized", Other "other",
    };
    /// Status of a dispute.
    open DisputeStatus from domain::support::disputes::DisputeStatus {
        AwaitingMerchant "awaiting_merchant", Unanswered "unanswered", UnderReview "under_review", Decided "decided",
        Appealed "appealed", Closed "closed",
    };
    /// How a dispute ended.
    open DisputeOutcome from domain::support::disputes::DisputeOutcome {
        Accepted "accepted", Unanswered "unanswered", Decided "decided", Withdrawn "withdrawn", Returned "returned",
        NotRefundable "not_refundable", ChargebackResolved "chargeback_resolved",
    };
    /// Party to a dispute.
    open DisputeParty from domain::support::disputes::DisputeParty {
        Customer "customer", Merchant "merchant",
    };
    /// Event in a dispute.
    open DisputeEvent from domain::support::disputes::DisputeEvent {
        Opened "opened", Answered "answered", Commented "commented", Unanswered "unanswered", Decided "decided",
        Appealed "appealed", RefundFailed "refund_failed", Closed "closed",
    };
    /// Action on a dispute.
    open DisputeActionKind {
        Answer "answer", Accept "accept", Withdraw "withdraw", Comment "comment", Appeal "appeal", Attach "attach",
        Decide "decide",
    };
    /// Action that adds an entry to a dispute.
    closed DisputeEntryAction {
        Answer "answer", Accept "accept", Withdraw "withdraw", Comment "comment", Appeal "appeal",
    };
    /// Selection of disputes.
    closed DisputeView {
        Open "open", ToDecide "to_decide", Overdue "overdue", All "all",
    };
    /// Operation with which staff can correct an order.
    open OrderActionKind {
        RefundOrder "refund_order", ReverseOrder "reverse_order", RecordDelivery "record_delivery",
    };
    /// Status of the refund of one order of an incident.
    open IncidentOrderStatus {
        Waiting "waiting", Pending "pending", Refunded "refunded", Refused "refused", Cancelled "cancelled",
    };
    /// Question of an identity check.
    open IdentityQuestion from domain::support::recovery::Question {
        LastTopUp "last_top_up", OpeningMonth "opening_month", IdDocument "id_document", RecentOrder "recent_order",
    };
    /// Origin of the freeze of an account.
    open FreezeOrigin {
        Subscriber "subscriber", Bank "bank", Staff "staff", LossReport "loss_report",
    };
    /// Participant in the timeline of an order.
    open TimelineParty {
        Subscriber "subscriber", Merchant "merchant", Serving "serving", Home "home", Provider "provider",
        Staff "staff",
    };
    /// Kind of step in the timeline of an order.
    open TimelineStepKind {
        Order "order", Visibility "visibility", Password "password", Limit "limit", Payment "payment",
        RailCall "rail_call", Webhook "webhook", Sms "sms", Staff "staff", Dispute "dispute",
        Reconciliation "reconciliation", Settlement "settlement", NoAnswer "no_answer",
    };
}
