//! Records the commands that a request proposes, each with its caller.

use std::fmt::{Debug, Write};
use std::sync::{Arc, Once};

use parking_lot::Mutex;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

/// Proposals as `caller: command`, in order.
type Proposals = Arc<Mutex<Vec<String>>>;

tokio::task_local! {
    /// The proposals of the current task's request.
    static PROPOSALS: Proposals;
}

#[derive(Default)]
struct Proposal {
    caller: String,
    command: String,
}

impl Visit for Proposal {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let text = match field.name() {
            "caller" => &mut self.caller,
            "command" => &mut self.command,
            _ => return,
        };
        write!(text, "{value:?}").expect("a text can be written to");
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }
}

struct Recorder;

impl<S: Subscriber> Layer<S> for Recorder {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut proposal = Proposal::default();
        event.record(&mut proposal);
        // Events of other tests in this process arrive too; their tasks have no list.
        let _ =
            PROPOSALS.try_with(|recorded| recorded.lock().push(format!("{}: {}", proposal.caller, proposal.command)));
    }
}

/// Installs one subscriber for the process. With one per test, the first test would decide which callsites are enabled.
fn install_recorder() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let proposals = Targets::new().with_target("mpss_core::context", Level::DEBUG);
        let subscriber = tracing_subscriber::registry().with(Recorder.with_filter(proposals));
        tracing::subscriber::set_global_default(subscriber).expect("no test has another one");
        tracing::callsite::rebuild_interest_cache();
    });
}

/// Runs `request` and returns its output with the commands that it proposed on behalf of callers.
pub async fn proposals<T>(request: impl Future<Output = T>) -> (T, Vec<String>) {
    install_recorder();
    let recorded = Proposals::default();
    let result = PROPOSALS.scope(recorded.clone(), request).await;
    let proposals = recorded.lock().clone();
    (result, proposals)
}
