//! Runs the steps in order, and collects their results. A step may leave work in the background: a request inside
//! `together`, or a fault that waits for its message.

use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use mpss_runtime::BoxFuture;
use tokio::sync::{mpsc, oneshot};

use super::{Interpreter, Verdict, expectation, handset};
use crate::result::{CaseKind, CaseResult, RunResult, StepResult, StepStatus};
use crate::script::step::Step;
use crate::script::{Script, Treatment};
use crate::test_bed::TestBed;

/// The reason for skipping the steps after [`TestBed::is_interrupted`].
pub const INTERRUPTED: &str = "the run was interrupted";

/// Runs tasks beside the steps. The tasks borrow the test bed, so they end with the script.
#[derive(Clone)]
pub(super) struct Background<'a>(mpsc::UnboundedSender<BoxFuture<'a, ()>>);

impl<'a> Background<'a> {
    /// Starts a task, and returns the receiver of its result.
    pub(super) fn spawn<T: Send + 'a>(&self, task: impl Future<Output = T> + Send + 'a) -> oneshot::Receiver<T> {
        let (sender, result) = oneshot::channel();
        // The queue is open while a step runs.
        drop(self.0.send(Box::pin(async move { drop(sender.send(task.await)) })));
        result
    }
}

/// A request inside `together` that has ended.
struct Finished<'a> {
    /// The copy of the interpreter that ran it.
    fork: Interpreter<'a>,
    verdict: Verdict,
    end_ms: u64,
}

struct Runner<'a> {
    interpreter: Interpreter<'a>,
    cases: Vec<CaseResult>,
    has_failed: bool,
    /// The requests that have started since `together`; `None` outside such a block.
    started: Option<Vec<(&'a Step, oneshot::Receiver<Finished<'a>>)>>,
    /// The faults that wait for a message. Each reports whether it has begun.
    armed: Vec<(&'a Step, oneshot::Receiver<Result<(), String>>)>,
}

/// Runs the steps in order. The steps after the first unexpected result are skipped.
pub async fn run(bed: &dyn TestBed, script: &Script) -> RunResult {
    let (sender, mut queue) = mpsc::unbounded_channel();
    let interpreter = Interpreter::new(bed, script, Background(sender));
    let runner = Runner { interpreter, cases: Vec::new(), has_failed: false, started: None, armed: Vec::new() };
    let mut steps = Box::pin(runner.run(script));
    let mut tasks = FuturesUnordered::new();
    poll_fn(|context| {
        let result = steps.as_mut().poll(context);
        while let Poll::Ready(Some(task)) = queue.poll_recv(context) {
            tasks.push(task);
        }
        while tasks.poll_next_unpin(context) == Poll::Ready(Some(())) {}
        result
    })
    .await
}

/// Returns the result of a script whose steps are all skipped, for this reason. It may be empty.
#[must_use]
pub fn unperformed(script: &Script, reason: &str) -> RunResult {
    let row = |step: &Step| StepResult { actual: reason.to_owned(), ..unrun_row(step) };
    let cases = script.cases.iter().map(|case| {
        let steps = case.steps.iter().map(row).collect();
        CaseResult { kind: case.kind, title: case.title.clone(), steps, ..CaseResult::default() }
    });
    RunResult { name: script.name.clone(), title: script.title.clone(), cases: cases.collect(), ..RunResult::default() }
}

impl<'a> Runner<'a> {
    async fn run(mut self, script: &'a Script) -> RunResult {
        let bed = self.interpreter.bed;
        let interceptor = self.interpreter.interceptor.clone();
        interceptor.begin(self.interpreter.now_ms());
        let mut starts_ms = Vec::new();
        for (index, case) in script.cases.iter().enumerate() {
            let steps = case.steps.iter().map(unrun_row).collect();
            self.cases.push(CaseResult { kind: case.kind, title: case.title.clone(), steps, ..CaseResult::default() });
            if self.has_failed {
                starts_ms.push(u64::MAX);
                continue;
            }
            starts_ms.push(self.interpreter.now_ms());
            for position in 0..case.steps.len() {
                if !self.has_failed {
                    Box::pin(self.run_step(&case.steps[position..])).await;
                }
            }
            let is_last = index + 1 == script.cases.len();
            // A fault of the set-up may wait for a message of the first case.
            if case.kind != CaseKind::SetUp || is_last || self.has_failed {
                Box::pin(self.await_armed_faults()).await;
            }
            if self.has_failed || is_last {
                Box::pin(self.end_background_work()).await;
            }
            bed.settle().await;
            self.interpreter.report_books(&mut self.cases[index]).await;
        }
        let (named_messages, mut faults) = interceptor.finish();
        faults.extend(bed.faults());
        faults.sort_by_key(|fault| fault.from_ms);
        let mut cases = self.cases;
        for message in bed.messages() {
            if let Some(case) = starts_ms.iter().rposition(|start_ms| *start_ms <= message.sent_ms) {
                cases[case].messages.push(message);
            }
        }
        let name = script.name.clone();
        RunResult { name, title: script.title.clone(), cases, faults, named_messages, ..RunResult::default() }
    }

    fn row(&mut self, step: &Step) -> &mut StepResult {
        let mut rows = self.cases.iter_mut().flat_map(|case| &mut case.steps);
        rows.find(|row| row.line == step.line).expect("every step has a row")
    }

    /// Runs the first of `steps`, which are the rest of a case.
    async fn run_step(&mut self, steps: &'a [Step]) {
        let step = &steps[0];
        self.interpreter.bed.before_step(step.line);
        self.row(step).start_ms = self.interpreter.now_ms();
        match &step.treatment {
            Treatment::Skip(reason) => return reason.clone_into(&mut self.row(step).actual),
            _ if self.interpreter.bed.is_interrupted() => return INTERRUPTED.clone_into(&mut self.row(step).actual),
            Treatment::Given(given, text) => {
                let verdict = self.interpreter.adopt(step, given).await.map(|()| text.clone());
                return self.conclude(step, verdict, self.interpreter.now_ms());
            }
            Treatment::Perform => {}
        }
        if self.started.is_none() && (step.is_action() || matches!(step.keyword(), "together" | "close-day")) {
            self.interpreter.interceptor.mark(step.line);
        }
        let verdict = match (step.keyword(), &mut self.started) {
            (_, Some(started)) if step.is_action() => {
                let mut fork = self.interpreter.clone();
                let request = async move {
                    let verdict = Box::pin(fork.execute(step)).await;
                    Finished { end_ms: fork.now_ms(), fork, verdict }
                };
                started.push((step, self.interpreter.background.spawn(request)));
                return;
            }
            ("together", _) => {
                self.started = Some(Vec::new());
                let length = steps.iter().position(|step| step.keyword() == "end").expect("validated");
                self.interpreter.prepare(&steps[..length]).await.map(|()| String::new())
            }
            ("end", _) => {
                let accepted = self.join().await.to_string();
                let is_expected = step.get("accepted").is_none_or(|counts| counts.split('|').any(|n| n == accepted));
                let actual = format!("accepted={accepted}");
                if is_expected { Ok(actual) } else { Err(actual) }
            }
            _ if step.awaited_message().is_some() => {
                self.armed.push((step, self.interpreter.arm(step)));
                Ok(String::new())
            }
            _ => Box::pin(self.interpreter.execute(step)).await,
        };
        self.conclude(step, verdict, self.interpreter.now_ms());
    }

    fn conclude(&mut self, step: &Step, verdict: Verdict, end_ms: u64) {
        // An interrupted step has not waited for its result.
        if verdict.is_err() && self.interpreter.bed.is_interrupted() {
            return INTERRUPTED.clone_into(&mut self.row(step).actual);
        }
        self.has_failed |= verdict.is_err();
        let row = self.row(step);
        row.duration_ms = end_ms - row.start_ms;
        row.status = match (&verdict, &step.treatment) {
            (Err(_), _) => StepStatus::Failed,
            (Ok(_), Treatment::Given(..)) => StepStatus::Given,
            (Ok(_), _) => StepStatus::Passed,
        };
        let (Ok(actual) | Err(actual)) = verdict;
        row.actual = if matches!(step.keyword(), "sms" | "see-sms") { handset::masked(&actual) } else { actual };
    }

    /// Waits for the requests since `together`, and returns the number of those that were accepted.
    async fn join(&mut self) -> usize {
        let mut accepted = 0;
        for (step, finished) in self.started.take().unwrap_or_default() {
            let Finished { fork, verdict, end_ms } = finished.await.expect("a task runs until the script ends");
            accepted += usize::from(fork.was_accepted);
            self.interpreter.merge(fork);
            self.conclude(step, verdict, end_ms);
        }
        accepted
    }

    /// Fails a fault that does not meet its message, because the case has then not tested what it states.
    async fn await_armed_faults(&mut self) {
        for (step, begun) in std::mem::take(&mut self.armed) {
            let timeout = if self.has_failed { Duration::ZERO } else { self.interpreter.bed.timing().step_timeout };
            let result = self.interpreter.within(timeout, begun).await.and_then(Result::ok);
            if let Err(reason) = result.unwrap_or_else(|| Err(super::races::never_sent(step))) {
                self.fail_fault(step, reason);
            }
        }
    }

    /// Lets the delays run out, releases all messages, and fails a `duplicate` whose request has not arrived twice.
    async fn end_background_work(&mut self) {
        let bed = self.interpreter.bed;
        let interceptor = self.interpreter.interceptor.clone();
        if !self.has_failed && !bed.is_interrupted() {
            for id in &self.interpreter.delays {
                interceptor.ended(*id).await;
            }
        }
        // A paused sender keeps its messages until the test bed resumes it.
        self.interpreter.within(bed.timing().step_timeout, interceptor.end_all()).await;
        self.join().await;
        for (step, id) in std::mem::take(&mut self.interpreter.duplicates) {
            let arrived = interceptor.duplicated(id, step.count("times").unwrap_or(1));
            // After another failure, the copy may still be on its way.
            if !self.has_failed
                && self.row(step).status == StepStatus::Passed
                && self.interpreter.within(bed.timing().step_timeout, arrived).await.is_none()
            {
                let cause = "its sender has crashed, or its receiver was unreachable";
                self.fail_fault(step, format!("{} has not arrived twice: {cause}", step.name()));
            }
        }
    }

    fn fail_fault(&mut self, step: &Step, reason: String) {
        // After another failure, the message may just not have been due yet.
        let status = if self.has_failed { StepStatus::Skipped } else { StepStatus::Failed };
        self.has_failed = true;
        let row = self.row(step);
        row.status = status;
        row.actual = reason;
    }
}

/// Returns the row of a step that has not run.
fn unrun_row(step: &Step) -> StepResult {
    let Step { line, text, comment, .. } = step.clone();
    StepResult { line, text, comment, expected: expectation(step), ..StepResult::default() }
}
