//! `mpss sales account`: the requests of a channel, such as a counter, on behalf of a subscriber.

use mpss_client::{OpenAccountRequest, PlaceOrderRequest, Request, endpoints};
use mpss_domain::{Msisdn, ProductId};
use mpss_secrets::staff_keys::{digest, is_token};
use mpss_values::OrderStatus;

use super::arguments::sales::{AccountSubcommand, ChannelArguments, PurchaseArguments};
use super::group::body_of;
use super::rows::{only, text};
use super::staff::{OperatorClient, Session, prompt};
use super::{Failure, Printer, staff_link};

/// The statuses of an order that may still be delivered.
const UNDELIVERED: [OrderStatus; 6] = [
    OrderStatus::Created,
    OrderStatus::AwaitingConfirmation,
    OrderStatus::Paying,
    OrderStatus::Reserved,
    OrderStatus::Paid,
    OrderStatus::Delivering,
];
/// The remedy for a request that was taken for a repetition.
const NEW_REQUEST: &str = "for another one, give a new --request-id";

pub(super) fn run(action: &AccountSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    let (AccountSubcommand::Open { channel, .. }
    | AccountSubcommand::TopUp { channel, .. }
    | AccountSubcommand::Buy(PurchaseArguments { channel, .. })) = action;
    printer.set_json(channel.json);
    let channel = connect(channel)?;
    let summary = match action {
        AccountSubcommand::Open { number, kind, sms_code, .. } => {
            open(&channel, &number.to_string(), kind, sms_code.as_deref(), printer)?
        }
        AccountSubcommand::TopUp { account, amount, request_id, .. } => {
            top_up(&channel, account, amount, request_id.as_deref(), printer)?
        }
        AccountSubcommand::Buy(arguments) => buy(&channel, arguments, printer)?,
    };
    printer.conclude(summary);
    Ok(())
}

fn connect(arguments: &ChannelArguments) -> Result<OperatorClient, Failure> {
    let url = arguments.public_url.as_str();
    if !url.starts_with("http://") && !is_token(&staff_link::token_of(&arguments.credentials)?) {
        return Err(Failure::usage("--token-file or MPSS_TOKEN must have a token from `mpss admin token channel`"));
    }
    OperatorClient::new(url, staff_link::client(url, &arguments.credentials)?)
}

fn payment_password() -> Result<String, Failure> {
    prompt("Payment password: ").ok_or_else(|| Failure::usage("no payment password was given"))
}

fn open(
    channel: &OperatorClient,
    number: &str,
    kind: &str,
    code: Option<&str>,
    printer: &mut Printer,
) -> Result<String, Failure> {
    let password = payment_password()?;
    let send = |code: Option<&str>| {
        let body =
            OpenAccountRequest { sms_code: code.map(Into::into), ..OpenAccountRequest::new(number, kind, &password) };
        channel.exchange(&endpoints::open_account(&body).cast())
    };
    let mut response = send(code)?;
    if code.is_none() && response.code() == "sms_code_needed" {
        eprintln!("a code is being sent to {number}");
        let code = prompt("SMS code: ").filter(|code| !code.is_empty());
        let code =
            code.ok_or_else(|| Failure::check("the account is not open yet; repeat the command with --sms-code"))?;
        response = send(Some(code.as_str()))?;
    }
    let account: mpss_client::AccountResponse = body_of(response)?;
    printer.record("account", &account);
    Ok(format!("account {} of {number} is open", account.account_id))
}

/// Sends a request that moves money, under `request_id` or else under a key that depends only on `content`. Returns the
/// response, and whether it is that of an earlier run.
fn send_once<T: serde::de::DeserializeOwned>(
    channel: &OperatorClient,
    request: &Request<T>,
    request_id: Option<&str>,
    content: &str,
    printer: &mut Printer,
) -> Result<(T, bool), Failure> {
    let (derived, mut attempt) = (hex::encode(&digest(content)[..16]), 1);
    loop {
        let key = request_id.map_or_else(|| format!("cli-{derived}-{attempt}"), str::to_owned);
        printer.record("request_id", &key);
        let response = channel.exchange(&request.cast().with_key(key))?;
        // The node remembers a refusal too. Its cause may be gone, so the next key of the series gets a new decision.
        if response.is_success() || !response.replayed || request_id.is_some() {
            let is_repeated = response.replayed;
            printer.record("repeated", is_repeated);
            return Ok((body_of(response)?, is_repeated));
        }
        attempt += 1;
    }
}

/// Returns the result of a request that moved no money because it repeats an earlier one. Without a `request_id` it is a
/// failure: the customer may have paid a second time.
fn repetition(summary: String, request_id: Option<&str>) -> Result<String, Failure> {
    if request_id.is_some() { Ok(summary) } else { Err(Failure::check(summary)) }
}

fn top_up(
    channel: &OperatorClient,
    account: &str,
    amount: &str,
    request_id: Option<&str>,
    printer: &mut Printer,
) -> Result<String, Failure> {
    let account = Msisdn::parse_lenient(account).map_or_else(|| account.to_owned(), |number| number.to_string());
    let (request, content) = (endpoints::top_up_in_cash(&account, amount), format!("top-up {account} {amount}"));
    let (top_up, is_repeated) = send_once(channel, &request, request_id, &content, printer)?;
    printer.record("top_up", &top_up);
    let id = text(&top_up, "top_up_id");
    if is_repeated {
        let earlier = format!("top-up {id} has credited {amount} yuan to {account} before");
        return repetition(format!("nothing was credited: {earlier}; {NEW_REQUEST}"), request_id);
    }
    Ok(format!("top-up {id} has credited {amount} yuan to {account}"))
}

/// Returns the product with this title, code or id in the subscriber's catalogue, as an order.
fn order_of<'a>(
    channel: &OperatorClient,
    number: &'a str,
    name: &'a str,
    password: &'a str,
) -> Result<PlaceOrderRequest<'a>, Failure> {
    let order = PlaceOrderRequest::new(number, name, password);
    let is_id = name.parse::<ProductId>().is_ok();
    let request = endpoints::catalogue(number).query(&[(if is_id { "product_id" } else { "search" }, name)]);
    let mut matches = channel.all_pages(&request, |page| (page.products, page.next_cursor))?;
    matches.retain(|product| product.title == name || product.product_code == name || *product.product_id == *name);
    // The node explains why it does not sell a product.
    if matches.is_empty() && is_id {
        return Ok(order);
    }
    let product = only("product", name, matches, |product| &product.product_id)?;
    Ok(PlaceOrderRequest { product_id: product.product_id.into(), price: Some(product.price.into()), ..order })
}

fn buy(channel: &OperatorClient, arguments: &PurchaseArguments, printer: &mut Printer) -> Result<String, Failure> {
    let (number, quantity) = (arguments.number.to_string(), arguments.quantity);
    let password = payment_password()?;
    let purchase = PlaceOrderRequest { quantity, ..order_of(channel, &number, &arguments.product, &password)? };
    let product = &purchase.product_id;
    let (request, content) = (endpoints::place_order(&purchase), format!("buy {number} {product} {quantity}"));
    let (mut order, is_repeated) = send_once(channel, &request, arguments.request_id.as_deref(), &content, printer)?;
    printer.record("order", &order);
    let id = order.order_id.clone();
    if arguments.wait {
        eprintln!("{id} awaits its delivery");
        // A channel reads an order only with the session of its buyer.
        let session = channel.call(&endpoints::create_session(&number, &password).cast::<Session>())?;
        let read = endpoints::order(&id).header("mpss-session", session.token).wait(10);
        order = channel.poll(&read, |order| UNDELIVERED.contains(&order.status))?;
        printer.record("order", &order);
    }
    let amount = order.amount;
    let status = order.status;
    if arguments.wait && status != OrderStatus::Delivered {
        return Err(Failure::check(format!("order {id} is {status}; {NEW_REQUEST}")));
    }
    if is_repeated {
        let summary = format!("nothing was bought: order {id} for {amount} yuan was placed before; {NEW_REQUEST}");
        return repetition(summary, arguments.request_id.as_deref());
    }
    Ok(format!("order {id} for {amount} yuan is {status}"))
}
