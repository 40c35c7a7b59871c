//! The questions to the tester: the consent to move money, and the SMS that real test phones have received.

use std::io::{IsTerminal, stderr, stdin};
use std::sync::atomic::{AtomicBool, Ordering};

use mpss_domain::Msisdn;
use mpss_steps::{INTERRUPTED, SmsQuestion};
use tokio::sync::{Mutex, mpsc};

use super::nation::POLL_INTERVAL;
use crate::command_line::{Failure, Printer};

/// The number of digits in the code of an SMS.
const CODE_DIGITS: usize = 6;

/// A tester who holds the test phones, and types at the terminal.
pub(super) struct Tester {
    lines: Mutex<mpsc::UnboundedReceiver<String>>,
}

/// Fails unless the tester agrees to the money that has been stated.
pub(super) fn obtain_consent(printer: &mut Printer) -> Result<(), Failure> {
    if !stdin().is_terminal() {
        return Err(Failure::usage("the run moves money; agree with --yes, or see its steps with --dry-run"));
    }
    printer.text("Move this money? [y/N] ");
    printer.flush();
    let mut line = String::new();
    let is_agreed = stdin().read_line(&mut line).is_ok() && matches!(line.trim(), "y" | "Y" | "yes");
    if is_agreed { Ok(()) } else { Err(Failure::check("nothing was tested or changed")) }
}

impl Tester {
    /// Returns `true` if a question can be seen and answered.
    pub(super) fn is_present() -> bool {
        stdin().is_terminal() && stderr().is_terminal()
    }

    /// Starts to read standard input, on a thread that delays neither a clean-up nor the end of the process.
    pub(super) fn listen() -> Self {
        let (sender, lines) = mpsc::unbounded_channel();
        std::thread::spawn(move || stdin().lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
        Self { lines: lines.into() }
    }

    /// Asks until the input is valid. An empty line is not, so a step never passes by default.
    pub(super) async fn ask(
        &self,
        to: Msisdn,
        question: SmsQuestion,
        is_interrupted: &AtomicBool,
    ) -> Result<String, String> {
        let mut lines = self.lines.lock().await;
        // Input that precedes a question is not about it.
        while lines.try_recv().is_ok() {}
        let prompt = match &question {
            SmsQuestion::Code => format!("Which code has {to} just received? [{CODE_DIGITS} digits/n] "),
            SmsQuestion::Contains(text) => format!("Has {to} just received an SMS with \"{text}\"? [y/n] "),
        };
        loop {
            Printer::to(Box::new(stderr())).text(&prompt);
            let line = loop {
                match tokio::time::timeout(POLL_INTERVAL, lines.recv()).await {
                    _ if is_interrupted.load(Ordering::Relaxed) => return Err(INTERRUPTED.to_owned()),
                    Ok(line) => break line.ok_or("the input of the terminal has ended")?,
                    Err(_) => {}
                }
            };
            let is_code = |text: &str| text.len() == CODE_DIGITS && text.bytes().all(|byte| byte.is_ascii_digit());
            match (&question, line.trim()) {
                (_, "n" | "N" | "no") => return Err("the tester has not seen this SMS".to_owned()),
                (SmsQuestion::Contains(_), "y" | "Y" | "yes") => return Ok("the tester has seen it".to_owned()),
                (SmsQuestion::Code, code) if is_code(code) => return Ok(code.to_owned()),
                _ => {}
            }
        }
    }
}
