//! SMPP 3.4 server of the simulated SMSC. It accepts any password.

use std::io;
use std::str::FromStr;

use bytes::BytesMut;
use mpss_domain::sms::receipt::Receipt;
use mpss_gateways::smpp::wire::{self, bytes_of, command};
use mpss_gateways::sms_link::protocol::{BadLength, Frame};
use mpss_gateways::smsc_client::ShortMessage;
use rusmpp::pdus::{BindTransceiverResp, DeliverSm, SubmitSm, SubmitSmResp};
use rusmpp::types::{COctetString, OctetString};
use rusmpp::values::EsmClass;
use rusmpp::{Command, CommandStatus, Pdu};

use super::SmsSimulator;
use super::server::{Server, serve};

/// Number of digits of a subscriber number without its international prefix.
const MSISDN_DIGITS: usize = 11;

/// Serves SMPP on `listener` until the task is dropped, and puts delivered SMS into the inboxes of `sms`.
///
/// # Errors
/// An I/O error of the listener.
pub async fn serve_smpp(listener: std::net::TcpListener, sms: SmsSimulator) -> io::Result<()> {
    serve(Smpp, listener, sms).await
}

#[derive(Clone)]
struct Smpp;

impl Server for Smpp {
    type Pdu = Command;

    const SUBMIT: &'static str = "submit_sm";

    fn parse_frame(buffer: &mut BytesMut) -> Result<Option<Frame<Command>>, BadLength> {
        wire::parse_frame(buffer)
    }

    fn login(&self, sequence: u32, request: &Command) -> Option<(Vec<u8>, Option<String>)> {
        let Some(Pdu::BindTransceiver(bind)) = request.pdu() else { return None };
        let response = command(sequence, BindTransceiverResp::default().into());
        Some((bytes_of(&response), Some(bind.system_id.as_str().to_owned())))
    }

    fn respond(sequence: u32, request: &Command, accept: &dyn Fn(ShortMessage) -> String) -> Option<Vec<u8>> {
        let (status, response): (_, Pdu) = match request.pdu()? {
            Pdu::SubmitSm(submit) => {
                let id = accept(message_of(submit)?);
                let response = SubmitSmResp::builder().message_id(COctetString::from_str(&id).ok()?).build();
                (CommandStatus::EsmeRok, response.into())
            }
            // No message is ever left to cancel.
            Pdu::CancelSm(_) => (CommandStatus::EsmeRcancelfail, Pdu::CancelSmResp),
            Pdu::EnquireLink => (CommandStatus::EsmeRok, Pdu::EnquireLinkResp),
            Pdu::Unbind => (CommandStatus::EsmeRok, Pdu::UnbindResp),
            _ => (CommandStatus::EsmeRinvcmdid, Pdu::GenericNack),
        };
        Some(bytes_of(&Command::new(status, sequence, response)))
    }

    fn receipt(sequence: u32, receipt: &Receipt) -> Option<Vec<u8>> {
        let text = format!("id:{} stat:DELIVRD err:000", receipt.message);
        let deliver = DeliverSm::builder()
            .source_addr(COctetString::from_str(&receipt.to.to_string()).ok()?)
            .esm_class(EsmClass::from(4))
            .short_message(OctetString::from_slice(text.as_bytes()).ok()?)
            .build();
        Some(bytes_of(&command(sequence, deliver.into())))
    }

    fn acknowledgement(pdu: &Command) -> Option<bool> {
        matches!(pdu.pdu(), Some(Pdu::DeliverSmResp(_))).then_some(matches!(pdu.status(), CommandStatus::EsmeRok))
    }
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
