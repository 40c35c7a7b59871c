//! SMPP 3.4 server of the simulated SMSC. It accepts any password and delivers every message at once, with a receipt.

use std::collections::BTreeMap;
use std::io;
use std::str::FromStr;
use std::sync::Arc;

use bytes::BytesMut;
use mpss_domain::Msisdn;
use mpss_gateways::smpp::wire::{bytes_of, command, parse_frame};
use mpss_gateways::smsc_client::{InboundEvent, ShortMessage, SmscClient, SmscEvent, Submission, SubmissionFormat};
use parking_lot::Mutex;
use rusmpp::pdus::{BindTransceiverResp, DeliverSm, SubmitSm, SubmitSmResp};
use rusmpp::types::{COctetString, OctetString};
use rusmpp::values::EsmClass;
use rusmpp::{Command, CommandStatus, Pdu};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::{ReceivedSms, SmsSimulator, SmscAccount};

/// Maximum number of receipts that a connection has not acknowledged.
const WINDOW: usize = 32;
/// Number of digits of a subscriber number without its international prefix.
const MSISDN_DIGITS: usize = 11;

/// The accounts, by `system_id`.
type Accounts = Arc<Mutex<BTreeMap<String, Arc<SmscAccount>>>>;

/// Serves SMPP on `listener` until the task is dropped, and puts delivered SMS into the inboxes of `sms`.
///
/// # Errors
/// An I/O error of the listener.
pub async fn serve_smpp(listener: std::net::TcpListener, sms: SmsSimulator) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let (mut listener, accounts) = (TcpListener::from_std(listener)?, Accounts::default());
    loop {
        // Unlike the inherent method, this one retries after an error.
        let (stream, _) = axum::serve::Listener::accept(&mut listener).await;
        tokio::spawn(session(stream, accounts.clone(), sms.clone()));
    }
}

/// Serves one connection until it fails or closes. Unacknowledged receipts then go to the account's next connection.
async fn session(mut stream: TcpStream, accounts: Accounts, sms: SmsSimulator) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let mut buffer = BytesMut::new();
    let first = receive(&mut stream, &mut buffer).await?;
    let Some(Pdu::BindTransceiver(bind)) = first.pdu() else { return None };
    let name = bind.system_id.as_str().to_owned();
    let account =
        accounts.lock().entry(name.clone()).or_insert_with(|| SmscAccount::new(SubmissionFormat::Segments)).clone();
    let mut output = command(first.sequence_number(), BindTransceiverResp::default().into());
    let (mut unacknowledged, mut sequence) = (BTreeMap::new(), 0_u32);
    loop {
        stream.write_all(&bytes_of(&output)).await.ok()?;
        output = loop {
            tokio::select! {
                biased;
                InboundEvent { event, acknowledge } = account.next(), if unacknowledged.len() < WINDOW => {
                    let SmscEvent::Receipt(receipt) = event else { continue };
                    sequence += 1;
                    unacknowledged.insert(sequence, acknowledge);
                    break command(sequence, delivery_receipt(receipt.to, &receipt.message)?);
                }
                input = receive(&mut stream, &mut buffer) => {
                    let input = input?;
                    if !matches!(input.pdu(), Some(Pdu::DeliverSmResp(_))) {
                        break respond(&input, &name, &account, &sms)?;
                    }
                    let acknowledge = unacknowledged.remove(&input.sequence_number())?;
                    if matches!(input.status(), CommandStatus::EsmeRok) {
                        acknowledge.done();
                    }
                }
            }
        };
    }
}

/// Receives the next PDU. Cancel-safe: partial input stays in `buffer`.
async fn receive(stream: &mut TcpStream, buffer: &mut BytesMut) -> Option<Command> {
    loop {
        if let Some(frame) = parse_frame(buffer).ok()? {
            return frame.pdu;
        }
        if stream.read_buf(buffer).await.ok()? == 0 {
            return None;
        }
    }
}

fn respond(request: &Command, name: &str, account: &SmscAccount, sms: &SmsSimulator) -> Option<Command> {
    let (status, response): (_, Pdu) = match request.pdu()? {
        Pdu::SubmitSm(submit) => {
            let id = account.accept(Submission::Message(message_of(submit)?));
            if let Some((to, text)) = account.deliver_next(1) {
                let message_id = format!("{name}-{id}");
                sms.accept(vec![ReceivedSms { message_id, to: to.to_string(), text, language: String::new() }]);
            }
            let response = SubmitSmResp::builder().message_id(COctetString::from_str(&id).ok()?).build();
            (CommandStatus::EsmeRok, response.into())
        }
        // No message is ever left to cancel.
        Pdu::CancelSm(_) => (CommandStatus::EsmeRcancelfail, Pdu::CancelSmResp),
        Pdu::EnquireLink => (CommandStatus::EsmeRok, Pdu::EnquireLinkResp),
        Pdu::Unbind => (CommandStatus::EsmeRok, Pdu::UnbindResp),
        _ => (CommandStatus::EsmeRinvcmdid, Pdu::GenericNack),
    };
    Some(Command::new(status, request.sequence_number(), response))
}

fn message_of(submit: &SubmitSm) -> Option<ShortMessage> {
    let destination = submit.destination_addr.as_str();
    Some(ShortMessage {
        source: submit.source_addr.as_str().to_owned(),
        to: destination.get(destination.len().checked_sub(MSISDN_DIGITS)?..)?.parse().ok()?,
        coding: u8::from(submit.data_coding),
        bytes: submit.short_message().as_ref().to_vec(),
        is_part: u8::from(submit.esm_class) & 0x40 != 0,
        reference: 0,
    })
}

fn delivery_receipt(to: Msisdn, id: &str) -> Option<Pdu> {
    let receipt = DeliverSm::builder()
        .source_addr(COctetString::from_str(&to.to_string()).ok()?)
        .esm_class(EsmClass::from(4))
        .short_message(OctetString::from_slice(format!("id:{id} stat:DELIVRD err:000").as_bytes()).ok()?)
        .build();
    Some(receipt.into())
}
