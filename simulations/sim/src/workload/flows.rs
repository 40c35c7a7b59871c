//! The workload: flows of subscribers, with their weights.

use serde::{Deserialize, Serialize};

macro_rules! flows {
    ($($(#[doc = $doc:literal])* $name:ident $word:ident = $share:literal;)*) => {
        /// A kind of subscriber activity.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Flow { $($(#[doc = $doc])* $name,)* }

        impl Flow {
            /// All flows.
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// Returns the name used in scenarios and records.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($word),)* }
            }
        }

        /// Relative weights of the flows. Omitted flows keep their defaults.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(deny_unknown_fields, default)]
        pub struct FlowWeights { $($(#[doc = $doc])* pub $word: u32,)* }

        impl Default for FlowWeights {
            fn default() -> Self {
                Self { $($word: $share,)* }
            }
        }

        impl FlowWeights {
            /// Returns the weight of one flow.
            #[must_use]
            pub const fn weight(&self, flow: Flow) -> u32 {
                match flow { $(Flow::$name => self.$word,)* }
            }

            pub(crate) const fn weight_mut(&mut self, flow: Flow) -> &mut u32 {
                match flow { $(Flow::$name => &mut self.$word,)* }
            }
        }
    };
}

flows! {
    /// Buys a local product in the home province.
    Local local = 260;
    /// Buys a roaming product in another province.
    Roaming roaming = 200;
    /// Buys a national product.
    National national = 120;
    /// Makes several purchases concurrently.
    Racing racing = 30;
    /// Buys in another province and has customer service reverse the order before it is paid.
    Impatient impatient = 25;
    /// Sends money to another subscriber.
    Transfer transfer = 110;
    /// Reads the balance.
    Balance balance = 80;
    /// Reads the statement.
    Statement statement = 15;
    /// Reads the catalogue.
    Catalogue catalogue = 15;
    /// Tops up with cash at an agent.
    TopUp top_up = 30;
    /// Changes the limits.
    Limits limits = 15;
    /// Changes the payment password.
    Password password = 10;
    /// Enters a wrong payment password.
    WrongPassword wrong_password = 12;
    /// Freezes the account, usually with an end date.
    Freeze freeze = 12;
    /// Unfreezes the account.
    Unfreeze unfreeze = 8;
    /// Requests the reversal of an order.
    Reversal reversal = 40;
    /// Requests a partial refund of an order.
    Refund refund = 40;
    /// Moves to another province, or back home.
    Travel travel = 40;
    /// Sends a malformed request.
    BadInput bad_input = 15;
    /// Reuses an idempotency key with other content.
    Conflict conflict = 8;
    /// Pays by phone bill; opens the account first.
    Bill bill = 0;
    /// Pays by bank card; binds the card first.
    Card card = 0;
    /// Receives a prize for a bet; some awards are duplicates or for reversed bets.
    Award award = 0;
    /// Buys, reveals and returns PIN cards.
    Cards cards = 0;
    /// Buys, uses and returns tickets.
    Tickets tickets = 0;
    /// Queries and pays bills, sometimes concurrently with another subscriber.
    Bills bills = 0;
    /// Tops up with recharge cards, including used, shared and concurrently submitted ones.
    Recharge recharge = 0;
    /// Buys at the UPP; some orders are duplicated or reversed before they arrive.
    Upp upp = 0;
    /// Buys products that are shipped, confirms their receipt, or returns them.
    Shopping shopping = 0;
    /// Bets on draws until they close, and slightly after.
    Bets bets = 0;
    /// Pays with one-time codes, including reused, expired and guessed ones.
    Codes codes = 0;
    /// Tops up the virtual account from a bank card, also concurrently, twice or with a wrong password.
    BankTopUp bank_top_up = 0;
    /// Repeats the request of an old order.
    Repeat repeat = 0;
    /// A faulty node proposes a wrong proof for an evicted order, of which one fen is then refunded.
    Forgery forgery = 0;
    /// Confirms an SP's charge or reservation by SMS. The SP charges all or part of a reservation, or releases it.
    SpCharge sp_charge = 0;
    /// Disputes an order, until the SP accepts or the buyer withdraws.
    Dispute dispute = 0;
    /// Has staff refund several orders with one approval.
    Incident incident = 0;
    /// A newcomer opens a wallet and buys, and then closes it, withdraws, or loses the line and claims the balance.
    Leave leave = 0;
    /// Staff import a subscriber with a balance from another system.
    Import import = 0;
    /// Bets on a new draw, which staff then cancel.
    CancelDraw cancel_draw = 0;
    /// The subscriber or staff move the wallet to the UPP, or a newcomer moves one and then loses the line.
    Migrate migrate = 0;
}

impl FlowWeights {
    /// Returns the sum of all weights.
    #[must_use]
    pub fn total(&self) -> u64 {
        Flow::ALL.iter().map(|flow| u64::from(self.weight(*flow))).sum()
    }

    /// Returns the flow for a random number below [`Self::total`].
    #[must_use]
    pub fn drawn(&self, mut draw: u64) -> Flow {
        for flow in Flow::ALL {
            let share = u64::from(self.weight(*flow));
            if draw < share {
                return *flow;
            }
            draw -= share;
        }
        Flow::Balance
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flows_are_drawn_in_proportion_to_their_weights() {
        let weights = FlowWeights::default();
        let mut counts = std::collections::BTreeMap::<Flow, u32>::new();
        for draw in 0..weights.total() {
            *counts.entry(weights.drawn(draw)).or_default() += 1;
        }
        for flow in Flow::ALL {
            assert_eq!(counts.get(flow).copied().unwrap_or_default(), weights.weight(*flow), "{}", flow.name());
        }
    }
}
