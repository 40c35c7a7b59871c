//! Types for the overview of a subscriber and for rejected purchases.
