//! Fuzzing entry point of the ISAG message parser.

use mpss_gateways::parlay_x::names::{Interface, Namespaces};
use mpss_gateways::soap::Envelope;

use super::header::RequestHeader;
use super::operation::Operation;
use super::sms_notification::Notification;
use super::{fault::Fault, success_response};

/// Parses `bytes` as a message to each interface. Returns `true` if one of them accepts it.
///
/// # Panics
/// Panics if the response is not valid SOAP, or uses other namespaces than the request.
#[must_use]
pub fn accepts(bytes: &[u8]) -> bool {
    let envelope = match Envelope::read(bytes) {
        Ok(envelope) => envelope,
        Err(error) => {
            assert!(!error.to_string().is_empty());
            check_fault(&error.into(), Namespaces::served(mpss_gateways::parlay_x::names::Family::ParlayX));
            return false;
        }
    };
    let Some((names, interface)) = Namespaces::of_local(&envelope.body.namespace) else { return false };
    let header = RequestHeader::read(&envelope.headers);
    if let Err(fault) = &header {
        check_fault(fault, names);
    }
    let mut is_accepted = false;
    for candidate in Interface::ALL {
        match Operation::read(candidate, &envelope.body) {
            Ok(operation) => {
                is_accepted = true;
                assert_eq!(candidate, interface);
                let response =
                    success_response(candidate, operation.name(), names, Some("O20260101120000000-44-00001"));
                let read = Envelope::read(response.as_bytes()).expect("a response is valid SOAP");
                assert_eq!(Namespaces::of_local(&read.body.namespace), Some((names, candidate)));
            }
            Err(fault) => check_fault(&fault, names),
        }
    }
    match Notification::read(&envelope.body) {
        Ok(notification) => {
            assert_eq!(interface, Interface::SmsNotification);
            is_accepted = true;
            let response = success_response(interface, notification.operation(), names, None);
            assert!(Envelope::read(response.as_bytes()).is_ok());
        }
        Err(fault) => check_fault(&fault, names),
    }
    is_accepted && header.is_ok()
}

fn check_fault(fault: &Fault, names: Namespaces) {
    let read = Envelope::read(fault.written(names).as_bytes()).expect("a fault is a message");
    assert_eq!((read.body.name.as_str(), read.body.namespace.as_str()), ("Fault", mpss_gateways::soap::ENVELOPE));
    let code = read.body.child("faultcode").and_then(mpss_gateways::soap::Element::trimmed_text);
    assert_eq!(code, Some(fault.code()));
    assert!(read.body.child("faultstring").is_some());
}
