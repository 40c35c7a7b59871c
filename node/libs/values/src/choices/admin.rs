//! Staff, approvals and nodes.

use mpss_domain as domain;

use super::declare::choices;

choices! {
    /// Role of a staff user or token.
    open Role mirrors domain::staff::Role {
        Operator "operator", Security "security", Reviewer "reviewer", Service1 "service_1", Service2 "service_2",
        Finance "finance", Auditor "auditor", Sp "sp", National "national", Monitor "monitor", Corporate "corporate",
        Compliance "compliance",
    };
    /// Condition of a province, as the national platform sees it.
    open GroupCondition mirrors domain::nation::Condition {
        Silent "silent", NoQuorum "no_quorum", Critical "critical", Drifting "drifting", Disconnected "disconnected",
        Degraded "degraded", Healthy "healthy",
    };
    /// Status of an import.
    open ImportStatus mirrors domain::migration::ImportStatus {
        Running "running", Finished "finished", Cancelled "cancelled",
    };
    /// Status of a staff user.
    open UserStatus {
        Invited "invited", Active "active", Suspended "suspended",
    };
    /// Status of an approval request.
    open ApprovalStatus {
        Waiting "waiting", Done "done", Rejected "rejected", Expired "expired", Failed "failed",
    };
    /// Whether an operation has taken effect or awaits a checker.
    open OperationStatus {
        Done "done", Waiting "waiting",
    };
    /// Kind of object whose changes the audit log lists.
    closed AuditObjectKind {
        Sp "sp", Product "product", User "user", Token "token", Policy "policy", NumberPlan "number_plan",
    };
    /// Role of a replica in its group.
    open ReplicaRole {
        Leader "leader", Follower "follower", Candidate "candidate", Learner "learner", Stopped "stopped",
        Voter "voter",
    };
    /// How well a replica follows the log.
    open ReplicaCondition {
        UpToDate "up_to_date", Behind "behind", Unreachable "unreachable", Unknown "unknown",
    };
    /// Change of a group's members.
    closed MembershipChange {
        AddLearner "add_learner", ChangeVoters "change_voters", RemoveLearner "remove_learner",
        TransferLeadership "transfer_leadership", Drain "drain", Undrain "undrain",
    };
    /// Progress of the draining of a node.
    open DrainStatus {
        Grace "grace", Complete "complete",
    };
    /// Result of a health check.
    open HealthStatus {
        Ok "ok", Ready "ready",
    };
    /// Indicator of the service level.
    open IndicatorName {
        Availability "availability", PurchaseLatency "purchase_latency", DeliveryTime "delivery_time",
        RefundTime "refund_time",
    };
    /// Format of a response.
    closed ResponseFormat {
        Json "json", Csv "csv",
    };
    /// Severity of an alarm (ITU-T X.733).
    open Severity from domain::alarms::Severity {
        Critical "critical", Major "major", Minor "minor", Warning "warning",
    };
}
