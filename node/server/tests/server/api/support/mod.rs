//! Tests of customer service.

mod delegation;
mod disputes;
mod order_actions;
mod recovery;
mod subscriber_view;
mod why;
mod work_orders;
