//! For tests: the changes that a request has brought into the log, each with its caller.

use std::fmt::{Debug, Write};
use std::sync::{Arc, Once};

use parking_lot::Mutex;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

/// Proposals as `caller: command`, in their order.
type Seen = Arc<Mutex<Vec<String>>>;

tokio::task_local! {
    /// What the request of this task has proposed.
    static SEEN: Seen;
}

#[derive(Default)]
struct Proposal {
    caller: String,
    verb: String,
}

impl Visit for Proposal {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let text = match field.name() {
            "caller" => &mut self.caller,
            "verb" => &mut self.verb,
            _ => return,
        };
        write!(text, "{value:?}").expect("a text can be written to");
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }
}

struct Listener;

impl<S: Subscriber> Layer<S> for Listener {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut proposal = Proposal::default();
        event.record(&mut proposal);
        // Other tests of the process are heard too, and have no list.
        let _ = SEEN.try_with(|seen| seen.lock().push(format!("{}: {}", proposal.caller, proposal.verb)));
    }
}

/// One subscriber for the whole process: one for each test would be asked, or not, by whichever test comes first.
fn listen() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let proposals = Targets::new().with_target("mpss_core::context", Level::DEBUG);
        let subscriber = tracing_subscriber::registry().with(Listener.with_filter(proposals));
        tracing::subscriber::set_global_default(subscriber).expect("no test has another one");
        tracing::callsite::rebuild_interest_cache();
    });
}

/// What `request` gives, and the changes it has proposed for its callers.
pub async fn proposals<T>(request: impl Future<Output = T>) -> (T, Vec<String>) {
    listen();
    let seen = Seen::default();
    let result = SEEN.scope(seen.clone(), request).await;
    let proposals = seen.lock().clone();
    (result, proposals)
}
