//! The requests of a workload: the mix of a real province, or purchases of one kind.
//!
//! A request is a function of its idempotency key, so that every run has the same shares.

use std::fmt::Write;

use mpss_client::yuan;
use mpss_domain::{Msisdn, ProvinceId};

use super::http1::{Endpoint, ID_BYTES};
use super::processes::{HOME, SERVING};
use super::proposer::{PASSWORD, scattered};
use super::shop::Shop;

/// The number of requests of each kind in a hundred. The shares are assumptions, and not an operator's figures.
pub(super) const SHARES: [(Kind, u64); 8] = [
    (Kind::Wallet, 47),
    (Kind::PhoneBill, 15),
    (Kind::Card, 10),
    (Kind::UppWallet, 5),
    (Kind::Roaming, 10),
    (Kind::National, 5),
    (Kind::TopUp, 7),
    (Kind::Mistyped, 1),
];
/// Local purchases from stored value.
pub(super) const WALLET: Mix = Mix::Only(Kind::Wallet);
/// The first SP refunds one in this many purchases of the mix, except national ones.
const PURCHASES_PER_REFUND: u64 = 50;
/// The amount of a top-up, in yuan.
const TOP_UP: &str = "10.00";
const MISTYPED_PASSWORD: &str = "482914";

/// The kind of a buyer's request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A local purchase from stored value.
    Wallet,
    /// A local purchase that the ISMP reserves and then confirms.
    PhoneBill,
    /// A local purchase that the bank debits.
    Card,
    /// A local purchase from a wallet that the UPP keeps.
    UppWallet,
    /// A visitor's purchase from stored value.
    Roaming,
    /// A purchase of a national product from stored value, which is sent to the buyer's home province.
    National,
    /// A top-up by bank card.
    TopUp,
    /// A local purchase with a wrong password.
    Mistyped,
}

impl Kind {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Wallet => "wallet",
            Self::PhoneBill => "phone bill",
            Self::Card => "card",
            Self::UppWallet => "UPP wallet",
            Self::Roaming => "roaming",
            Self::National => "national",
            Self::TopUp => "top-up",
            Self::Mistyped => "wrong password",
        }
    }
}

/// The kinds of request in a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mix {
    /// All kinds, in their [`SHARES`], and refunds. The first SP gets half of the purchases.
    Full,
    /// One kind, spread evenly over the SPs.
    Only(Kind),
}

impl Mix {
    pub(super) fn kind(self, key: u64) -> Kind {
        if let Self::Only(kind) = self {
            return kind;
        }
        // 37 is coprime to 100, so a hundred consecutive keys take each place once.
        let place = key % 100 * 37 % 100;
        let mut end = 0;
        let found = SHARES.into_iter().find(|(_, share)| {
            end += share;
            place < end
        });
        found.expect("the shares add up to 100").0
    }

    /// Returns `true` if the first SP later refunds the purchase with this key.
    pub(super) fn is_refunded(self, key: u64) -> bool {
        self == Self::Full && self.kind(key) != Kind::National && draw(key).is_multiple_of(PURCHASES_PER_REFUND)
    }

    /// Returns `true` if the nodes of `group` take part in these requests.
    pub(super) fn involves(self, group: ProvinceId) -> bool {
        match self {
            _ if group.code() == SERVING => true,
            Self::Full => true,
            Self::Only(Kind::Roaming) => group.code() == HOME,
            Self::Only(Kind::National) => group.is_national(),
            Self::Only(_) => false,
        }
    }

    /// Returns the position of the SP that sells the purchase with this key, among `sps`.
    fn sp(self, key: u64, sps: usize) -> usize {
        let turn = match self {
            Self::Only(_) => key,
            Self::Full if draw(key).is_multiple_of(2) => 0,
            Self::Full => draw(key) / 2,
        };
        usize::try_from(turn).unwrap_or_default() % sps
    }
}

/// Returns a number that is unrelated to the kind and the buyer of the request with this key.
const fn draw(key: u64) -> u64 {
    let bits = scattered(key);
    scattered(bits ^ (bits >> 23))
}

/// The subscribers who buy.
#[derive(Debug, Default)]
pub(super) struct Buyers {
    /// Subscribers with stored value here. In the mix they also have a phone-bill account.
    pub(super) with_wallet: Vec<Msisdn>,
    pub(super) with_card: Vec<Msisdn>,
    pub(super) with_upp_wallet: Vec<Msisdn>,
    /// The ids of wallets whose owners have a card.
    pub(super) topped_up: Vec<String>,
    /// Subscribers of another province.
    pub(super) visitors: Vec<Msisdn>,
}

/// The source of a workload's requests.
#[derive(Clone, Copy)]
pub(super) struct Requests<'a> {
    pub(super) mix: Mix,
    pub(super) buyers: &'a Buyers,
    pub(super) shop: &'a Shop,
}

impl Requests<'_> {
    /// Returns the request with this key.
    pub(super) fn single(&self, endpoint: &Endpoint, key: u64) -> String {
        if self.mix.kind(key) == Kind::TopUp {
            let path = format!("/v1/accounts/{}/top-ups", choose(&self.buyers.topped_up, key));
            let body = format!(r#"{{"method":"bank_card","amount":"{TOP_UP}","payment_password":"{PASSWORD}"}}"#);
            return endpoint.post(&path, key, &body);
        }
        endpoint.post("/v1/orders", key, &self.order(key))
    }

    /// Returns one request for the purchases with these keys.
    pub(super) fn batch(&self, endpoint: &Endpoint, keys: std::ops::Range<u64>) -> String {
        let lines = keys.clone().map(|key| format!(r#"{{"request_id":"{key:016}","body":{}}}"#, self.order(key)));
        let body = format!(r#"{{"requests":[{}]}}"#, lines.collect::<Vec<_>>().join(","));
        endpoint.post("/v1/order-batches", keys.start, &body)
    }

    fn order(&self, key: u64) -> String {
        let Self { mix, buyers, shop } = *self;
        let kind = mix.kind(key);
        let (candidates, products, account) = match kind {
            Kind::Wallet | Kind::Mistyped | Kind::TopUp => (&buyers.with_wallet, &shop.products, "virtual"),
            Kind::PhoneBill => (&buyers.with_wallet, &shop.products, "communication"),
            Kind::Card => (&buyers.with_card, &shop.products, "bank"),
            Kind::UppWallet => (&buyers.with_upp_wallet, &shop.products, "virtual"),
            Kind::Roaming => (&buyers.visitors, &shop.roaming_products, "virtual"),
            Kind::National => (&buyers.with_wallet, &shop.national_products, "virtual"),
        };
        let msisdn = choose(candidates, key).number();
        let product: &[u8; ID_BYTES] = &products[mix.sp(key, products.len())];
        let product = String::from_utf8_lossy(product);
        let password = if kind == Kind::Mistyped { MISTYPED_PASSWORD } else { PASSWORD };
        let mut body = format!(
            "{{\"msisdn\":\"{msisdn}\",\"product_id\":\"{product}\",\"quantity\":1,\"account_kind\":\"{account}\",\
             \"payment_password\":\"{password}\",\"channel\":\"app\",\"location\":\"{SERVING}\""
        );
        if kind == Kind::National {
            write!(body, r#","price":"{}""#, yuan(shop.price)).expect("a string takes any text");
        }
        body + "}"
    }
}

fn choose<T>(all: &[T], key: u64) -> &T {
    &all[usize::try_from(scattered(key)).unwrap_or_default() % all.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_hundred_consecutive_requests_have_the_shares() {
        for first in [0, 10_000_000_037] {
            for (kind, share) in SHARES {
                let count = (first..first + 100).filter(|key| Mix::Full.kind(*key) == kind).count();
                assert_eq!(count as u64, share, "{kind:?}");
            }
        }
    }

    #[test]
    fn first_sp_sells_every_refunded_purchase_and_refunds_a_share_of_each_rail() {
        let refunded: Vec<u64> = (0..100_000).filter(|key| Mix::Full.is_refunded(*key)).collect();
        assert!(refunded.iter().all(|key| Mix::Full.sp(*key, 100) == 0));
        for (kind, share) in &SHARES[..5] {
            let count = refunded.iter().filter(|key| Mix::Full.kind(**key) == *kind).count() as u64;
            assert!((share * 15..share * 25).contains(&count), "{kind:?}: {count}");
        }
    }
}
