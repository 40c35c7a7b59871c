//! The scripted day, with one file per kind of scenario. Scenarios and steps always run in the same order.

use super::runner::DayRunner;
use crate::command_line::Failure;

mod accounts;
mod applications;
mod attacks;
mod awards;
mod by_phone;
mod catalogue;
mod crash;
mod customer_service;
mod day_end;
mod demo_products;
mod disk_damage;
mod external_accounts;
mod finance;
mod free_product;
mod purchases;
mod reassigned_number;
mod refusals;
mod returns;
mod sp_charges;
mod upp;
mod upp_wallet;

use demo_products::DemoProducts;

/// Time that the scenarios may take, in ms. Daily limits and the close need all of them on one business day.
const DURATION_MAX_MS: u64 = 10 * 60_000;

/// Runs all scenarios. The runner records unexpected results; an error ends the day, because later steps depend on the
/// failed one.
pub(crate) async fn run(runner: &mut DayRunner<'_>) -> Result<DemoProducts, Failure> {
    let now = runner.cluster.now();
    let last_day = now.plus_ms(DURATION_MAX_MS).business_day();
    if last_day > now.business_day() {
        runner.advance_to(last_day).await?;
    }
    let Some(products) = catalogue::set_up(runner).await? else {
        return Err(Failure::check("the products could not be published, so nothing can be bought"));
    };
    if runner.cluster.is_new() {
        Box::pin(finance::agree(runner, &products)).await?;
    }
    accounts::open(runner).await?;
    purchases::local(runner, &products).await?;
    let lounge = purchases::roaming(runner, &products).await?;
    let card = purchases::national(runner, &products).await?;
    purchases::transfer(runner).await?;
    Box::pin(by_phone::run(runner, &products)).await?;
    external_accounts::phone_bill(runner, &products).await?;
    external_accounts::bank(runner, &products).await?;
    external_accounts::default_and_closing(runner, &products).await?;
    upp::orders(runner).await?;
    Box::pin(upp_wallet::run(runner)).await?;
    Box::pin(free_product::run(runner, &products)).await?;
    applications::bill(runner, &products).await?;
    applications::cards(runner, &products).await?;
    applications::gate(runner, &products).await?;
    applications::tickets(runner, &products).await?;
    sp_charges::charges(runner, &products).await?;
    awards::run(runner, &products).await?;
    refusals::run(runner, &products).await?;
    returns::not_delivered(runner, &products).await?;
    returns::partial_refund(runner, lounge).await?;
    returns::frozen_account(runner, &products, card).await?;
    Box::pin(customer_service::run(runner, &products)).await?;
    reassigned_number::run(runner, &products).await?;
    attacks::run(runner, &products).await?;
    disk_damage::flipped_bits(runner).await?;
    crash::leader_killed(runner, &products).await?;
    Ok(products)
}

/// Closes the day and, if every step so far has passed, runs the following days until its settlements are paid.
pub(crate) async fn close(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    Box::pin(day_end::run(runner)).await?;
    if runner.violations().is_empty() {
        Box::pin(finance::run(runner, products)).await;
    }
    Ok(())
}
