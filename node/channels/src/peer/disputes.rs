//! Reports of disputes and chargebacks. The state machine checks each against the order or payment that it names.

use axum::extract::State;
use mpss_core::caller::{Caller, CallerRequest};
use mpss_core::disputes::{ChargebackMessage, DisputeMessage};
use mpss_core::request_error::accepted;
use mpss_domain::command::{DisputeNotice, RecordChargeback};
use mpss_domain::support::disputes::{DisputeOutcome, DisputeStatus, TEXT_CHARS_MAX};
use mpss_domain::{Command, LogTime, Money};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};

use super::self_service::{done, respond};
use super::{HandlerResult, Message, PeerState};

/// The latest deadline that another province can report: the start of the year 2100, in ms.
const DEADLINE_MAX_MS: u64 = 4_102_444_800_000;

fn fen(name: &'static str, fen: i64) -> Result<Money, Problem> {
    field::within(name, fen, 0..=Money::REQUEST_MAX.as_fen()).map(Money::fen)
}

/// Records the state of a dispute about a subscriber's order in the calling province.
pub(super) async fn dispute(State(peer): State<PeerState>, message: Message) -> HandlerResult {
    let report: DisputeMessage = message.read()?;
    let unknown = |name: &'static str| Problem::field(ErrorCode::InvalidChoice, name, "unknown to this version");
    let outcome =
        report.outcome.as_deref().map(|name| DisputeOutcome::from_name(name).ok_or_else(|| unknown("outcome")));
    let notice = DisputeNotice {
        dispute: message.own_id("dispute_id", &report.dispute_id)?,
        order: message.own_id("order_id", &report.order_id)?,
        payment: message.own_id("payment_id", &report.payment_id)?,
        sp: message.own_id("sp_id", &report.sp_id)?,
        version: report.version,
        is_chargeback: report.is_chargeback,
        status: DisputeStatus::from_name(&report.status).ok_or_else(|| unknown("status"))?,
        outcome: outcome.transpose()?,
        amount: fen("amount_fen", report.amount_fen)?,
        awarded: fen("awarded_fen", report.awarded_fen)?,
        deadline: LogTime(field::within("deadline_ms", report.deadline_ms, 0..=DEADLINE_MAX_MS)?),
        reason: report.reason.chars().filter(|char| *char == '\n' || !char.is_control()).take(TEXT_CHARS_MAX).collect(),
    };
    record(&peer, message.caller, Command::RecordDisputeNotice(Box::new(notice))).await
}

/// Records the state of a chargeback that the calling province has received for an order of this one.
pub(super) async fn chargeback(State(peer): State<PeerState>, message: Message) -> HandlerResult {
    let report: ChargebackMessage = message.read()?;
    let command = RecordChargeback {
        difference: message.own_id("difference_id", &report.difference_id)?,
        order: field::id("order_id", &report.order_id)?,
        outstanding: fen("outstanding_fen", report.outstanding_fen)?,
    };
    record(&peer, message.caller, Command::RecordChargeback(command)).await
}

async fn record(peer: &PeerState, caller: Caller, command: Command) -> HandlerResult {
    let reply = peer.context.propose(&CallerRequest::without_id(caller), command).await;
    respond(reply.and_then(accepted).map(done))
}
