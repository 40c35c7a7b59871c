//! Payments against the spending limits, the step-up limits, the velocity limits and the blocklist.
//!
//! The amounts complete no suspicious pattern: one person pays each amount less than ten times, and at most one amount
//! is close to a limit.

use std::time::Duration;

use futures::future::try_join_all;
use mpss_client::compliance::blocklist::{self, AddBlocklistEntryRequest};
use mpss_domain::Money;
use mpss_runtime::Clock;

use super::Task;
use super::persons::Role;
use super::scene::{AWAY, End, HOME, Scene};
use crate::oracle::compliance::{BLOCKED, CAPS, DEBITS_MAX, VELOCITY, cap_of};
use crate::oracle::month::Failure;
use crate::workload::client::STAFF;

/// Time over which the requests of a burst are spread, in ms.
const BURST_MS: u64 = 800;
/// The largest amount of a person with a spending limit, in yuan; less than 80 % of the per-payment limit.
const YUAN_MAX: usize = 156;
/// Interval between the purchases of [`Role::Steady`]. The last is made under the second policy.
const STEADY_INTERVAL: Duration = Duration::from_millis(1_200);

fn is_refused(end: &End, code: &str) -> bool {
    end.as_ref().is_err_and(|refusal| refusal == code)
}

fn whole_yuan(amount: Money) -> usize {
    usize::try_from(amount.as_fen() / 100).unwrap_or(0)
}

impl Scene<'_> {
    /// Makes the `nth` request of a burst, from one of two numbers. The whole burst is nearly twice the spending limit.
    pub(super) async fn race(&self, role: Role, nth: usize, burst: usize) -> Result<(), Failure> {
        let cap = whole_yuan(cap_of(self.persons[role as usize].tier));
        let yuan = 2 + 2 * (nth * (2 * cap / burst).min(YUAN_MAX / 2) / burst);
        let (payer, amount) = (self.number(role, nth % 2), Money::yuan(yuan as i64));
        self.country().clock().sleep(Duration::from_millis(self.sites[HOME].random.between(0, BURST_MS))).await;
        let payment = match nth / 2 % 3 {
            0 => self.transfer(payer, &self.sites[AWAY].subscribers[0], amount),
            1 => self.buy(payer, HOME, yuan),
            _ => self.buy(payer, AWAY, yuan),
        };
        if payment.await?.is_ok() {
            self.spent.lock()[role as usize] += amount;
        }
        Ok(())
    }

    /// Spends the rest of each limit from a third number, which shows that unpaid requests do not count. One more fen
    /// must then be refused.
    pub(super) async fn use_up_limits(&self) -> Result<(), Failure> {
        for role in [Role::Anonymous, Role::Basic] {
            let (payer, cap) = (self.number(role, 2), cap_of(self.persons[role as usize].tier));
            let spent = self.spent.lock()[role as usize];
            let mut left = whole_yuan(cap - spent);
            while left > 0 {
                let yuan = left.min(YUAN_MAX);
                match self.buy(payer, HOME, yuan).await? {
                    Ok(_) => left -= yuan,
                    Err(code) if code == "reversed" => {}
                    Err(code) => return Err((CAPS, format!("{} has {left} yuan left, but gets {code}", payer.msisdn))),
                }
            }
            let end = self.pay_at_sign(payer, HOME, Money::fen(1)).await?;
            if !is_refused(&end, "identity_required") {
                return Err((
                    CAPS,
                    format!("{} pays one fen after a burst of {spent} and the rest of {cap}: {end:?}", payer.msisdn),
                ));
            }
            self.country().tally().count("spending limits reached to the fen");
        }
        Ok(())
    }

    /// Pays exactly the step-up limit, one fen more, and then larger amounts at home and roaming.
    pub(super) async fn pay_large_amounts(&self) -> Result<(), Failure> {
        let payer = self.number(Role::Large, 0);
        let _ = self.buy(payer, *self.sites[HOME].random.pick(&[HOME, AWAY]), 1_000).await?;
        let _ = self.transfer(payer, &self.sites[AWAY].subscribers[0], Money::fen(1)).await?;
        let _ = self.buy(payer, AWAY, 1_002).await?;
        self.buy(payer, HOME, 1_002).await.map(drop)
    }

    /// Pays a total that needs an SMS code only under the second policy.
    pub(super) async fn pay_steadily(&self) -> Result<(), Failure> {
        let clock = self.country().clock();
        let begin = clock.monotonic();
        for nth in 0..8_u32 {
            clock.sleep_until(begin + STEADY_INTERVAL * nth).await;
            let _ = self.buy(self.number(Role::Steady, 0), nth as usize % 2, 100).await?;
        }
        Ok(())
    }

    /// Makes four purchases at a time, and more than the velocity limit allows.
    pub(super) async fn pay_too_often(&self) -> Result<(), Failure> {
        let (payer, mut ends) = (self.number(Role::Frequent, 0), Vec::<End>::new());
        while ends.len() <= DEBITS_MAX {
            let wave: Vec<Task<'_, End>> =
                [12, 14, 16, 18].into_iter().map(|yuan| self.buy(payer, HOME, yuan)).collect();
            ends.extend(try_join_all(wave).await?);
        }
        let debits = ends.iter().filter(|end| end.is_ok() || is_refused(end, "reversed")).count();
        if debits < DEBITS_MAX {
            return Err((VELOCITY, format!("{} has made only {debits} debits: {ends:?}", payer.msisdn)));
        }
        Ok(())
    }

    /// Pays before, while and after an officer lists the person.
    pub(super) async fn pay_while_listed(&self) -> Result<(), Failure> {
        const REFUSAL: &str = "transaction_not_allowed";
        let (first, second) = (self.number(Role::Listed, 0), self.number(Role::Listed, 1));
        if is_refused(&self.buy(first, AWAY, 20).await?, REFUSAL) {
            return Err((BLOCKED, format!("{} is refused before it is listed", first.msisdn)));
        }
        let entry = blocklist::add(&AddBlocklistEntryRequest {
            customer_code: Some(self.persons[Role::Listed as usize].customer_code.clone()),
            mode: "debit".into(),
            days: 30,
            reason: "requested by the police".to_owned(),
            ..AddBlocklistEntryRequest::default()
        });
        let (added, bought) =
            tokio::join!(Box::pin(self.sites[HOME].client.call(STAFF, &entry)), self.buy(second, AWAY, 22));
        added.and(bought).map(drop)?;
        let payments = vec![
            self.buy(first, HOME, 24),
            self.buy(second, AWAY, 26),
            self.transfer(second, self.number(Role::Frequent, 0), Money::yuan(28)),
            self.pay_at_sign(first, HOME, Money::yuan(30)),
        ];
        let ends = try_join_all(payments).await?;
        // A roaming order that gets no response in time is reversed.
        if !ends.iter().all(|end| is_refused(end, REFUSAL) || is_refused(end, "reversed")) {
            return Err((BLOCKED, format!("{} and {} are listed, and get {ends:?}", first.msisdn, second.msisdn)));
        }
        Ok(())
    }
}
