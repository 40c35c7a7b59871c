//! The publications of the national platform. After any catalogue changes and any split, repeated or lost pages, and after
//! a restore of the platform, a province that has caught up shows exactly the products that the platform sells.

use mpss_domain::command;
use std::collections::BTreeMap;

use mpss_domain::nation::PublicationPage;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Command, Money, Outcome, ProductId, Scope, SpId};
use proptest::prelude::*;

use crate::properties::versions::restored;
use crate::properties::world::{World, code_of};

#[derive(Debug, Clone)]
enum Move {
    Admit,
    Upload(usize),
    /// A change of the price, or of the delivery deadline alone.
    Change {
        product: usize,
        price: bool,
    },
    Review(usize),
    Publish(usize),
    Withdraw(usize),
    Delete(usize),
    Suspend(usize, bool),
    /// The province pulls up to `max` changes and applies them `times` times; 0 means that the response was lost.
    Pull {
        max: usize,
        times: usize,
    },
    /// The result of an earlier pull is proposed again.
    Late(usize),
    /// The platform returns to its state before the previous such move.
    Restore,
    Crash,
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let one = 0..6_usize;
    let step = prop_oneof![
        2 => Just(Move::Admit),
        4 => one.clone().prop_map(Move::Upload),
        4 => (one.clone(), any::<bool>()).prop_map(|(product, price)| Move::Change { product, price }),
        6 => one.clone().prop_map(Move::Review),
        6 => one.clone().prop_map(Move::Publish),
        3 => one.clone().prop_map(Move::Withdraw),
        2 => one.clone().prop_map(Move::Delete),
        3 => (one.clone(), any::<bool>()).prop_map(|(sp, suspended)| Move::Suspend(sp, suspended)),
        8 => (1..5_usize, 0..3_usize).prop_map(|(max, times)| Move::Pull { max, times }),
        2 => one.prop_map(Move::Late),
        2 => Just(Move::Restore),
        1 => Just(Move::Crash),
    ];
    prop::collection::vec(step, 1..120)
}

struct Fixture {
    platform: World,
    province: World,
    sps: Vec<SpId>,
    products: Vec<(ProductId, Terms)>,
    imports: Vec<PublicationPage>,
    backup: Option<mpss_domain::State>,
}

impl Fixture {
    fn new() -> Self {
        let (platform, province) = (World::new(0), World::new(44));
        Self { platform, province, sps: Vec::new(), products: Vec::new(), imports: Vec::new(), backup: None }
    }

    /// Returns the product at index `at`, counted from the newest.
    fn newest(&self, at: usize) -> Option<(ProductId, Terms)> {
        self.products.iter().rev().nth(at).cloned()
    }

    fn step(&mut self, step: &Move) {
        match *step {
            Move::Admit => {
                let admit = Command::AdmitSp(command::AdmitSp {
                    name: format!("sp{}", self.sps.len()),
                    webhook_url: "http://sp".into(),
                });
                if let Outcome::Sp(sp) = self.platform.submit(admit) {
                    self.sps.push(sp);
                }
            }
            Move::Upload(sp) => {
                let Some(sp) = self.sps.get(sp).copied() else { return };
                let terms = Terms {
                    sp,
                    title: format!("thing {}", self.products.len()),
                    application: Application::Ticketing,
                    scope: Scope::National,
                    price: Money::yuan(1),
                    has_open_amount: false,
                    delivery_deadline_ms: 60_000,
                };
                let upload = Command::UploadProduct(command::UploadProduct {
                    target: command::UploadTarget::New,
                    terms: terms.clone(),
                });
                if let Outcome::Product(id) = self.platform.submit(upload) {
                    self.products.push((id, terms));
                }
            }
            Move::Change { product, price } => {
                let Some((id, mut terms)) = self.newest(product) else { return };
                if price {
                    terms.price += Money::fen(1);
                } else {
                    terms.delivery_deadline_ms += 1_000;
                }
                let change = Command::UploadProduct(command::UploadProduct {
                    target: command::UploadTarget::Existing(id),
                    terms: terms.clone(),
                });
                if !matches!(self.platform.submit(change), Outcome::Refused(_)) {
                    self.products.iter_mut().filter(|(known, _)| *known == id).for_each(|row| row.1 = terms.clone());
                }
            }
            Move::Review(product) => {
                let Some((product, _)) = self.newest(product) else { return };
                self.platform.submit(Command::ReviewProduct(command::ReviewProduct {
                    product,
                    rejected: None,
                    version: None,
                }));
            }
            Move::Publish(product) => {
                let Some((product, _)) = self.newest(product) else { return };
                self.platform.submit(Command::PublishProduct(command::PublishProduct { product }));
            }
            Move::Withdraw(product) => {
                let Some((product, _)) = self.newest(product) else { return };
                self.platform.submit(Command::WithdrawProduct(command::WithdrawProduct { product }));
            }
            Move::Delete(product) => {
                let Some((product, _)) = self.newest(product) else { return };
                self.platform.submit(Command::DeleteProduct(command::DeleteProduct { product }));
            }
            Move::Suspend(sp, suspended) => {
                let Some(sp) = self.sps.get(sp).copied() else { return };
                self.platform.submit(Command::SetSpSuspended(command::SetSpSuspended { sp, suspended }));
            }
            Move::Pull { max, times } => self.pull(max, times),
            Move::Late(at) => {
                let Some(import) = self.imports.iter().rev().nth(at).cloned() else {
                    return;
                };
                let before = self.shown();
                assert_eq!(
                    code_of(&self.province.submit(Command::ImportPublications(Box::new(import)))),
                    "publications_invalid"
                );
                assert_eq!(self.shown(), before, "a duplicate changes nothing");
            }
            Move::Restore => {
                if let Some(mut backup) = self.backup.replace(self.platform.state.clone()) {
                    mpss_domain::restore::fence::prepare_restore(&mut backup);
                    self.platform.state = backup;
                    self.platform.at = self.platform.at.plus_ms(1_000);
                    self.platform.submit(Command::Tick);
                }
            }
            Move::Crash => {
                self.platform.state = restored(&self.platform.state);
                self.province.state = restored(&self.province.state);
            }
        }
        for world in [&self.platform, &self.province] {
            assert_eq!(world.state.check_all(), Ok(()), "{step:?}");
        }
    }

    fn pull(&mut self, max: usize, times: usize) {
        let own = &self.province.state;
        let Some(import) = self.platform.state.next_page(own.province(), &own.progress(), max) else { return };
        for time in 0..times {
            let outcome = self.province.submit(Command::ImportPublications(Box::new(import.clone())));
            assert_eq!(outcome == Outcome::Done, time == 0);
        }
        if times > 0 {
            self.imports.push(import);
        }
    }

    /// Returns the SP name, version and terms of each product that the province shows.
    fn shown(&self) -> BTreeMap<ProductId, (String, u32, Terms)> {
        let product_details = self.province.state.national_products();
        product_details
            .map(|(product, sp)| (product.id, (sp.name.clone(), product.version, product.terms.clone())))
            .collect()
    }

    /// Returns the same fields for each product that the national platform sells.
    fn sold(&self) -> BTreeMap<ProductId, (String, u32, Terms)> {
        let state = &self.platform.state;
        let (home, here) = (self.province.state.province(), self.province.state.province());
        let on_sale = state.catalogue(home, here).filter(|(_, visible)| visible.is_ok());
        let row = on_sale.map(|(product, _)| {
            let sp = state.sp(product.terms().sp).expect("it sells").name.clone();
            (product.id, (sp, u32::try_from(product.versions.len()).expect("few"), product.terms().clone()))
        });
        row.collect()
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]

    #[test]
    fn caught_up_province_matches_national_catalogue(moves in moves()) {
        let mut fixture = Fixture::new();
        for step in &moves {
            fixture.step(step);
        }
        fixture.step(&Move::Admit);
while fixture.province.state.publication_version() != fixture.platform.state.publication_version() {
            fixture.step(&Move::Pull { max: 2, times: 1 });
        }
        assert_eq!(fixture.shown(), fixture.sold());
    }
}
