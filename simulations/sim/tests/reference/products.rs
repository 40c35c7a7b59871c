//! PIN cards, tickets, bills and shipped products.

use mpss_domain::base::encrypted::EncryptedPin;
use mpss_domain::base::encrypted::EncryptedRecipient;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::bills::{Bill, BillCustomer};
use mpss_domain::fulfilment::pin_cards::card::{CardLine, NewCard};
use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::products::{Application, Product, ProductStatus};
use mpss_domain::{BusinessDay, Command, Money, OrderId, OrderStatus, ProductId, Purchase, command};

use super::draw::Draw;
use super::payments::any_subscriber;
use super::walk::{CODES, Walk};

/// Number of distinct card numbers; few, so that they repeat.
const NUMBERS: u64 = 60;
/// Number of distinct bills; few, so that payers collide.
const BILLS: u64 = 4;
/// Number of distinct batch ids.
const BATCHES: u64 = 40;

impl Walk {
    /// Loads a new or an earlier batch.
    pub(crate) fn load_cards(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let before = province.loads.len().checked_sub(1).filter(|_| draw.one_in(4));
        let again = before
            .map(|last| province.loads[last - usize::try_from(draw.below(last as u64 + 1)).expect("small")].clone());
        let is_sold = |product: &&ProductId| {
            let product = province.state.product(**product);
            product.is_some_and(|product| product.terms().application == Application::CardSale)
        };
        let sold: Vec<_> = province.products.iter().filter(is_sold).copied().collect();
        let unknown = ProductId::issue(province.at, province.id, 9_999);
        let any = if draw.one_in(12) { draw.recent(&province.products) } else { draw.recent(&sold) };
        let product = if draw.one_in(25) { unknown } else { any.unwrap_or(unknown) };
        let lines = if draw.one_in(20) { draw.of(&[0, 501]) } else { draw.below(5) + 1 };
        let today = province.state.now().business_day();
        let lines: Vec<_> = (0..lines).map(|_| line(draw, today)).collect();
        let batch = format!("B{}", draw.below(BATCHES)).parse().expect("a name");
        let command =
            again.unwrap_or(Command::LoadCards(command::LoadCards { product, batch, content: draw.bits(), lines }));
        province.loads.push(command.clone());
        province.propose(draw, command);
    }

    /// Reveals cards as the buyer or another subscriber.
    pub(crate) fn reveal_cards(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let order = province.some_order(draw);
        let buyer = province.state.order(order).map(|order| order.msisdn);
        let buyer = buyer.filter(|_| !draw.one_in(10)).unwrap_or_else(|| any_subscriber(draw, CODES[at]));
        province.propose(draw, Command::RevealCards(command::RevealCards { order, buyer }));
    }

    /// Usually adds the bill or recipient that a product requires, and rarely one that it does not.
    pub(crate) fn with_or_without(&self, at: usize, purchase: Purchase, draw: &mut Draw) -> Command {
        let state = &self.provinces[at].state;
        let terms = state.product(purchase.product).map(Product::terms);
        let is_sent = terms.is_some_and(|terms| terms.application == Application::Shopping);
        if if is_sent { !draw.one_in(8) } else { draw.one_in(30) } {
            return Command::PlaceOrder(Purchase {
                kind: command::PurchaseKind::Shipped(Box::new(recipient(draw)), None),
                ..purchase
            });
        }
        let is_for_bills = terms.is_some_and(|terms| terms.application == Application::BillPayment);
        let with_bill = if is_for_bills { !draw.one_in(8) } else { draw.one_in(25) };
        if !with_bill {
            return Command::PlaceOrder(purchase);
        }
        let most = terms.map_or(1_000, |terms| terms.price.as_fen());
        // Occasionally, a bill that is already paid.
        let is_paid = |order: &OrderId| state.order(*order).is_some_and(|order| order.status == OrderStatus::Delivered);
        let orders = self.provinces[at].orders.iter().filter(|order| is_paid(order));
        let paid: Vec<_> = orders.filter_map(|order| state.bill_of(*order)).map(|bill| bill.number).collect();
        let again = if draw.one_in(3) { draw.recent(&paid) } else { None };
        let any = format!("B-{}", draw.below(BILLS)).parse().expect("a number");
        let number = again.unwrap_or(any);
        let amount = Money::fen(match draw.below(20) {
            0 => most + 1,
            1 => 0,
            2 => -5,
            _ => i64::try_from(draw.below(most.unsigned_abs().max(1))).expect("a price") + 1,
        });
        let quantity = if draw.one_in(15) { purchase.quantity } else { 1 };
        let bill = Bill { number, amount, customer: customer(draw) };
        let without_password = draw.one_in(3);
        Command::PlaceOrder(Purchase {
            quantity,
            kind: command::PurchaseKind::Bill { bill: Box::new(bill), without_password },
            ..purchase
        })
    }

    /// Buys a product with special rules, usually in the home province. The SP usually accepts.
    pub(crate) fn product_order(&mut self, at: usize, draw: &mut Draw) {
        let application = draw.of(&[
            Application::BillPayment,
            Application::Shopping,
            Application::Shopping,
            Application::Lottery,
            Application::CardSale,
            Application::Ticketing,
        ]);
        let state = &self.provinces[at].state;
        let is_it = |product: &&ProductId| {
            let product = state.product(**product).filter(|product| product.status == ProductStatus::Published);
            product.is_some_and(|product| product.terms().application == application)
        };
        let products: Vec<_> = self.provinces[at].products.iter().filter(is_it).copied().collect();
        let Some(product) = draw.recent(&products) else { return };
        let before = self.provinces[at].orders.len();
        self.order_of(at, Some(product), draw);
        let province = &mut self.provinces[at];
        if let Some(order) = province.orders.get(before).copied()
            && !draw.one_in(3)
        {
            let responses = vec![(order, true)];
            province.entry(vec![mpss_domain::CommandEnvelope::internal(Command::RecordDeliveries(
                command::RecordDeliveries { responses },
            ))]);
        }
    }

    /// Opens a short draw, usually for a lottery.
    pub(crate) fn draw_opens(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let is_lottery = |product: &&ProductId| {
            let product = province.state.product(**product);
            product.is_some_and(|product| product.terms().application == Application::Lottery)
        };
        let lotteries: Vec<_> = province.products.iter().filter(is_lottery).copied().collect();
        let unknown = ProductId::issue(province.at, province.id, 9_999);
        let any = if draw.one_in(10) { draw.recent(&province.products) } else { draw.recent(&lotteries) };
        let product = if draw.one_in(25) { unknown } else { any.unwrap_or(unknown) };
        let id = draw.of(&["1", "2", "3"]).parse().expect("a draw");
        let after = draw.of(&[0, 500, 500, 2_000, 2_000, 5_000, 30_000, 300_000, 3_600_000]);
        let closes_at = province.at.plus_ms(after);
        province.propose(
            draw,
            Command::SetDraw(command::SetDraw {
                product,
                draw: mpss_domain::fulfilment::lottery::Draw { id, closes_at },
            }),
        );
        for _ in 0..draw.below(6) {
            self.order_of(at, Some(product), draw);
        }
        // The draw closes while payments are pending.
        let province = &mut self.provinces[at];
        if after <= 5_000 && !draw.one_in(4) {
            province.at = province.at.plus_ms(after);
        }
    }

    /// Records a shipment or a receipt.
    pub(crate) fn ship(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let state = &province.state;
        let is_sent = |order: &&OrderId| state.shipment_of(**order).is_some();
        let sent: Vec<_> = province.orders.iter().filter(is_sent).copied().collect();
        // Usually, an order for which the step is valid.
        let is_next = |order: &&OrderId| {
            let accepted = state.order(**order).is_some_and(|order| order.status == OrderStatus::Delivered);
            accepted && state.shipment_of(**order).is_some_and(|row| row.received_at.is_none())
        };
        let next: Vec<_> = sent.iter().filter(is_next).copied().collect();
        let among = if draw.one_in(4) { &sent } else { &next };
        let any = if draw.one_in(6) { None } else { draw.recent(among) };
        let order = any.unwrap_or_else(|| province.some_order(draw));
        // Occasionally, let the receipt time out.
        if draw.one_in(40) {
            province.at = province.at.plus_ms(15 * 86_400_000);
            province.entry(vec![mpss_domain::CommandEnvelope::internal(Command::Tick)]);
        }
        let command = if draw.one_in(3) {
            let buyer = province.state.order(order).map(|order| order.msisdn);
            let buyer = buyer.filter(|_| !draw.one_in(8)).unwrap_or_else(|| any_subscriber(draw, CODES[at]));
            Command::RecordReceipt(command::RecordReceipt { order, buyer })
        } else {
            let tracking = draw.of(&["SF1", "SF1", "SF1", "SF2"]).parse().expect("a number");
            Command::RecordShipment(command::RecordShipment {
                order,
                carrier: draw.of(&["顺丰", "顺丰", "邮政"]).to_owned(),
                tracking,
            })
        };
        province.propose(draw, command);
    }

    /// Checks one ticket of an order at one of a few gates.
    pub(crate) fn check_tickets(&mut self, at: usize, draw: &mut Draw) {
        let province = &mut self.provinces[at];
        let has_tickets = |order: &&OrderId| province.state.tickets_of(**order).is_some();
        let with_tickets: Vec<_> = province.orders.iter().filter(has_tickets).copied().collect();
        let any = if draw.one_in(5) { None } else { draw.recent(&with_tickets) };
        let order = any.unwrap_or_else(|| province.some_order(draw));
        let many = province.state.order(order).map_or(1, |order| u64::from(order.quantity.min(4)));
        let position = if draw.one_in(15) { draw.of(&[0, many + 1]) } else { draw.below(many) + 1 };
        let ticket = TicketId { order, position: u32::try_from(position).expect("small") };
        let gate = u128::from(draw.below(3));
        // The ticket may just have been refunded.
        if draw.one_in(8)
            && let Some(row) = province.state.order(order)
        {
            let amount = Money::fen(row.amount.as_fen() / i64::from(row.quantity));
            province.propose(draw, Command::RefundOrder(command::RefundOrder { order, amount, note: String::new() }));
        }
        province.propose(draw, Command::CheckTicket(command::CheckTicket { ticket, gate }));
    }
}

/// Returns a recipient, usually valid.
fn recipient(draw: &mut Draw) -> EncryptedRecipient {
    let name = draw.of(&["王芳", "李雷", "韩梅梅"]);
    EncryptedRecipient::new(match draw.below(30) {
        0 | 1 => Vec::new(),
        2 => vec![1; EncryptedRecipient::BYTES_MAX + 1],
        _ => name.into(),
    })
}

/// Returns a line of a batch, usually a valid, unexpired card.
fn line(draw: &mut Draw, today: BusinessDay) -> CardLine {
    if draw.one_in(15) {
        return CardLine::Malformed;
    }
    let number = format!("{:08}", draw.below(NUMBERS)).parse().expect("a number");
    let bytes = if draw.one_in(20) { draw.of(&[0, 129]) } else { 40 };
    let pin = EncryptedPin::new(vec![7; bytes]);
    let days = draw.of(&[0, 0, 1, 1, 2, 5, 30, 400, 36_525, 36_526]);
    let expires = if draw.one_in(12) { BusinessDay(today.0 - 1) } else { BusinessDay(today.0 + days) };
    CardLine::Card(NewCard { number, pin, expires })
}

/// Returns a bill's customer, which an SP may omit.
pub(crate) fn customer(draw: &mut Draw) -> Option<BillCustomer> {
    (!draw.one_in(6)).then(|| BillCustomer::new(u128::from(draw.below(3))))
}
