//! A cache of reads from other systems, for pages that must not wait for a slow one (stale-while-revalidate).
//!
//! A read runs as a task of its own, so it ends with its own timeout, and a circuit breaker learns its result.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::{BoxFuture, Env, TaskHandle};
use parking_lot::Mutex;
use tokio::sync::watch;

/// The longest time that a page waits for a part that it can do without.
pub const PAGE_WAIT_MAX: Duration = Duration::from_millis(500);

/// The limits of a [`RecentReads`].
#[derive(Debug, Clone, Copy)]
pub struct Retention {
    /// The age up to which a value is used without a new read.
    pub fresh: Duration,
    /// The age up to which a value stands in for a read that is slow or fails. An unused key is then deleted.
    pub stale: Duration,
    /// The maximum number of keys. Reads of further ones are not cached.
    pub keys_max: usize,
}

/// The recent results of one kind of read. They exist only in the node's memory.
pub struct RecentReads<K, V> {
    env: Env,
    retention: Retention,
    entries: Arc<Mutex<BTreeMap<K, Entry<V>>>>,
}

struct Entry<V> {
    /// The last value, with the monotonic time of its arrival.
    value: Option<(Duration, V)>,
    /// The monotonic time at which the last read began.
    began: Duration,
    /// Closes when that read ends.
    reading: watch::Receiver<()>,
    /// True if the last read that ended took [`PAGE_WAIT_MAX`] or longer.
    is_slow: bool,
    /// Performs the read, and later deletes the entry.
    task: TaskHandle,
}

impl<V> Entry<V> {
    fn is_reading(&self) -> bool {
        self.reading.has_changed().is_ok()
    }

    fn younger_than(&self, age: Duration, now: Duration) -> Option<&(Duration, V)> {
        self.value.as_ref().filter(|(arrived, _)| now < *arrived + age)
    }
}

/// What a caller does before it takes the cached value.
enum Wait<V> {
    No,
    /// Waits for the end of a read, at most until this monotonic time.
    ForTask(watch::Receiver<()>, Duration),
    /// The cache is full, so the caller performs the read.
    ForOwn(BoxFuture<'static, Option<V>>),
}

impl<K: Ord + Clone + Send + 'static, V: Clone + Send + 'static> RecentReads<K, V> {
    /// Creates an empty cache.
    #[must_use]
    pub fn new(env: &Env, retention: Retention) -> Self {
        Self { env: env.clone(), retention, entries: Arc::default() }
    }

    /// Returns the value of `key`, or `None` if there is none in time. `read` returns `None` if it fails.
    ///
    /// Concurrent callers share one read. They wait until [`PAGE_WAIT_MAX`] after its start, and not at all if the previous
    /// read took that long.
    pub async fn get(&self, key: K, read: BoxFuture<'static, Option<V>>) -> Option<V> {
        match self.begin(&key, read) {
            Wait::No => {}
            Wait::ForTask(mut reading, deadline) => {
                let timer = self.env.clock.sleep_until(deadline);
                futures::future::select(Box::pin(reading.changed()), timer).await;
            }
            Wait::ForOwn(read) => return briefly(&self.env, read).await,
        }
        let now = self.env.clock.monotonic();
        self.entries.lock().get(&key)?.younger_than(self.retention.stale, now).map(|(_, value)| value.clone())
    }

    /// Starts `read`, unless the value is fresh or another read is running.
    fn begin(&self, key: &K, read: BoxFuture<'static, Option<V>>) -> Wait<V> {
        let now = self.env.clock.monotonic();
        let mut entries = self.entries.lock();
        let is_full = entries.len() >= self.retention.keys_max;
        let (value, is_slow) = match entries.get(key) {
            None if is_full => return Wait::ForOwn(read),
            None => (None, false),
            Some(entry) if entry.younger_than(self.retention.fresh, now).is_some() => return Wait::No,
            Some(entry) if entry.is_reading() => return Self::wait_for(entry),
            Some(entry) => {
                entry.task.abort();
                (entry.younger_than(self.retention.stale, now).cloned(), entry.is_slow)
            }
        };
        let (ended, reading) = watch::channel(());
        let task = self.env.spawner.spawn("recent read", self.task(key.clone(), read, ended));
        let entry = Entry { value, began: now, reading, is_slow, task };
        let wait = Self::wait_for(&entry);
        entries.insert(key.clone(), entry);
        wait
    }

    fn wait_for(entry: &Entry<V>) -> Wait<V> {
        if entry.is_slow { Wait::No } else { Wait::ForTask(entry.reading.clone(), entry.began + PAGE_WAIT_MAX) }
    }

    fn task(&self, key: K, read: BoxFuture<'static, Option<V>>, ended: watch::Sender<()>) -> BoxFuture<'static, ()> {
        let entries = Arc::clone(&self.entries);
        let clock = Arc::clone(&self.env.clock);
        let stale = self.retention.stale;
        Box::pin(async move {
            let value = read.await;
            let now = clock.monotonic();
            if let Some(entry) = entries.lock().get_mut(&key) {
                entry.is_slow = now >= entry.began + PAGE_WAIT_MAX;
                entry.value = value.map(|value| (now, value)).or(entry.value.take());
            }
            drop(ended);
            clock.sleep(stale).await;
            // An abort comes too late for a task that is already running.
            let mut entries = entries.lock();
            if entries.get(&key).is_some_and(|entry| entry.began <= now) {
                entries.remove(&key);
            }
        })
    }
}

/// Returns the result of `read`, or `None` after [`PAGE_WAIT_MAX`].
pub async fn briefly<V>(env: &Env, read: BoxFuture<'_, Option<V>>) -> Option<V> {
    match futures::future::select(read, env.clock.sleep(PAGE_WAIT_MAX)).await {
        futures::future::Either::Left((value, _)) => value,
        futures::future::Either::Right(_) => None,
    }
}
