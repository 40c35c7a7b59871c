//! SMS and voice requests that involve another province: a forwarded SMS, and the offer and order of a product.
//!
//! A forwarded SMS has no more authority than an anonymous request, and its result goes to the phone, not to the
//! forwarding province. Offers and orders are accepted only from the buyer's home province.

use axum::extract::State;
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity, CallerRequest};
use mpss_core::request_error::RequestError;
use mpss_core::self_service::messages::{MessageResult, OfferMessage, OrderMessage, SmsMessage};
use mpss_core::self_service::purchases::{OrderByProductCode, offer_of};
use mpss_core::self_service::{SelfService, home_province};
use mpss_core::sms::{InboundSms, SmsCommands};
use mpss_domain::{Channel, Money, Msisdn, ProductCode, ProvinceId, Refusal, Reply, Request};
use mpss_http::Problem;
use mpss_http::validation::field;
use mpss_routing::wire::refusal_to_wire;
use mpss_secrets::password::authorization::PayerProof;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use super::{HandlerResult, Message, PeerState, json_response};

const CHANNELS: [(&str, Channel); 2] = [(Channel::Sms.name(), Channel::Sms), (Channel::Ivr.name(), Channel::Ivr)];

/// Processes an SMS of a local subscriber that another province has received.
pub(super) async fn sms(State(peer): State<PeerState>, message: Message) -> HandlerResult {
    let SmsMessage { received_in, from, text, request_id, received_at } = message.read()?;
    let text = Zeroizing::new(text);
    let received_in = field::province("received_in", &received_in)?;
    message.check_province("received_in", Some(received_in))?;
    let from = field::msisdn("from", &from)?;
    peer.admit_sms(received_in)?;
    let commands = SmsCommands::new(peer.context.clone());
    let sms = InboundSms { from, text: &text, received_at };
    // Each province has its own namespace, so that none can occupy the ids of another gateway.
    let id = request_id.and_then(|id| commands.request_id(Some(&format!("forwarded {received_in} {id}")), sms));
    let request = CallerRequest { caller: message.caller, id };
    let work = Box::pin(commands.receive_forwarded(request, received_in, sms));
    respond(peer.within_sms_budget(received_in, from, work).await.map(done))
}

/// Returns the title and price of a product.
pub(super) async fn offer(State(peer): State<PeerState>, message: Message) -> HandlerResult {
    let (_, home, code) = buyer_and_product(&peer, &message, &message.read::<OfferMessage>()?)?;
    let found = peer.context.replica.read_linearizable(move |state| offer_of(state, code, home)).await;
    let offer = found.map_err(RequestError::from)?.map_err(RequestError::refused);
    respond(offer.map(|offer| MessageResult::Offer {
        title: offer.title,
        merchant: offer.merchant,
        price_fen: offer.price.as_fen(),
    }))
}

/// Places the order of another province's subscriber.
pub(super) async fn order(State(peer): State<PeerState>, message: Message) -> HandlerResult {
    let request: OrderMessage = message.read()?;
    let (msisdn, home, product) = buyer_and_product(&peer, &message, &request.offer)?;
    let order = OrderByProductCode {
        msisdn,
        product,
        quantity: request.quantity,
        amount: Money::fen(field::within("amount_fen", request.amount_fen, 0..=Money::REQUEST_MAX.as_fen())?),
        kind: request
            .account_kind
            .as_deref()
            .map(|kind| field::parse_as::<mpss_values::AccountKind>("account_kind", kind))
            .transpose()?,
        proof: PayerProof::Authorization(request.authorization),
        channel: field::choice("channel", &request.channel, &CHANNELS)?,
        received_in: field::province("received_in", &request.received_in)?,
    };
    let id = Request { key: digest(&format!("mpss-order-by-code {msisdn} {}", request.request_id)), content: 0 };
    let caller = Caller::new(CallerIdentity::Subscriber(msisdn), AuthMethod::CallingNumber);
    peer.admit_purchase(home)?;
    let result = SelfService::new(peer.context.clone()).sell(CallerRequest::new(caller, id), order).await;
    peer.count_sale(home, msisdn, &result);
    respond(result.map(done))
}

/// Returns the buyer, the buyer's home province, which must be the caller, and the product's code.
fn buyer_and_product(
    peer: &PeerState,
    message: &Message,
    request: &OfferMessage,
) -> Result<(Msisdn, ProvinceId, ProductCode), Problem> {
    let msisdn = field::msisdn("msisdn", &request.msisdn)?;
    let home = home_province(&peer.context, msisdn).ok_or_else(|| Problem::refused(Refusal::UnknownNumber))?;
    message.check_province("msisdn", Some(home))?;
    Ok((msisdn, home, field::id("product_code", &request.product_code)?))
}

fn digest(text: &str) -> u128 {
    u128::from_be_bytes(Sha256::digest(text)[..16].try_into().expect("SHA-256 has 32 bytes"))
}

pub(super) fn done(reply: Reply) -> MessageResult {
    MessageResult::Done { replayed: reply.replayed }
}

pub(super) fn respond(result: Result<MessageResult, RequestError>) -> HandlerResult {
    Ok(json_response(&match result {
        Err(RequestError::Refused { refusal, .. }) => {
            let (number, detail) = refusal_to_wire(refusal);
            MessageResult::Refused { number, detail }
        }
        result => result?,
    }))
}
