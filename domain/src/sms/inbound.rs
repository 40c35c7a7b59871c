//! Deduplication and rate limiting of inbound SMS (上行). An SMSC that misses our acknowledgement redelivers the
//! message, and its command must not run twice.

use crate::accounts::Language;
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::sms::WordsDigest;
use crate::sms::answer::SmsAnswer;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Deduplication window for identical messages from one number, in ms of log time.
pub const SAME_MS: u64 = 120_000;

/// Time within which an identical message of any kind is treated as a redelivery, in ms of log time. A subscriber
/// cannot read two replies and retype the first command faster than this.
pub const REPEATED_MS: u64 = 20_000;

/// Maximum number of distinct messages from one number in [`SAME_MS`]; further ones are refused.
pub const WORDS_MAX: usize = 10;

fn assign_number(state: &mut State, from: Msisdn, words: WordsDigest, messages_max: usize) -> Result<Outcome, Refusal> {
    forget_heard(state, WORDS_MAX);
    if let Some((at, number)) = state.sms.heard.rows.get(&(from, words)).copied()
        && state.now.ms_since(at) <= SAME_MS
    {
        return Ok(Outcome::Heard { number, again: true });
    }
    check_rate_limit(state, from, messages_max)?;

    // All checks have passed; nothing below may fail.
    let now = state.now;
    let heard = &mut state.sms.heard;
    heard.last += 1;
    let number = heard.last;
    if let Some((before, _)) = heard.rows.insert((from, words), (now, number)) {
        heard.by_time.remove(&(before, from, words));
    }
    heard.by_time.insert((now, from, words), ());
    state.entry.digest.feed(&(from, words, number));
    Ok(Outcome::Heard { number, again: false })
}

fn check_rate_limit(state: &State, from: Msisdn, messages_max: usize) -> Result<(), Refusal> {
    let heard = &state.sms.heard;
    let of = heard.rows.iter_from((from, WordsDigest(0))).take_while(|((sender, _), _)| *sender == from);
    let recent = of.filter(|(_, (at, _))| state.now.ms_since(*at) <= SAME_MS).count();
    if recent >= messages_max { Err(Refusal::TooManyWords) } else { Ok(()) }
}

/// Kind of inbound SMS command, which determines how soon an identical message counts as new.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SmsOrder {
    /// Moves money. An identical message is a duplicate for all of [`SAME_MS`].
    Payment,
    /// Changes an account. An identical message is new after [`REPEATED_MS`] if another came in between, so that the
    /// sequence freeze, unfreeze, freeze runs all three commands.
    Setting,
    /// Reads data. An identical message is new after [`REPEATED_MS`], because the result may have changed.
    Question,
    /// Is safe to repeat, like freezing an account. An identical message is new after [`REPEATED_MS`], because the
    /// account may have changed through another channel. The rate limit is twice [`WORDS_MAX`].
    Idempotent,
}

/// Command to record a parsed inbound SMS (上行). Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordInboundSms {
    /// The sender's number.
    pub from: Msisdn,
    /// Keyed digest of the message content.
    pub words: WordsDigest,
    /// Kind of command, which selects the deduplication rule.
    pub order: SmsOrder,
}

/// Assigns a sequence number to an inbound SMS. An identical SMS gets the same number for [`SAME_MS`], or less
/// depending on [`SmsOrder`], so that its command runs once.
///
/// # Errors
/// [`Refusal::TooManyWords`].
pub(crate) fn record_inbound_sms(
    state: &mut State,
    &RecordInboundSms { from, words, order }: &RecordInboundSms,
) -> Result<Outcome, Refusal> {
    let heard = &state.sms.heard.rows;
    let messages_max = if order == SmsOrder::Idempotent { 2 * WORDS_MAX } else { WORDS_MAX };
    if let Some((at, number)) = heard.get(&(from, words)).copied() {
        let is_later = state.now.ms_since(at) > REPEATED_MS;
        let of_sender = || heard.iter_from((from, WordsDigest(0))).take_while(|((sender, _), _)| *sender == from);
        let others_came = || of_sender().any(|(_, (_, other))| *other > number);
        let is_new = match order {
            SmsOrder::Payment => false,
            SmsOrder::Setting => is_later && others_came(),
            SmsOrder::Question | SmsOrder::Idempotent => is_later,
        };
        if is_new {
            check_rate_limit(state, from, messages_max)?;
            rekey(state, from, words);
        }
    }
    assign_number(state, from, words, messages_max)
}

impl State {
    /// Returns the log time in ms since this message was first received from `from`, or `None` if it is not recorded.
    #[must_use]
    pub fn heard_since(&self, from: Msisdn, words: WordsDigest) -> Option<u64> {
        self.sms.heard.rows.get(&(from, words)).map(|(at, _)| self.now.ms_since(*at))
    }
}

/// Moves a recorded message to another key, so that an identical one counts as new while the old one still counts
/// towards the rate limit.
fn rekey(state: &mut State, from: Msisdn, words: WordsDigest) {
    let heard = &mut state.sms.heard;
    let Some((at, number)) = heard.rows.remove(&(from, words)) else { return };
    heard.by_time.remove(&(at, from, words));
    let new_key = WordsDigest(words.0.wrapping_add(1).wrapping_add(number.into()));
    heard.rows.insert((from, new_key), (at, number));
    heard.by_time.insert((at, from, new_key), ());
}

/// Command to reply to an inbound SMS.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReplyBySms {
    /// The number that gets the reply.
    pub to: Msisdn,
    /// Language to use if the number is not a subscriber.
    pub language: Language,
    /// The reply.
    pub answer: SmsAnswer,
}

/// Queues the reply to an inbound SMS, in the subscriber's language or else the message's.
pub(crate) fn answer_words(state: &mut State, &ReplyBySms { to, language, ref answer }: &ReplyBySms) -> Outcome {
    let language = state.subscriber(to).map_or(language, |subscriber| subscriber.language);
    state.add_effect(Effect::Sms { to, language, text: SmsText::Answer(Box::new(answer.clone())) });
    Outcome::Done
}

/// Returns the log time at which the oldest inbound record expires, if there is one.
pub(crate) fn heard_due(state: &State) -> Option<LogTime> {
    state.sms.heard.by_time.first().map(|((at, ..), ())| at.plus_ms(SAME_MS))
}

/// Removes up to `rows_max` inbound records older than [`SAME_MS`].
pub(crate) fn forget_heard(state: &mut State, rows_max: usize) {
    let now = state.now;
    let heard = &mut state.sms.heard;
    for _ in 0..rows_max {
        let Some((&(at, from, words), ())) = heard.by_time.first() else { break };
        if now.ms_since(at) <= SAME_MS {
            break;
        }
        heard.by_time.remove(&(at, from, words));
        heard.rows.remove(&(from, words));
    }
}
