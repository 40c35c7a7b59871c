//! Types for work orders.
