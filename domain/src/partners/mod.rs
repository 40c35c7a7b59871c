//! Admission control for partners (`docs/decisions/0414-partner-admission.md`).

pub(crate) mod admission;
pub(crate) mod queue;
