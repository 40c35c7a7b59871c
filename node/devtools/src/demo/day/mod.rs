//! The scripted day, with one file per kind of scenario. Scenarios and steps always run in the same order.

use super::stage::Stage;
use crate::command_line::Failure;

mod accounts;
mod applications;
mod asked;
mod awards;
mod crash;
pub(super) mod day_end;
mod goods;
mod outside;
mod purchases;
mod refusals;
mod returns;
mod shelf;
mod upp;

/// Runs all scenarios. The runner records unexpected results; an error ends the day, because later steps depend on the
/// failed one.
pub(crate) async fn play(stage: &mut Stage<'_>) -> Result<(), Failure> {
    let Some(shelf) = goods::set_up(stage).await? else {
        return Err(Failure::check("the products could not be published, so nothing can be bought"));
    };
    accounts::open(stage).await?;
    purchases::local(stage, &shelf).await?;
    let lounge = purchases::roaming(stage, &shelf).await?;
    let card = purchases::national(stage, &shelf).await?;
    purchases::transfer(stage).await?;
    outside::phone_bill(stage, &shelf).await?;
    outside::bank(stage, &shelf).await?;
    upp::orders(stage).await?;
    applications::bill(stage, &shelf).await?;
    applications::cards(stage, &shelf).await?;
    applications::gate(stage, &shelf).await?;
    applications::tickets(stage, &shelf).await?;
    asked::charges(stage, &shelf).await?;
    awards::play(stage, &shelf).await?;
    refusals::play(stage, &shelf).await?;
    returns::not_delivered(stage, &shelf).await?;
    returns::partial_refund(stage, lounge).await?;
    returns::frozen_account(stage, &shelf, card).await?;
    crash::leader_killed(stage, &shelf).await
}
