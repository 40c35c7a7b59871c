//! Crash recovery fixture: a replica that restarts from its serialized state after every command.

use mpss_domain::{Batch, Command, CommandEnvelope, LogTime, Outcome, State};

use crate::properties::versions::restored;
use crate::properties::world::World;

/// The persisted state and the leader's clock.
pub(crate) struct CrashingReplica {
    pub(crate) state: State,
    pub(crate) at: LogTime,
}

impl CrashingReplica {
    /// Creates a replica with the state and clock of `world`.
    pub(crate) fn of(world: World) -> Self {
        Self { state: world.state, at: world.at }
    }

    /// Commits one command, then restarts and checks the invariants.
    pub(crate) fn commit(&mut self, command: CommandEnvelope) -> Outcome {
        let batch = Batch { at: self.at, commands: vec![command] };
        let outcome = self.state.apply(self.state.index() + 1, &batch).replies.remove(0).outcome;
        let digest = self.state.digest();
        self.state = restored(&self.state);
        assert_eq!(self.state.digest(), digest);
        assert_eq!(self.state.check_all(), Ok(()));
        outcome
    }

    /// Commits a command without a request id.
    pub(crate) fn submit(&mut self, command: Command) -> Outcome {
        self.commit(CommandEnvelope::internal(command))
    }
}
