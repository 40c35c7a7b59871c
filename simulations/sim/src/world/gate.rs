//! Pausing of a simulated process, as by `SIGSTOP`: its tasks do not run and messages to it wait, while time continues.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use mpss_runtime::BoxFuture;
use parking_lot::Mutex;

#[derive(Debug, Default)]
struct GateState {
    paused: bool,
    waiting: Vec<Waker>,
}

/// Pauses and resumes one process. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Gate {
    state: Arc<Mutex<GateState>>,
}

impl Gate {
    /// Pauses the process.
    pub fn pause(&self) {
        self.state.lock().paused = true;
    }

    /// Resumes the process.
    pub fn resume(&self) {
        let waiting = {
            let mut state = self.state.lock();
            state.paused = false;
            std::mem::take(&mut state.waiting)
        };
        for waker in waiting {
            waker.wake();
        }
    }

    /// Returns `true` while the process is paused.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.state.lock().paused
    }

    fn poll_open(&self, context: &Context<'_>) -> Poll<()> {
        let mut state = self.state.lock();
        if state.paused {
            state.waiting.push(context.waker().clone());
            Poll::Pending
        } else {
            Poll::Ready(())
        }
    }

    /// Waits until the process is not paused.
    pub async fn open(&self) {
        std::future::poll_fn(|context| self.poll_open(context)).await;
    }

    /// Wraps `task` so that it is not polled while the process is paused.
    #[must_use]
    pub fn guard(&self, task: BoxFuture<'static, ()>) -> GuardedTask {
        GuardedTask { gate: self.clone(), task }
    }
}

/// A task that is not polled while its process is paused. Created by [`Gate::guard`].
pub struct GuardedTask {
    gate: Gate,
    task: BoxFuture<'static, ()>,
}

impl Future for GuardedTask {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        match self.gate.poll_open(context) {
            Poll::Ready(()) => self.task.as_mut().poll(context),
            Poll::Pending => Poll::Pending,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    #[tokio::test(flavor = "current_thread", start_paused = true)]
    async fn paused_task_stops_and_resumes_without_skipping_steps() {
        let (gate, steps) = (Gate::default(), Arc::new(AtomicU32::new(0)));
        let counted = steps.clone();
        let task = gate.guard(Box::pin(async move {
            for _ in 0..3 {
                tokio::time::sleep(std::time::Duration::from_millis(10)).await;
                counted.fetch_add(1, Ordering::Relaxed);
            }
        }));
        let running = tokio::spawn(task);
        tokio::time::sleep(std::time::Duration::from_millis(15)).await;
        gate.pause();
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
        assert_eq!(steps.load(Ordering::Relaxed), 1);
        gate.resume();
        running.await.expect("the task ends");
        assert_eq!(steps.load(Ordering::Relaxed), 3);
    }
}
