//! Deduplication and rate limiting of inbound SMS (上行). An SMSC that misses our acknowledgement redelivers the
//! message, and its command must not run twice.

use crate::accounts::Language;
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::sms::InboundDigest;
use crate::sms::arrival::{ReceivedAt, Repetition};
use crate::sms::reply::SmsReply;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Deduplication window for identical messages from one number, in ms of log time.
pub const DEDUPLICATION_MS: u64 = 120_000;

/// Time within which an identical message of any kind is probably a redelivery, in ms of log time.
const REPEATED_MS: u64 = 20_000;

/// Maximum number of distinct messages from one number in [`DEDUPLICATION_MS`]; further ones are refused.
pub const INBOUND_MAX: usize = 10;

fn check_rate_limit(state: &State, from: Msisdn, messages_max: usize) -> Result<(), Refusal> {
    let inbound = &state.sms.inbound;
    let of = inbound.rows.iter_from((from, InboundDigest(0))).take_while(|((sender, _), _)| *sender == from);
    let recent = of.filter(|(_, (at, _))| state.now.ms_since(*at) <= DEDUPLICATION_MS).count();
    if recent >= messages_max { Err(Refusal::SmsRateLimited) } else { Ok(()) }
}

/// Kind of inbound SMS command, which determines how soon an identical message counts as new.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SmsCommandKind {
    /// Moves money. An identical message is a duplicate for all of [`DEDUPLICATION_MS`].
    Payment,
    /// Changes an account. An identical message is new after 20 seconds if another came in between, so that the
    /// sequence freeze, unfreeze, freeze runs all three commands.
    Setting,
    /// Reads data. An identical message is new after 20 seconds, because the result may have changed.
    Query,
    /// Is safe to repeat, like freezing an account. An identical message is new after 20 seconds, because the
    /// account may have changed through another channel. The rate limit is twice [`INBOUND_MAX`].
    Idempotent,
}

/// Command to record a parsed inbound SMS (上行). Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordInboundSms {
    /// The sender's number.
    pub from: Msisdn,
    /// Keyed digest of the message content.
    pub digest: InboundDigest,
    /// Kind of command, which selects the deduplication rule.
    pub kind: SmsCommandKind,
    /// The number of an identical message that this one does not repeat, because that was refused or undone.
    pub replaces: Option<u64>,
    /// The gateway's time, if its protocol has one.
    pub received_at: Option<ReceivedAt>,
}

/// Assigns a sequence number to an inbound SMS. An identical SMS gets the same number for [`DEDUPLICATION_MS`], or less
/// depending on [`SmsCommandKind`], so that its command runs once.
///
/// # Errors
/// [`Refusal::SmsRateLimited`].
pub(crate) fn record_inbound_sms(
    state: &mut State,
    &RecordInboundSms { from, digest, kind, replaces, received_at }: &RecordInboundSms,
) -> Result<Outcome, Refusal> {
    prune_inbound(state, INBOUND_MAX);
    let rows = &state.sms.inbound.rows;
    if let Some((at, number)) = rows.get(&(from, digest)).copied()
        && state.now.ms_since(at) <= DEDUPLICATION_MS
        && replaces != Some(number)
    {
        let is_late = state.now.ms_since(at) > REPEATED_MS;
        let mut of_sender = rows.iter_from((from, InboundDigest(0))).take_while(|((sender, _), _)| *sender == from);
        let has_newer = of_sender.any(|(_, (_, other))| *other > number);
        let is_new = match kind {
            SmsCommandKind::Payment => false,
            SmsCommandKind::Setting => is_late && has_newer,
            SmsCommandKind::Query | SmsCommandKind::Idempotent => is_late,
        };
        if !is_new {
            let repetition = match (is_late, has_newer) {
                (true, _) => Repetition::Late,
                (false, true) => Repetition::Interleaved,
                (false, false) => Repetition::Immediate,
            };
            return Ok(Outcome::InboundSms { number, repetition: Some(repetition), received_at });
        }
    }
    check_rate_limit(state, from, if kind == SmsCommandKind::Idempotent { 2 * INBOUND_MAX } else { INBOUND_MAX })?;

    // All checks have passed; nothing below may fail.
    rekey(state, from, digest);
    let now = state.now;
    let inbound = &mut state.sms.inbound;
    inbound.last += 1;
    let number = inbound.last;
    inbound.rows.insert((from, digest), (now, number));
    inbound.by_time.insert((now, from, digest), ());
    state.entry.digest.feed(&(from, digest, number));
    Ok(Outcome::InboundSms { number, repetition: None, received_at })
}

/// Moves a recorded message to another key, so that an identical one counts as new while the old one still counts
/// towards the rate limit.
fn rekey(state: &mut State, from: Msisdn, content: InboundDigest) {
    let inbound = &mut state.sms.inbound;
    let Some((at, number)) = inbound.rows.remove(&(from, content)) else { return };
    inbound.by_time.remove(&(at, from, content));
    let new_key = InboundDigest(content.0.wrapping_add(1).wrapping_add(number.into()));
    inbound.rows.insert((from, new_key), (at, number));
    inbound.by_time.insert((at, from, new_key), ());
}

/// Command to reply to an inbound SMS.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReplyBySms {
    /// The number that gets the reply.
    pub to: Msisdn,
    /// Language to use if the number is not a subscriber.
    pub language: Language,
    /// The reply.
    pub reply: SmsReply,
}

/// Queues the reply to an inbound SMS, in the subscriber's language or else the message's.
pub(crate) fn reply_by_sms(state: &mut State, &ReplyBySms { to, language, ref reply }: &ReplyBySms) -> Outcome {
    let language = state.subscriber(to).map_or(language, |subscriber| subscriber.language);
    state.add_effect(Effect::Sms { to, language, content: SmsContent::Reply(Box::new(reply.clone())) });
    Outcome::Done
}

/// Returns the log time at which the oldest inbound record expires, if there is one.
pub(crate) fn prune_inbound_due(state: &State) -> Option<LogTime> {
    state.sms.inbound.by_time.first().map(|((at, ..), ())| at.plus_ms(DEDUPLICATION_MS))
}

/// Removes up to `rows_max` inbound records older than [`DEDUPLICATION_MS`].
pub(crate) fn prune_inbound(state: &mut State, rows_max: usize) {
    let now = state.now;
    let inbound = &mut state.sms.inbound;
    for _ in 0..rows_max {
        let Some((&(at, from, content), ())) = inbound.by_time.first() else { break };
        if now.ms_since(at) <= DEDUPLICATION_MS {
            break;
        }
        inbound.by_time.remove(&(at, from, content));
        inbound.rows.remove(&(from, content));
    }
}
