//! SMGP 3.0.3 server of the simulated SMSC. It accepts any client that has its secret.

use std::io;

use bytes::BytesMut;
use mpss_domain::sms::receipt::Receipt;
use mpss_gateways::smgp::wire::{
    self, Content, Deliver, MessageId, Pdu, bytes_of, client_authenticator, server_authenticator, status,
};
use mpss_gateways::sms_link::protocol::{BadLength, Frame};
use mpss_gateways::smsc_client::ShortMessage;

use super::SmsSimulator;
use super::server::{Server, serve};

/// Serves SMGP on `listener` until the task is dropped, and puts delivered SMS into the inboxes of `sms`.
///
/// # Errors
/// An I/O error of the listener.
pub async fn serve_smgp(listener: std::net::TcpListener, secret: String, sms: SmsSimulator) -> io::Result<()> {
    serve(Smgp { secret }, listener, sms).await
}

#[derive(Clone)]
struct Smgp {
    secret: String,
}

impl Server for Smgp {
    type Pdu = Pdu;

    const SUBMIT: &'static str = "Submit";

    fn parse_frame(buffer: &mut BytesMut) -> Result<Option<Frame<Pdu>>, BadLength> {
        wire::parse_frame(buffer)
    }

    fn login(&self, sequence: u32, request: &Pdu) -> Option<(Vec<u8>, Option<String>)> {
        let Pdu::Login { client_id, authenticator, timestamp } = request else { return None };
        if *authenticator != client_authenticator(client_id, &self.secret, *timestamp) {
            return Some((bytes_of(sequence, &Pdu::LoginResponse(status::AUTHENTICATION, [0; 16])), None));
        }
        let response = Pdu::LoginResponse(status::OK, server_authenticator(authenticator, &self.secret));
        Some((bytes_of(sequence, &response), Some(client_id.clone())))
    }

    fn respond(sequence: u32, request: &Pdu, accept: &dyn Fn(ShortMessage) -> String) -> Option<Vec<u8>> {
        let response = match request {
            Pdu::Submit(submit) => {
                let id = accept(ShortMessage {
                    source: submit.source.clone(),
                    to: submit.destination.parse().ok()?,
                    coding: submit.content.format,
                    bytes: submit.content.bytes.to_vec(),
                    is_part: submit.content.has_header,
                    reference: 0,
                });
                Pdu::SubmitResponse(binary_id(&id)?, status::OK)
            }
            Pdu::ActiveTest => Pdu::ActiveTestResponse,
            Pdu::Exit => Pdu::ExitResponse,
            _ => return None,
        };
        Some(bytes_of(sequence, &response))
    }

    fn receipt(sequence: u32, receipt: &Receipt) -> Option<Vec<u8>> {
        let id = binary_id(&receipt.message)?;
        let text = [b"id:".as_slice(), id.as_slice(), b" sub:001 dlvrd:001 stat:DELIVRD err:000".as_slice()].concat();
        let report = Deliver {
            id,
            is_report: true,
            received_at: String::new(),
            source: receipt.to.to_string(),
            destination: String::new(),
            content: Content { bytes: text.into(), ..Content::default() },
        };
        Some(bytes_of(sequence, &Pdu::Deliver(report)))
    }

    fn acknowledgement(pdu: &Pdu) -> Option<bool> {
        if let Pdu::DeliverResponse(_, code) = pdu { Some(*code == status::OK) } else { None }
    }
}

/// Converts an account's hexadecimal message id to 20 BCD digits.
fn binary_id(id: &str) -> Option<MessageId> {
    let digits = format!("{:020}", u64::from_str_radix(id, 16).ok()?);
    hex::decode(digits).ok()?.try_into().ok()
}
