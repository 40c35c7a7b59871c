//! Script steps for awards.
//!
//! ```text
//! fund-pool lottery amount=100.00        (fund-pool … out=yes withdraws)
//! award w1 sp=lottery bet=o1 winner=alice prize=10.00 kind=virtual reference=L-1
//! approve w1 by=ben                      reject w1 by=ben
//! credit-award w2 winner=alice amount=10.00 kind=bank from=51    an award from another province
//! record-award w1 ok                     the response of the winner's home province
//! see-award w1 status=accepted tax=0.00
//! see-prize w1 status=paid                status=waiting waits=account
//! award-policy version=1 tax_free=100.00 tax_ppm=200000 approval=50.00 fallback=bank,virtual
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::lottery::awards::AwardPolicy;
use mpss_domain::rails::call::Subject;
use mpss_domain::{AwardId, Command, LogTime, OrderId, SpId, command};

use super::step::{ScriptStep, duration_ms, kind, money, parse_result, province, same};
use super::{Runner, START};

/// Returns a key that distinguishes SPs and references. It need not equal the one that the HTTP layer computes.
fn key(sp: SpId, reference: &str) -> u128 {
    let hash = reference.bytes().fold(7_u128, |hash, byte| hash.wrapping_mul(131).wrapping_add(u128::from(byte)));
    hash ^ (u128::from(sp.bits()) << 64)
}

impl Runner {
    pub(super) fn award_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let name = step.names.first().copied().unwrap_or_default();
        let unknown_sp = SpId::issue(LogTime(START.0 - 1), self.state.province(), 1);
        let sp = |name: &str| self.sps.get(name).copied().unwrap_or(unknown_sp);
        Ok(match step.keyword {
            "fund-pool" => Command::FundPool(command::FundPool {
                sp: sp(name),
                amount: step.money("amount")?,
                out: step.get("out").is_some(),
            }),
            "award" => {
                let (sp, reference) = (sp(step.need("sp")?), step.get("reference").unwrap_or(name).to_owned());
                Command::RequestAward(command::RequestAward {
                    sp,
                    key: key(sp, &reference),
                    reference,
                    order: self.order(step.need("bet")?),
                    msisdn: self.msisdn(step.need("winner")?)?,
                    prize: step.money("prize")?,
                    requested_kind: kind(step.get("kind").unwrap_or("virtual"))?,
                })
            }
            "approve" | "reject" => {
                let request = self.state.award(self.award_named(name)).and_then(|award| award.approval);
                super::staff::decision(request, step.keyword == "approve")
            }
            "credit-award" => {
                let from = province(step.get("from").unwrap_or("51"))?;
                let at = LogTime(self.at.0 - step.get("age").map_or(Ok(0), duration_ms)?);
                self.foreign_ids += 1;
                let (new, order) = (AwardId::issue(at, from, self.foreign_ids), OrderId::issue(START, from, 1));
                Command::CreditAward(command::CreditAward {
                    award: *self.awards.entry(name.to_owned()).or_insert(new),
                    order,
                    msisdn: self.msisdn(step.need("winner")?)?,
                    amount: step.money("amount")?,
                    requested_kind: kind(step.get("kind").unwrap_or("virtual"))?,
                    epoch: self.epoch(step)?,
                })
            }
            "record-award" => Command::RecordAward(command::RecordAward {
                award: self.award_named(name),
                result: parse_result(step.name(1)?)?,
            }),
            _ => {
                let mut policy = AwardPolicy {
                    version: step.need("version")?.parse().map_err(|_| "version is a number")?,
                    ..self.state.award_policy().clone()
                };
                for (key, value) in &step.values {
                    match *key {
                        "version" => {}
                        "tax_free" => policy.tax_free_up_to = money(value)?,
                        "tax_ppm" => policy.tax_ppm = value.parse().map_err(|_| "tax_ppm is a number")?,
                        "approval" => policy.approval_from = money(value)?,
                        "fallback" => policy.fallback = value.split(',').map(kind).collect::<Result<_, _>>()?,
                        other => return Err(format!("the policy of awards has no {other}")),
                    }
                }
                Command::SetAwardPolicy(Box::new(policy))
            }
        })
    }

    fn award_named(&self, name: &str) -> AwardId {
        let unknown = AwardId::issue(LogTime(START.0 - 1), self.state.province(), 1);
        self.awards.get(name).copied().unwrap_or(unknown)
    }

    pub(super) fn see_award(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let award = self.state.award(self.award_named(step.name(0)?)).ok_or("there is no such award")?;
        for (key, value) in &step.values {
            match *key {
                "status" => same(key, award.status.name(), value)?,
                "tax" => same(key, award.tax, money(value)?)?,
                "net" => same(key, award.net(), money(value)?)?,
                other => return Err(format!("an award has no {other}")),
            }
        }
        Ok(())
    }

    pub(super) fn see_prize(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let id = self.award_named(step.name(0)?);
        let prize = self.state.prize(id).ok_or("there is no such prize")?;
        for (key, value) in &step.values {
            match *key {
                "status" => same(key, prize.status.name(), value)?,
                "waits" => {
                    same(key, self.state.prize_wait_reason(id).map_or("nothing", |waits| waits.name()), value)?;
                }
                "calls" => {
                    let calls = self.state.calls_about(Subject::Award(id));
                    let calls: Vec<_> =
                        calls.map(|call| format!("{}:{}", call.rail.name(), call.phase.name())).collect();
                    same(key, calls.join(",").as_str(), value)?;
                }
                other => return Err(format!("a prize has no {other}")),
            }
        }
        Ok(())
    }
}
