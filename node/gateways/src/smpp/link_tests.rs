//! Tests of the SMPP client against a scripted SMSC on a socket.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use mpss_domain::Msisdn;
use mpss_domain::sms::receipt::ReceiptStatus;
use mpss_runtime::Env;
use mpss_runtime::real::{TcpTransport, TokioSpawner, env_over};
use rusmpp::pdus::{BindTransceiverResp, DeliverSm, SubmitSmResp};
use rusmpp::types::{COctetString, OctetString};
use rusmpp::values::EsmClass;
use rusmpp::{Command, CommandStatus, Pdu};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::golden::identity;
use super::link::connect;
use super::wire::{bytes_of, parse_frame};
use crate::rail::ExchangeError;
use crate::sms_link::link::LinkOptions;
use crate::smsc_client::{CancelResult, ShortMessage, SmscClient, SmscEvent, Submission, SubmitResult};

/// The SMSC's end of a connection.
struct Smsc {
    stream: TcpStream,
    received: BytesMut,
}

impl Smsc {
    /// Accepts a connection and its bind.
    async fn accept(listener: &TcpListener) -> Self {
        let mut smsc = Self { stream: listener.accept().await.unwrap().0, received: BytesMut::new() };
        let bind = smsc.receive().await;
        let Some(Pdu::BindTransceiver(request)) = bind.pdu() else { panic!("{bind:?}") };
        assert_eq!((request.system_id.as_str(), request.password.as_str()), ("mpss44", "secret08"));
        smsc.reply(&bind, CommandStatus::EsmeRok, BindTransceiverResp::default()).await;
        smsc
    }

    async fn receive(&mut self) -> Command {
        loop {
            if let Some(frame) = parse_frame(&mut self.received).unwrap() {
                return frame.pdu.unwrap();
            }
            assert_ne!(self.stream.read_buf(&mut self.received).await.unwrap(), 0, "the connection is closed");
        }
    }

    /// Returns the next PDU that matches `wanted`, replying to any `enquire_link` before it.
    async fn receive_matching(&mut self, wanted: fn(&Pdu) -> bool) -> Command {
        loop {
            let incoming = self.receive().await;
            if incoming.pdu().is_some_and(wanted) {
                return incoming;
            }
            self.reply(&incoming, CommandStatus::EsmeRok, Pdu::EnquireLinkResp).await;
        }
    }

    /// Waits until the client closes the connection. Replies to keepalives, so that their timeout is not the cause.
    async fn until_closed(mut self) {
        let closed = async {
            while matches!(self.stream.read_buf(&mut self.received).await, Ok(read) if read > 0) {
                while let Some(frame) = parse_frame(&mut self.received).unwrap() {
                    let response = Command::new(CommandStatus::EsmeRok, frame.sequence, Pdu::EnquireLinkResp);
                    // The connection may already be closed.
                    let _ = self.stream.write_all(&bytes_of(&response)).await;
                }
            }
        };
        tokio::time::timeout(Duration::from_secs(5), closed).await.expect("the connection is closed");
    }

    async fn send(&mut self, command: &Command) {
        self.stream.write_all(&bytes_of(command)).await.unwrap();
    }

    async fn reply(&mut self, to: &Command, status: CommandStatus, pdu: impl Into<Pdu>) {
        self.send(&Command::new(status, to.sequence_number(), pdu)).await;
    }
}

struct Fixture {
    link: Arc<dyn SmscClient>,
    listener: TcpListener,
    _env: (Env, tempfile::TempDir),
}

async fn fixture(window: usize) -> Fixture {
    mpss_runtime::testing::advance_in_steps();
    let dir = tempfile::tempdir().unwrap();
    let transport = Arc::new(TcpTransport::bind("127.0.0.1:0").await.unwrap());
    let env = env_over(dir.path(), transport, Arc::new(TokioSpawner::new())).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let options = LinkOptions {
        address: listener.local_addr().unwrap().to_string(),
        tls: Default::default(),
        window,
        response_timeout: Duration::from_millis(400),
        connect_timeout: Duration::from_secs(5),
        keepalive: Duration::from_millis(500),
        reconnect_min: Duration::from_millis(5),
        reconnect_max: Duration::from_millis(20),
    };
    Fixture { link: connect(options, identity(), &env), listener, _env: (env, dir) }
}

impl Fixture {
    async fn open(&self) -> Smsc {
        let smsc = Smsc::accept(&self.listener).await;
        self.link.connected_since().wait_for(Option::is_some).await.unwrap();
        smsc
    }
}

fn to() -> Msisdn {
    Msisdn::new(18_900_000_001).unwrap()
}

fn message() -> Submission {
    let (source, bytes) = ("11888".into(), b"hello".to_vec());
    Submission::Message(ShortMessage { source, to: to(), coding: 0, bytes, is_part: false, reference: 7 })
}

fn accepted(id: &str) -> SubmitSmResp {
    SubmitSmResp::builder().message_id(COctetString::from_str(id).unwrap()).build()
}

#[tokio::test(start_paused = true)]
async fn submit_status_maps_to_accepted_busy_or_refused() {
    let fixture = fixture(8).await;
    assert_eq!(fixture.link.submit(message()).await, Err(ExchangeError::NotSent), "not connected yet");
    let mut smsc = fixture.open().await;
    for (status, expected) in [
        (CommandStatus::EsmeRok, Ok(SubmitResult::Accepted("m1".into()))),
        (CommandStatus::EsmeRthrottled, Ok(SubmitResult::Busy)),
        (CommandStatus::EsmeRmsgqful, Ok(SubmitResult::Busy)),
        // These concern our source address and service, not the message.
        (CommandStatus::EsmeRinvsrcadr, Ok(SubmitResult::Busy)),
        (CommandStatus::EsmeRinvsrcton, Ok(SubmitResult::Busy)),
        (CommandStatus::EsmeRinvsertyp, Ok(SubmitResult::Busy)),
        (CommandStatus::EsmeRinvsystyp, Ok(SubmitResult::Busy)),
        (CommandStatus::EsmeRinvdstadr, Ok(SubmitResult::Refused("0x0b".into()))),
    ] {
        let link = fixture.link.clone();
        let request = tokio::spawn(async move { link.submit(message()).await });
        let submit = smsc.receive_matching(|pdu| matches!(pdu, Pdu::SubmitSm(_))).await;
        smsc.reply(&submit, status, accepted("m1")).await;
        assert_eq!(request.await.unwrap(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn disconnect_after_write_is_unknown_and_link_reconnects() {
    let fixture = fixture(8).await;
    let mut smsc = fixture.open().await;
    let link = fixture.link.clone();
    let request = tokio::spawn(async move { link.submit(message()).await });
    while !matches!(smsc.receive().await.pdu(), Some(Pdu::SubmitSm(_))) {}
    drop(smsc);
    assert_eq!(request.await.unwrap(), Err(ExchangeError::Unknown));
    let mut smsc = fixture.open().await;
    let link = fixture.link.clone();
    let request = tokio::spawn(async move { link.cancel("11888".into(), to()).await });
    let cancel = smsc.receive_matching(|pdu| matches!(pdu, Pdu::CancelSm(_))).await;
    smsc.reply(&cancel, CommandStatus::EsmeRcancelfail, Pdu::CancelSmResp).await;
    assert_eq!(request.await.unwrap(), Ok(CancelResult::NotFound));
}

#[tokio::test(start_paused = true)]
async fn request_blocked_by_full_window_is_not_sent() {
    let fixture = fixture(1).await;
    let mut smsc = fixture.open().await;
    let (first, second) = (fixture.link.clone(), fixture.link.clone());
    let first = tokio::spawn(async move { first.submit(message()).await });
    while !matches!(smsc.receive().await.pdu(), Some(Pdu::SubmitSm(_))) {}
    let second = tokio::spawn(async move { second.submit(message()).await });
    assert_eq!(first.await.unwrap(), Err(ExchangeError::Unknown), "no response arrived");
    assert_eq!(second.await.unwrap(), Err(ExchangeError::NotSent), "it timed out waiting for the window");
}

#[tokio::test(start_paused = true)]
async fn lost_session_rebinds_and_submit_is_retryable() {
    let fixture = fixture(8).await;
    for status in [CommandStatus::EsmeRinvbndsts, CommandStatus::EsmeRbindfail, CommandStatus::EsmeRinvpaswd] {
        let mut smsc = fixture.open().await;
        let link = fixture.link.clone();
        let request = tokio::spawn(async move { link.submit(message()).await });
        let submit = smsc.receive_matching(|pdu| matches!(pdu, Pdu::SubmitSm(_))).await;
        smsc.reply(&submit, status, accepted("")).await;
        assert_eq!(request.await.unwrap(), Ok(SubmitResult::Busy), "it may be sent again");
        smsc.until_closed().await;
        fixture.link.connected_since().wait_for(Option::is_none).await.unwrap();
    }
    Smsc::accept(&fixture.listener).await;
}

#[tokio::test(start_paused = true)]
async fn unbind_is_acknowledged_and_link_reconnects() {
    let fixture = fixture(8).await;
    let mut smsc = fixture.open().await;
    smsc.send(&Command::new(CommandStatus::EsmeRok, 77, Pdu::Unbind)).await;
    let response = smsc.receive_matching(|pdu| matches!(pdu, Pdu::UnbindResp)).await;
    assert_eq!(response.sequence_number(), 77);
    smsc.until_closed().await;
    Smsc::accept(&fixture.listener).await;
}

#[tokio::test(start_paused = true)]
async fn dropped_link_unbinds_and_closes_with_or_without_a_response() {
    for responds in [true, false] {
        let fixture = fixture(8).await;
        let mut smsc = fixture.open().await;
        let mut connected = fixture.link.connected_since();
        drop(fixture.link);
        let unbind = smsc.receive_matching(|pdu| matches!(pdu, Pdu::Unbind)).await;
        if responds {
            smsc.reply(&unbind, CommandStatus::EsmeRok, Pdu::UnbindResp).await;
        }
        smsc.until_closed().await;
        connected.wait_for(Option::is_none).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn request_with_bind_sequence_number_is_not_bind_response() {
    let fixture = fixture(8).await;
    let mut smsc = Smsc { stream: fixture.listener.accept().await.unwrap().0, received: BytesMut::new() };
    let bind = smsc.receive().await;
    smsc.reply(&bind, CommandStatus::EsmeRok, Pdu::EnquireLink).await;
    smsc.reply(&bind, CommandStatus::EsmeRbindfail, BindTransceiverResp::default()).await;
    // After the rejected bind the client reconnects, and is open only once a bind succeeds.
    smsc.until_closed().await;
    let mut smsc = Smsc { stream: fixture.listener.accept().await.unwrap().0, received: BytesMut::new() };
    assert!(fixture.link.connected_since().borrow().is_none());
    let bind = smsc.receive().await;
    smsc.reply(&bind, CommandStatus::EsmeRok, BindTransceiverResp::default()).await;
    fixture.link.connected_since().wait_for(Option::is_some).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn receipt_is_acknowledged_only_after_it_is_recorded() {
    let fixture = fixture(8).await;
    let mut smsc = fixture.open().await;
    let receipt = DeliverSm::builder()
        .source_addr(COctetString::from_str("8618900000001").unwrap())
        .esm_class(EsmClass::from(4))
        .short_message(OctetString::from_slice(b"id:m1 stat:DELIVRD err:000").unwrap())
        .build();
    for done in [true, false] {
        smsc.send(&Command::new(CommandStatus::EsmeRok, 41, receipt.clone())).await;
        let inbound = fixture.link.next().await;
        match inbound.event {
            SmscEvent::Receipt(receipt) => {
                assert_eq!((receipt.message.as_str(), receipt.status), ("m1", ReceiptStatus::Delivered))
            }
            other => panic!("{other:?}"),
        }
        if done {
            inbound.acknowledge.done()
        } else {
            inbound.acknowledge.later()
        }
        let response = loop {
            let incoming = smsc.receive().await;
            if matches!(incoming.pdu(), Some(Pdu::DeliverSmResp(_))) {
                break incoming;
            }
        };
        let status = if done { CommandStatus::EsmeRok } else { CommandStatus::EsmeRxTAppn };
        assert_eq!((response.sequence_number(), response.status()), (41, status));
    }
}

#[tokio::test(start_paused = true)]
async fn keepalive_timeout_reconnects() {
    let fixture = fixture(8).await;
    let mut silent = fixture.open().await;
    assert!(matches!(silent.receive().await.pdu(), Some(Pdu::EnquireLink)));
    // The client reconnects although the SMSC has not closed the first connection.
    let mut next = Smsc::accept(&fixture.listener).await;
    let enquiry = next.receive().await;
    assert!(matches!(enquiry.pdu(), Some(Pdu::EnquireLink)));
    // The client also replies to the SMSC's keepalives.
    next.send(&Command::new(CommandStatus::EsmeRok, 9, Pdu::EnquireLink)).await;
    let response = next.receive().await;
    assert_eq!((response.sequence_number(), response.pdu()), (9, Some(&Pdu::EnquireLinkResp)));
}
