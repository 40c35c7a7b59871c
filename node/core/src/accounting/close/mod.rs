//! The day-end close (轧账, accounting 6) at the leader: five stages that run beside each other, and beside trade.
//!
//! ```text
//!  cut ─▶ check ───────────────▶ checked ─▶ post ◀─ net, at the national platform
//!   └───▶ compare with each peer, repair      └──▶ netted ─▶ certify, countersigned ─▶ certified
//! ```
//!
//! A stage finds its work in the state and ends it with a command that is harmless when repeated, so a leader may die anywhere.
//! No stage waits for another's peer: a province that is down holds back only what concerns it.

pub mod certify;
mod check;
mod compare;
pub mod digests;
pub mod netting;

use std::time::Duration;

use bytes::Bytes;
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::{Outcome, ProvinceId, Refusal, State, Verb};
use mpss_routing::{PeerCall, PeerError};
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use crate::actors::backoff::Backoff;
use crate::actors::leadership::{LeadershipTerm, NotRecorded};
use crate::context::Context;
use crate::request_error::RequestError;

/// Names the province that asks; under mutual TLS it must be that of the certificate.
pub const ASKING_HEADER: &str = "mpss-asking";

/// Between two looks at the days: all that an idle closer does.
const LOOK: Duration = Duration::from_millis(250);
/// First pause of a stage that has to wait.
const PAUSE_MIN: Duration = Duration::from_millis(50);
/// Tries in a row after which the log says what a stage waits for.
const TRIES_QUIET: u32 = 10;

/// Closes days for as long as this replica leads.
pub(crate) async fn close_days(context: Context, term: LeadershipTerm) {
    let closer = Closer { context, term, bell: watch::Sender::new(()) };
    futures::join!(
        closer.watch_the_days(),
        closer.drive(check::Checking::default()),
        closer.drive(compare::Comparing::default()),
        closer.drive(netting::Netting::default()),
        closer.drive(netting::Posting),
        closer.drive(certify::Certifying::default()),
    );
}

/// One stage of the close.
trait Stage: Send {
    /// Its name in the log.
    const NAME: &'static str;
    /// Its longest pause between two tries.
    const PAUSE_MAX: Duration;

    /// Does the next piece of work.
    fn step(&mut self, closer: &Closer) -> impl Future<Output = Result<Stepped, Waits>> + Send;
}

/// What a step has come to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stepped {
    /// The state has changed; this stage or another may have more to do.
    On,
    /// Nothing is to do until a day is cut, or another stage has moved one on.
    Idle,
}

/// Why a stage has to try again.
#[derive(Debug, thiserror::Error)]
enum Waits {
    #[error("{0}")]
    For(&'static str),
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error("province {0} has answered with status {1}")]
    Answered(ProvinceId, u16),
    #[error("the answer of province {0} is not understood")]
    NotUnderstood(ProvinceId),
    #[error("refused: {}", .0.code())]
    Refused(Refusal),
    #[error(transparent)]
    Record(#[from] NotRecorded),
    #[error(transparent)]
    Journal(#[from] RequestError),
}

/// What the stages share.
struct Closer {
    context: Context,
    term: LeadershipTerm,
    /// Rung when a day has moved on.
    bell: watch::Sender<()>,
}

impl Closer {
    /// A day also moves on by no stage's doing: by its cut, and by a command that an earlier leader proposed or whose reply was
    /// lost.
    async fn watch_the_days(&self) {
        let progress = |state: &State| {
            let unfinished = state.days().filter(|row| row.status < DayStatus::Certified);
            (state.open_day(), unfinished.map(|row| row.status).collect::<Vec<_>>(), state.next_to_net())
        };
        let mut known = None;
        loop {
            let now = Some(self.read(progress));
            if known != now {
                known = now;
                self.bell.send_replace(());
            }
            self.context.seams.clock.sleep(LOOK).await;
        }
    }

    async fn drive<S: Stage>(&self, mut stage: S) {
        let (mut bell, mut tries) = (self.bell.subscribe(), 0);
        let backoff = Backoff { min: PAUSE_MIN, max: S::PAUSE_MAX };
        loop {
            bell.mark_unchanged();
            match Box::pin(stage.step(self)).await {
                Ok(Stepped::On) => {
                    self.bell.send_replace(());
                    tries = 0;
                }
                Ok(Stepped::Idle) => {
                    // The sender is ours.
                    let _ = bell.changed().await;
                    tries = 0;
                }
                Err(why) => {
                    tries += 1;
                    if tries == TRIES_QUIET {
                        tracing::warn!(stage = S::NAME, %why, "the day-end close waits");
                    }
                    let pause = self.context.seams.clock.sleep(backoff.pause(tries, &*self.context.seams.random));
                    tokio::select! {
                        biased;
                        _ = bell.changed() => tries = 0,
                        () = pause => {}
                    }
                }
            }
        }
    }

    fn read<R>(&self, look: impl FnOnce(&State) -> R) -> R {
        self.context.replica.read(look)
    }

    /// Proposes, and waits until this replica's state shows it.
    async fn record(&self, verb: Verb) -> Result<Stepped, Waits> {
        let reply = self.term.record(verb).await?;
        if let Outcome::Refused(refusal) = reply.outcome {
            return Err(Waits::Refused(refusal));
        }
        Ok(self.term.after(&reply, |_| Stepped::On).await?)
    }

    /// A question to the peer door of another province.
    fn question(&self, path: String) -> PeerCall {
        let headers = vec![(ASKING_HEADER.to_owned(), self.context.province.to_string())];
        PeerCall { method: "GET".to_owned(), path, headers, body: Bytes::new() }
    }

    async fn ask<T: DeserializeOwned>(&self, province: ProvinceId, call: PeerCall) -> Result<T, Waits> {
        let deadline = Duration::from_millis(self.context.settings.door.request_deadline_ms);
        let reply = self.context.dispatch.call_once(province, call, deadline).await?;
        if reply.status != 200 {
            return Err(Waits::Answered(province, reply.status));
        }
        serde_json::from_slice(&reply.body).map_err(|_| Waits::NotUnderstood(province))
    }

    /// True for a province that knows of no national platform, such as a sandbox.
    fn is_alone(&self) -> bool {
        let context = &self.context;
        !(context.province.is_national()
            || context.settings.nation.has_directory()
            || context.is_connected(ProvinceId::NATIONAL))
    }
}
