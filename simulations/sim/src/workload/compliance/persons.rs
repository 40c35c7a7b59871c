//! The persons of a round: their accounts, and their verification by the identity service.

use futures::future::try_join_all;
use mpss_client::compliance::persons::{PersonDocumentRequest, identity, verify_identity};
use mpss_client::{ChangeAccountRequest, OpenAccountRequest, Request, endpoints};
use mpss_domain::Msisdn;
use mpss_domain::accounts::Tier;
use mpss_partners::identity::Citizen;
use mpss_routing::subscribers_of;
use parking_lot::Mutex;

use super::{Site, Task};
use crate::country::number_plan;
use crate::oracle::compliance as oracle;
use crate::oracle::compliance::{CAPS, ID_PREFIX, Model, NAME};
use crate::oracle::month::Failure;
use crate::workload::client::STAFF;
use crate::workload::fixtures::{PASSWORD, SimSubscriber};

/// What a person does in a round.
#[derive(Debug, Clone, Copy)]
pub(super) enum Role {
    /// Tries to exceed the spending limit of the tier `anonymous`.
    Anonymous,
    /// Tries to exceed the spending limit of the tier `basic`.
    Basic,
    /// Pays amounts around the step-up limit.
    Large,
    /// Buys at intervals while the policy changes.
    Steady,
    /// Exceeds the velocity limits, and receives the money of the stories.
    Frequent,
    /// Is added to the blocklist.
    Listed,
    TillCustomer,
    SignCustomer,
    /// Splits a large transfer over two numbers.
    Structurer,
    /// Passes on the money of several payers.
    Mule,
    /// Makes equal payments to the shop.
    FakeBuyer,
}

/// The tier and the count of numbers of each [`Role`].
const ROLES: [(Tier, usize); 11] = [
    (Tier::Anonymous, 3),
    (Tier::Basic, 3),
    (Tier::Full, 1),
    (Tier::Full, 1),
    (Tier::Full, 1),
    (Tier::Full, 2),
    (Tier::Full, 1),
    (Tier::Full, 1),
    (Tier::Full, 2),
    (Tier::Full, 1),
    (Tier::Full, 1),
];

/// A verified person.
pub(super) struct Person {
    pub(super) numbers: Vec<SimSubscriber>,
    pub(super) tier: Tier,
    pub(super) customer_code: String,
}

/// Returns an ID number with the check character of GB 11643-1999. `serial` is below 1 000.
pub(in crate::workload) fn id_number(day_of_birth: usize, serial: usize) -> String {
    let digits = format!("{ID_PREFIX}01{day_of_birth:02}{serial:03}");
    let sum = digits.bytes().fold(0, |sum, digit| (sum + usize::from(digit - b'0')) * 2 % 11);
    format!("{digits}{}", char::from(b"10X98765432"[sum]))
}

fn verification(msisdn: &str, id_number: &str) -> Request {
    let document = PersonDocumentRequest { full_name: NAME.into(), id_number: id_number.into(), valid_until: None };
    verify_identity(msisdn, &document)
}

impl Site {
    /// Creates a person for each role, in the `nth` province.
    pub(super) async fn create_persons(
        &self,
        nth: usize,
        round: usize,
        model: &Mutex<Model>,
    ) -> Result<Vec<Person>, Failure> {
        let count: usize = ROLES.iter().map(|(_, numbers)| numbers).sum();
        let taken = self.subscribers.len() + round * count;
        let mut unused: Vec<Msisdn> =
            subscribers_of(&number_plan(), self.client.province).skip(taken).take(count).collect();
        let mut tasks: Vec<Task<'_, Person>> = Vec::new();
        for (role, (tier, numbers)) in ROLES.into_iter().enumerate() {
            let numbers: Vec<Msisdn> = unused.drain(..numbers).collect();
            model.lock().persons.push(oracle::Person { numbers: numbers.clone(), tier });
            tasks.push(Box::pin(self.create_person(id_number(round + 1, nth * ROLES.len() + role), tier, numbers)));
        }
        let persons = try_join_all(tasks).await?;

        // The identity service does not connect this number with the first person's document.
        let other = &persons[Role::Mule as usize].numbers[0];
        let request = verification(&other.msisdn, &id_number(round + 1, nth * ROLES.len()));
        let response = Box::pin(self.send(other, self, request)).await?;
        if response.text("code") != "identity_differs" {
            return Err((CAPS, format!("{} has presented another person's document: {}", other.msisdn, response.body)));
        }
        Ok(persons)
    }

    /// Opens, verifies and funds the numbers of a citizen whom enough sources know for `tier`.
    async fn create_person(&self, id_number: String, tier: Tier, msisdns: Vec<Msisdn>) -> Result<Person, Failure> {
        let (client, country) = (&self.client, self.client.country());
        let (sources, per_payment, daily, balance) = match tier {
            Tier::Anonymous => (1, "200.00", "1000.00", "1000.00"),
            Tier::Basic => (3, "1000.00", "5000.00", "2000.00"),
            Tier::Full => (5, "5000.00", "20000.00", "6000.00"),
        };
        let msisdns: Vec<String> = msisdns.iter().map(ToString::to_string).collect();
        let citizen = Citizen { name: NAME.to_owned(), sources, msisdns: msisdns.clone(), valid_until: None };
        country.rails().identity().set_citizen(&id_number, citizen);
        let mut numbers = Vec::new();
        for msisdn in msisdns {
            let open: Request = endpoints::open_account(&OpenAccountRequest::new(&msisdn, "virtual", PASSWORD)).cast();
            let account = Box::pin(client.call(STAFF, &open)).await?.text("account_id");
            client.session.set_password(&msisdn, PASSWORD);
            Box::pin(client.call(&msisdn, &verification(&msisdn, &id_number))).await?;
            if tier != Tier::Anonymous {
                // The account has kept the limits of the tier that it was opened with.
                let limits = ChangeAccountRequest {
                    payment_password: PASSWORD.into(),
                    new_payment_password: None,
                    daily_limit: Some(daily.into()),
                    per_payment_limit: Some(per_payment.into()),
                };
                let change: Request = endpoints::change_account(&account, &limits).cast();
                Box::pin(client.call(&msisdn, &change)).await?;
            }
            Box::pin(client.call(STAFF, &endpoints::top_up_in_cash(&account, balance))).await?;
            country.rails().move_phone(&msisdn, self.away);
            numbers.push(SimSubscriber { msisdn, home: client.province, account });
        }
        let read: Request = identity(&numbers[0].msisdn).cast();
        let status = Box::pin(client.call(&numbers[0].msisdn, &read)).await?;
        if status.text("tier") != tier.name()
            || status.body["person"]["numbers"].as_array().map(Vec::len) != Some(numbers.len())
        {
            return Err((CAPS, format!("{sources} sources have confirmed {} numbers: {}", numbers.len(), status.body)));
        }
        country.tally().add("numbers verified", numbers.len() as u64);
        Ok(Person { numbers, tier, customer_code: status.text("customer_code") })
    }
}

#[cfg(test)]
mod tests {
    use mpss_secrets::card_cipher::identity::IdNumber;

    use super::*;

    #[test]
    fn generated_id_numbers_are_valid() {
        let today = "2026-01-05".parse().expect("a day");
        for serial in 0..40 {
            assert!(IdNumber::parse(&id_number(5, serial), today).is_ok(), "{serial}");
        }
    }
}
