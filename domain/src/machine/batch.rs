//! A log entry: a batch of commands.

use serde::{Deserialize, Serialize};

use crate::accounting::noted::Note;
use crate::audit::signatures::DebitEvidence;
use crate::base::time::LogTime;
use crate::base::version::StateVersion;
use crate::machine::command::{RaiseVersion, Verb};
use crate::state::requests::Request;

/// One log entry: many commands that share a time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    /// The leader's wall clock when it proposed; log time never goes back, so `apply` takes the
    /// later of this and the state's own.
    pub at: LogTime,
    /// The commands, in the order they are applied.
    pub commands: Vec<Command>,
}

/// One command of the log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Command {
    /// The caller's request id, when the caller has one. Commands that are idempotent by what they
    /// name (a payment id, an effect id) carry none.
    pub request: Option<Request>,
    /// The authenticated source of the command.
    pub origin: Origin,
    /// What to do, with its arguments.
    pub verb: Verb,
}

/// The source of a command, as the proposing node has authenticated it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Origin {
    /// The node itself, or a caller whose identity the rules do not use.
    Local,
    /// A request or response of another province.
    Province {
        /// Accounting data that came with the message.
        note: Option<Box<Note>>,
        /// The signature of a payment request.
        evidence: Option<Box<DebitEvidence>>,
    },
}

impl Command {
    /// A command with [`Origin::Local`] and an optional idempotency key.
    #[must_use]
    pub const fn new(request: Option<Request>, verb: Verb) -> Self {
        Self { request, origin: Origin::Local, verb }
    }

    /// A command that is idempotent by what it names.
    #[must_use]
    pub const fn internal(verb: Verb) -> Self {
        Self::new(None, verb)
    }
}

impl From<Verb> for Command {
    fn from(verb: Verb) -> Self {
        Self::internal(verb)
    }
}

impl Batch {
    /// The highest version this entry raises the state to, when it does.
    #[must_use]
    pub fn raises_to(&self) -> Option<StateVersion> {
        let raises = self.commands.iter().filter_map(|command| match command.verb {
            Verb::RaiseVersion(RaiseVersion { to }) => Some(to),
            _ => None,
        });
        raises.max()
    }
}
