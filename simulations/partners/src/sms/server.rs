//! Sessions of the simulated SMSC over TCP, in any protocol. It delivers every message at once, with a receipt.
//! In slow mode each response and each receipt is delayed, while further requests are read.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::BytesMut;
use mpss_domain::sms::receipt::Receipt;
use mpss_gateways::sms_link::protocol::{BadLength, Frame};
use mpss_gateways::smsc_client::{InboundEvent, ShortMessage, SmscClient, SmscEvent, Submission, SubmissionFormat};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::Instant;

use super::{ReceivedSms, SmsSimulator, SmscAccount};
use crate::recorder::{Party, submission_text};

/// Maximum number of receipts that a connection has not acknowledged.
const WINDOW: usize = 256;

/// The accounts, by the name that logs in.
type Accounts = Arc<Mutex<BTreeMap<String, Arc<SmscAccount>>>>;

/// The SMSC's end of a protocol. A result of `None` closes the connection, unless stated otherwise.
pub(super) trait Server: Clone + Send + Sync + 'static {
    /// A decoded PDU.
    type Pdu: Send + Sync;

    /// The protocol's name for a submission, as the recorder shows it.
    const SUBMIT: &'static str;

    /// Removes the first complete PDU from `buffer`, if there is one.
    fn parse_frame(buffer: &mut BytesMut) -> Result<Option<Frame<Self::Pdu>>, BadLength>;

    /// Returns the response to a login, and the account's name if the login succeeds.
    fn login(&self, sequence: u32, request: &Self::Pdu) -> Option<(Vec<u8>, Option<String>)>;

    /// Returns the response to a request. `accept` takes a message and returns its id in hexadecimal.
    fn respond(sequence: u32, request: &Self::Pdu, accept: &dyn Fn(ShortMessage) -> String) -> Option<Vec<u8>>;

    /// Encodes the receipt of a delivered message.
    fn receipt(sequence: u32, receipt: &Receipt) -> Option<Vec<u8>>;

    /// Returns whether the response to a receipt reports success; `None` for any other PDU.
    fn acknowledgement(pdu: &Self::Pdu) -> Option<bool>;
}

/// Serves `listener` until the task is dropped, and puts delivered SMS into the inboxes of `sms`.
pub(super) async fn serve<S: Server>(server: S, listener: std::net::TcpListener, sms: SmsSimulator) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let (mut listener, accounts) = (TcpListener::from_std(listener)?, Accounts::default());
    loop {
        // Unlike the inherent method, this one retries after an error.
        let (stream, _) = axum::serve::Listener::accept(&mut listener).await;
        tokio::spawn(session(server.clone(), stream, accounts.clone(), sms.clone()));
    }
}

/// Serves one connection until it fails or closes. Unacknowledged receipts then go to the account's next connection.
async fn session<S: Server>(server: S, mut stream: TcpStream, accounts: Accounts, sms: SmsSimulator) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let mut buffer = BytesMut::new();
    let (number, first) = receive::<S>(&mut stream, &mut buffer).await?;
    let (response, name) = server.login(number, &first)?;
    stream.write_all(&response).await.ok()?;
    let name = name?;
    let account =
        accounts.lock().entry(name.clone()).or_insert_with(|| SmscAccount::new(SubmissionFormat::Segments)).clone();
    let accept = |message: ShortMessage| {
        if let Some(sender) = sms.recorder.owner_of(&name) {
            sms.recorder.message(sender, Party::Smsc, &submission_text(S::SUBMIT, &message));
        }
        let id = account.accept(Submission::Message(message));
        sms.pending_receipts.fetch_add(1, Ordering::Relaxed);
        if let Some((to, text)) = account.deliver_next(1) {
            let message_id = format!("{name}-{id}");
            sms.accept(vec![ReceivedSms { message_id, to: to.to_string(), text, language: String::new() }]);
        }
        account.forget_delivered();
        id
    };
    let (mut unacknowledged, mut sequence) = (BTreeMap::new(), 0_u32);
    let mut delayed = VecDeque::<(Instant, Vec<u8>)>::new();
    loop {
        let now = Instant::now();
        let due = delayed.iter().take_while(|(at, _)| *at <= now).count();
        let bytes: Vec<u8> = delayed.drain(..due).flat_map(|(_, pdu)| pdu).collect();
        stream.write_all(&bytes).await.ok()?;
        let next = delayed.front().map(|(at, _)| *at);
        let output = tokio::select! {
            biased;
            InboundEvent { event, acknowledge } = account.next(), if unacknowledged.len() < WINDOW => {
                let SmscEvent::Receipt(receipt) = event else { continue };
                sequence += 1;
                unacknowledged.insert(sequence, acknowledge);
                S::receipt(sequence, &receipt)?
            }
            input = receive::<S>(&mut stream, &mut buffer) => {
                let (number, input) = input?;
                if let Some(is_recorded) = S::acknowledgement(&input) {
                    let acknowledge = unacknowledged.remove(&number)?;
                    if is_recorded {
                        acknowledge.done();
                        sms.pending_receipts.fetch_sub(1, Ordering::Relaxed);
                    }
                    continue;
                }
                S::respond(number, &input, &accept)?
            }
            () = tokio::time::sleep_until(next.unwrap_or(now)), if next.is_some() => continue,
        };
        delayed.push_back((Instant::now() + sms.delay(), output));
    }
}

/// Receives the next PDU and its sequence number. Cancel-safe: partial input stays in `buffer`.
async fn receive<S: Server>(stream: &mut TcpStream, buffer: &mut BytesMut) -> Option<(u32, S::Pdu)> {
    loop {
        if let Some(frame) = S::parse_frame(buffer).ok()? {
            return Some((frame.sequence, frame.pdu?));
        }
        if stream.read_buf(buffer).await.ok()? == 0 {
            return None;
        }
    }
}
