//! Extensions of `mpss serve` for tests and for the benchmark.

use std::sync::Arc;

use mpss_cli::serve::Extension;
use mpss_core::context::Context;
use mpss_runtime::{Clock, MovableClock};

use super::Failure;
use super::test_clock::with_test_offset;

/// Applies the clock offset of the system tests.
pub(super) struct TestClock;

impl Extension for TestClock {
    fn wrap_clock(&mut self, system: Arc<dyn Clock>) -> Arc<dyn Clock> {
        with_test_offset(system)
    }
}

/// Like [`TestClock`], and creates the built-in users and channels in production mode.
pub(super) struct TestNode;

impl Extension for TestNode {
    fn wrap_clock(&mut self, system: Arc<dyn Clock>) -> Arc<dyn Clock> {
        with_test_offset(system)
    }

    fn on_start(&mut self, context: &Context) -> Result<(), Failure> {
        if !context.settings.auth.is_development() {
            tokio::spawn(mpss_harness::launcher::credentials::provision(context.clone()));
        }
        Ok(())
    }
}

/// Like [`TestNode`], and opens the benchmark endpoint, which can also advance the node's clock.
#[derive(Default)]
pub(super) struct BenchNode {
    clock: Option<Arc<MovableClock>>,
}

impl Extension for BenchNode {
    fn wrap_clock(&mut self, system: Arc<dyn Clock>) -> Arc<dyn Clock> {
        let clock = MovableClock::new(with_test_offset(crate::bench::slow_clock::as_requested(system)), 0);
        self.clock = Some(clock.clone());
        clock
    }

    fn on_start(&mut self, context: &Context) -> Result<(), Failure> {
        TestNode.on_start(context)?;
        let clock = self.clock.take().expect("the clock is wrapped before the node starts");
        crate::bench::proposer::listen(context.clone(), clock)
    }
}
