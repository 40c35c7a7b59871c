//! Inbound SMS (上行), deduplicated for a moment: a centre that did not hear our answer sends the same words
//! again, and they must not be done again.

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

/// Window in which the same words of the same number are one message, in ms of log time.
pub const SAME_MS: u64 = 120_000;

/// Time for which the same words are taken for a repetition by the centre whatever they ask for, in ms of log time. Nobody reads
/// two answers and types the first order again in less.
pub const REPEATED_MS: u64 = 20_000;

/// Most different messages of one number in [`SAME_MS`]; more are not looked at.
pub const WORDS_MAX: usize = 10;

fn hear(state: &mut State, from: Msisdn, words: WordsDigest, words_max: usize) -> Result<Outcome, Refusal> {
    forget_heard(state, WORDS_MAX);
    if let Some((at, number)) = state.sms.heard.rows.get(&(from, words)).copied()
        && state.now.ms_since(at) <= SAME_MS
    {
        return Ok(Outcome::Heard { number, again: true });
    }
    check_not_too_many(state, from, words_max)?;

    // From here it must succeed.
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

fn check_not_too_many(state: &State, from: Msisdn, words_max: usize) -> Result<(), Refusal> {
    let heard = &state.sms.heard;
    let of = heard.rows.iter_from((from, WordsDigest(0))).take_while(|((whose, _), _)| *whose == from);
    let recent = of.filter(|(_, (at, _))| state.now.ms_since(*at) <= SAME_MS).count();
    if recent >= words_max { Err(Refusal::TooManyWords) } else { Ok(()) }
}

/// What an inbound SMS asks for: how soon the same words are a new message depends on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SmsOrder {
    /// Moves money: the same words are one order for [`SAME_MS`], whatever came between.
    Payment,
    /// Changes an account: a new order after [`REPEATED_MS`] if others came between, so that who freezes an account, thaws it and
    /// freezes it again is obeyed three times.
    Setting,
    /// Asks for something to be told: a new question after [`REPEATED_MS`], because the answer may be another.
    Question,
    /// Sets what it says, however often it is done, as freezing an account does: a new order after [`REPEATED_MS`], because
    /// the account may have been changed elsewhere. Twice [`WORDS_MAX`] are looked at.
    Idempotent,
}

/// An inbound SMS (上行), of which is known what it asks for. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordInboundSms {
    /// The sender's number.
    pub from: Msisdn,
    /// Keyed digest of the words.
    pub words: WordsDigest,
    /// Kind of the request: it decides when the same words are a new message.
    pub order: SmsOrder,
}

/// Numbers an inbound SMS. An identical SMS gets the same number for [`SAME_MS`], or for less as [`SmsOrder`] says, so that
/// its command runs once.
///
/// # Errors
/// [`Refusal::TooManyWords`].
pub(crate) fn record_inbound_sms(
    state: &mut State,
    &RecordInboundSms { from, words, order }: &RecordInboundSms,
) -> Result<Outcome, Refusal> {
    let heard = &state.sms.heard.rows;
    let words_max = if order == SmsOrder::Idempotent { 2 * WORDS_MAX } else { WORDS_MAX };
    if let Some((at, number)) = heard.get(&(from, words)).copied() {
        let is_later = state.now.ms_since(at) > REPEATED_MS;
        let of_sender = || heard.iter_from((from, WordsDigest(0))).take_while(|((whose, _), _)| *whose == from);
        let others_came = || of_sender().any(|(_, (_, other))| *other > number);
        let is_new = match order {
            SmsOrder::Payment => false,
            SmsOrder::Setting => is_later && others_came(),
            SmsOrder::Question | SmsOrder::Idempotent => is_later,
        };
        if is_new {
            check_not_too_many(state, from, words_max)?;
            set_aside(state, from, words);
        }
    }
    hear(state, from, words, words_max)
}

impl State {
    /// Log time in ms since the words of a number were first heard; `None` when they are not known.
    #[must_use]
    pub fn heard_since(&self, from: Msisdn, words: WordsDigest) -> Option<u64> {
        self.sms.heard.rows.get(&(from, words)).map(|(at, _)| self.now.ms_since(*at))
    }
}

/// Takes a message out of the way of the same words that come now. It still counts as one of so many in a short time.
fn set_aside(state: &mut State, from: Msisdn, words: WordsDigest) {
    let heard = &mut state.sms.heard;
    let Some((at, number)) = heard.rows.remove(&(from, words)) else { return };
    heard.by_time.remove(&(at, from, words));
    let aside = WordsDigest(words.0.wrapping_add(1).wrapping_add(number.into()));
    heard.rows.insert((from, aside), (at, number));
    heard.by_time.insert((at, from, aside), ());
}

/// Reply by SMS to an inbound one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReplyBySms {
    /// The number that gets the reply.
    pub to: Msisdn,
    /// Language to use when the subscriber has not chosen one.
    pub language: Language,
    /// The reply.
    pub answer: SmsAnswer,
}

/// Replies to an inbound SMS, in the subscriber's language or in the one of the message.
pub(crate) fn answer_words(state: &mut State, &ReplyBySms { to, language, ref answer }: &ReplyBySms) -> Outcome {
    let language = state.subscriber(to).map_or(language, |subscriber| subscriber.language);
    state.add_effect(Effect::Sms { to, language, text: SmsText::Answer(Box::new(answer.clone())) });
    Outcome::Done
}

/// Log time at which the next inbound message is to be forgotten; `None` for never.
pub(crate) fn heard_due(state: &State) -> Option<LogTime> {
    state.sms.heard.by_time.first().map(|((at, ..), ())| at.plus_ms(SAME_MS))
}

/// Forgets what was heard longer ago than [`SAME_MS`].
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
