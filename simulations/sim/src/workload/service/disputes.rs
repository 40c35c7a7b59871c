//! The parties of one dispute. Each day they take the step that its status calls for, so a step with an unknown outcome
//! is repeated on the next day if necessary.

use mpss_client::support::disputes::{self, DisputeDecisionRequest, DisputeEntryRequest, OpenDisputeRequest};
use mpss_client::{PlaceOrderRequest, Request, endpoints};
use mpss_core::amount::yuan;
use mpss_domain::support::disputes::{Dispute, DisputeEvent, DisputeStatus};
use mpss_domain::{BusinessDay, OrderId, ProvinceId};

use super::desk::{AGENT, Caller, Desk, SUPERVISORS, WORK_ORDER};
use crate::oracle::dispute_progress::States;
use crate::workload::api_session::ApiSession;
use crate::workload::fixtures::{PASSWORD, PRICE, SimProduct, SimSubscriber};

/// The behaviour of the parties.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Course {
    /// The SP never answers.
    Ignored,
    /// The SP answers when its deadline has just passed, and the second line decides.
    AnsweredLate,
    /// The SP accepts the claim.
    Accepted,
    /// The SP reverses the order and accepts the claim at the same time.
    Reversed,
    /// The buyer withdraws the claim.
    Withdrawn,
    /// The SP answers, and the second line decides.
    Decided,
    /// The same, after which a party appeals.
    Appealed,
}

pub(super) const COURSES: [Course; 7] = [
    Course::Ignored,
    Course::AnsweredLate,
    Course::Accepted,
    Course::Reversed,
    Course::Withdrawn,
    Course::Decided,
    Course::Appealed,
];

/// The refund that is requested at the moment at which the dispute would make its own.
#[derive(Clone, Copy)]
pub(super) enum Rival {
    None,
    /// By the staff of the buyer's home province, with a checker.
    StaffRefund,
    /// By the SP's server.
    SpRefund,
}

pub(super) const RIVALS: [Rival; 3] = [Rival::None, Rival::StaffRefund, Rival::SpRefund];

/// A dispute before its order is placed.
#[derive(Clone)]
pub(super) struct Plan {
    /// A name that is unique in the run.
    pub(super) name: String,
    pub(super) course: Course,
    pub(super) rival: Rival,
    pub(super) product: SimProduct,
}

/// An order that its buyer disputes.
pub(super) struct Case {
    desk: Desk,
    plan: Plan,
    pub(super) buyer: SimSubscriber,
    pub(super) order: OrderId,
    sp: String,
    paid_fen: u64,
}

impl Case {
    /// Places the order. Returns `None` unless that is acknowledged.
    pub(super) async fn buy(session: &ApiSession, buyer: &SimSubscriber, plan: Plan) -> Option<Self> {
        let (desk, product) = (Desk::new(session, plan.name.clone()), &plan.product);
        let location = if product.province.is_national() { buyer.home } else { product.province };
        desk.country().rails().move_phone(&buyer.msisdn, location);
        let quantity = desk.random.between(2, 8);
        let request = endpoints::place_order(&PlaceOrderRequest::new(&buyer.msisdn, &product.product, PASSWORD))
            .with_field("price", yuan(PRICE))
            .with_field("quantity", quantity);
        let response = desk.send_to(location, Caller::Subscriber(buyer), &request).await?;
        let order = response.text("order_id").parse().ok()?;
        let sp = response.body["product"]["sp_id"].as_str()?.to_owned();
        Some(Self { desk, plan, buyer: buyer.clone(), order, sp, paid_fen: quantity * PRICE.unsigned_abs() })
    }

    /// Disputes all or part of the order, as the buyer or as an agent of the home province.
    pub(super) async fn open(&self) -> Option<()> {
        let (desk, order) = (&self.desk, self.order.to_string());
        let amount = desk.random.chance(500_000).then(|| self.draw_amount(self.paid_fen / 2));
        let body = OpenDisputeRequest {
            reason: "not_delivered".into(),
            text: desk.new_text(),
            amount: amount.map(Into::into),
        };
        let opener = *desk.random.pick(&[self.subscriber(), Caller::Staff(AGENT, self.buyer.home)]);
        let id = desk.send(opener, &disputes::open_dispute(&order, &body)).await?.text("dispute_id");
        desk.note_text(&id, body.text);
        if self.plan.course == Course::Reversed {
            let reversal = endpoints::sp_reverse_order(&order, "buyer complained");
            let (reversed, _) =
                tokio::join!(desk.send(self.merchant(), &reversal), self.add_entry(self.merchant(), &id, "accept"));
            reversed?;
            desk.cover("reversal during a dispute");
        }
        Some(())
    }

    /// Takes today's step. `states` are those at the end of yesterday.
    pub(super) async fn go_on(&self, states: &States, today: BusinessDay) -> Option<()> {
        let row = states[&self.plan.product.province].disputes_of_order(self.order).last()?;
        let work_order = states[&self.buyer.home].work_order_of_dispute(self.order, row.id)?.to_string();
        let (id, is_due) = (row.id.to_string(), row.answer_by <= today.start());
        let rival = self.request_rival_refund(&work_order);
        match (row.status, self.plan.course) {
            (DisputeStatus::AwaitingMerchant, Course::Ignored) if is_due => rival.await,
            (DisputeStatus::AwaitingMerchant, Course::AnsweredLate) if is_due => {
                tokio::join!(self.add_entry(self.merchant(), &id, "answer"), rival).0
            }
            (DisputeStatus::AwaitingMerchant, Course::Accepted) => {
                tokio::join!(self.add_entry(self.merchant(), &id, "accept"), rival).0
            }
            (DisputeStatus::AwaitingMerchant, Course::Withdrawn) => {
                self.add_entry(self.subscriber(), &id, "withdraw").await
            }
            (DisputeStatus::AwaitingMerchant, Course::Decided | Course::Appealed) => {
                self.add_entry(self.merchant(), &id, "answer").await
            }
            (DisputeStatus::UnderReview, Course::Decided) => tokio::join!(self.decide(row, &work_order), rival).0,
            (DisputeStatus::UnderReview | DisputeStatus::Appealed, _) => self.decide(row, &work_order).await,
            // The first decision has awarded half, so either party may appeal.
            (DisputeStatus::Decided, Course::Appealed) if row.last(DisputeEvent::Appealed).is_none() => {
                let party = *self.desk.random.pick(&[self.subscriber(), self.merchant()]);
                self.add_entry(party, &id, "appeal").await
            }
            _ => None,
        }
    }

    const fn subscriber(&self) -> Caller<'_> {
        Caller::Subscriber(&self.buyer)
    }

    fn merchant(&self) -> Caller<'_> {
        Caller::Sp(&self.sp, self.plan.product.province)
    }

    /// Returns an amount of up to `fen_max`, in yuan.
    fn draw_amount(&self, fen_max: u64) -> String {
        yuan(self.desk.random.between(2, fen_max).cast_signed())
    }

    /// Adds the entry of a party to the dispute.
    async fn add_entry(&self, party: Caller<'_>, id: &str, action: &str) -> Option<()> {
        let text = matches!(action, "answer" | "appeal").then(|| self.desk.new_text());
        let prefix = if matches!(party, Caller::Sp(..)) { "/v1/sp" } else { "/v1" };
        let body = DisputeEntryRequest { action: action.into(), text };
        self.desk.send(party, &Request::post(format!("{prefix}/disputes/{id}/entries"), &body)).await?;
        if let Some(text) = body.text {
            self.desk.note_text(id, text);
        }
        Some(())
    }

    /// Decides as the national platform. An appeal goes to the user who has not made the first decision.
    async fn decide(&self, row: &Dispute, work_order: &str) -> Option<()> {
        let (claim, is_appeal) = (row.amount.as_fen(), row.status == DisputeStatus::Appealed);
        let fen = match self.plan.course {
            Course::Appealed if !is_appeal => claim / 2,
            Course::Decided => *self.desk.random.pick(&[claim / 2, claim]),
            // The buyer has a refund already, so the company repays the SP if less is awarded.
            _ => *self.desk.random.pick(&[0, claim / 4, claim]),
        };
        let maker = Caller::Staff(SUPERVISORS[usize::from(is_appeal)], ProvinceId::NATIONAL);
        let checker = Caller::Staff(SUPERVISORS[usize::from(!is_appeal)], self.plan.product.province);
        let body =
            DisputeDecisionRequest { version: row.version(), amount: yuan(fen).into(), text: self.desk.new_text() };
        let id = row.id.to_string();
        let request = disputes::decide(&id, &body).header(WORK_ORDER, work_order);
        if self.desk.send_approved(maker, checker, &request).await? {
            self.desk.cover("decision approved by a checker");
        }
        self.desk.note_text(&id, body.text);
        Some(())
    }

    async fn request_rival_refund(&self, work_order: &str) -> Option<()> {
        let (desk, home) = (&self.desk, self.buyer.home);
        let checker = Caller::Staff(SUPERVISORS[0], self.plan.product.province);
        let (order, amount) = (self.order.to_string(), self.draw_amount(self.paid_fen));
        match self.plan.rival {
            Rival::None => {}
            Rival::StaffRefund => {
                let request = endpoints::refund_order(&order, &amount, "goodwill").header(WORK_ORDER, work_order);
                desk.send_approved(Caller::Staff(AGENT, home), checker, &request).await?;
                desk.cover("staff refund during a dispute");
            }
            Rival::SpRefund => {
                desk.send(self.merchant(), &endpoints::sp_refund_order(&order, &amount, "buyer complained")).await?;
                desk.cover("SP refund during a dispute");
            }
        }
        Some(())
    }
}
