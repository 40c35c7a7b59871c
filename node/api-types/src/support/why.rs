//! The explanation of an order: one sentence, the next step, and the timeline.
