//! The reservation of disk space for a customer's upload.

use serde::{Deserialize, Serialize};

use crate::base::refusal::Refusal;
use crate::quotas::{Owner, Quota};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::work_orders::Customer;

/// Command that counts an upload before its bytes are written. The log orders concurrent uploads at all nodes.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct ReserveUpload {
    /// The sender.
    pub by: Customer,
    /// The size, in MiB.
    pub mib: u32,
}

/// Takes the size of an upload from its sender's quotas.
///
/// # Errors
/// [`Refusal::QuotaExceeded`].
pub(crate) fn reserve_upload(
    state: &mut State,
    &ReserveUpload { by, mib }: &ReserveUpload,
) -> Result<Outcome, Refusal> {
    match by {
        // SPs share no quota, so that others cannot use up the room for an SP's evidence in a dispute.
        Customer::Merchant(sp) => Quota::SpUploads.take(state, Owner::Sp(sp), mib)?,
        Customer::Subscriber(msisdn) => {
            Quota::SubscriberUploads.check(state, Owner::Subscriber(msisdn), mib)?;
            Quota::AllSubscriberUploads.take(state, Owner::AllSubscribers, mib)?;
            Quota::SubscriberUploads.count(state, Owner::Subscriber(msisdn), mib);
        }
    }
    Ok(Outcome::Done)
}
