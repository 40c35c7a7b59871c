//! A log entry: a batch of commands.

use serde::{Deserialize, Serialize};

use crate::accounting::notes::Note;
use crate::audit::signatures::DebitEvidence;
use crate::base::ids::SpId;
use crate::base::time::LogTime;
use crate::base::version::StateVersion;
use crate::machine::command::{Command, RaiseVersion};
use crate::machine::credential::CredentialVersion;
use crate::staff::{Actor, Name, Purpose};
use crate::state::requests::Request;

/// One log entry: a batch of commands with a common timestamp.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    /// The leader's wall clock at proposal. Log time never decreases, so `apply` uses the later of this and the state's
    /// time.
    pub at: LogTime,
    /// The commands, in the order they are applied.
    pub commands: Vec<CommandEnvelope>,
}

/// A command in the log, with its idempotency key and origin.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CommandEnvelope {
    /// The caller's idempotency key. `None` for commands that are idempotent through an id in their arguments, such as
    /// a payment id or an effect id.
    pub request: Option<Request>,
    /// The authenticated source of the command.
    pub origin: Origin,
    /// The operation and its arguments.
    pub command: Command,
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
    /// A staff user or token. The state machine checks the permission, applies maker-checker and writes an audit record.
    Staff {
        /// The authenticated user or token.
        actor: Box<Actor>,
        /// The reason and the work order that the caller gave.
        purpose: Box<Purpose>,
    },
    /// A caller without a role that the proposing node has authorized, such as `bank` or `sp:S…`. Rules record its name.
    Named(Box<Name>),
    /// A caller whose credential the proposing node has checked only locally. The command has no effect unless the
    /// credential is still current.
    Credential(Box<CredentialVersion>),
}

impl Origin {
    /// Returns the SP whose server has sent the command.
    pub(crate) fn sp(&self) -> Option<SpId> {
        match self {
            Self::Credential(credential) => {
                if let CredentialVersion::SpKey(sp, _) = **credential {
                    Some(sp)
                } else {
                    None
                }
            }
            Self::Named(name) => name.to_string().strip_prefix("sp:")?.parse().ok(),
            _ => None,
        }
    }
}

impl CommandEnvelope {
    /// Creates a command with [`Origin::Local`] and an optional idempotency key.
    #[must_use]
    pub const fn new(request: Option<Request>, command: Command) -> Self {
        Self { request, origin: Origin::Local, command }
    }

    /// Creates a local command without an idempotency key.
    #[must_use]
    pub const fn internal(command: Command) -> Self {
        Self::new(None, command)
    }

    /// Creates a command with [`Origin::Staff`], without a reason or an idempotency key.
    #[must_use]
    pub fn staff(actor: Actor, command: Command) -> Self {
        Self { request: None, origin: Origin::Staff { actor: Box::new(actor), purpose: Box::default() }, command }
    }

    /// Creates a command with [`Origin::Named`], without an idempotency key.
    #[must_use]
    pub fn named(name: Name, command: Command) -> Self {
        Self { request: None, origin: Origin::Named(Box::new(name)), command }
    }
}

impl From<Command> for CommandEnvelope {
    fn from(command: Command) -> Self {
        Self::internal(command)
    }
}

impl Batch {
    /// Returns the highest state version that a command of this entry activates, if any.
    #[must_use]
    pub fn raises_to(&self) -> Option<StateVersion> {
        let raises = self.commands.iter().filter_map(|command| match command.command {
            Command::RaiseVersion(RaiseVersion { to }) => Some(to),
            _ => None,
        });
        raises.max()
    }
}
