//! Types for the actions that staff can take on an order, and for refunds of an incident.
