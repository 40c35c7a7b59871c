//! A link to a peer that a test can cut.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mpss_gateways::bank::iso8583::Message;
use mpss_gateways::bank::rail::BankLink;
use mpss_gateways::ismp::{IsmpLink, IsmpReply, IsmpRequest};
use mpss_gateways::rail::Lost;
use mpss_gateways::upp_account::{UppLink, UppReply, UppRequest};
use mpss_runtime::BoxFuture;

/// A link that can be down.
pub(crate) struct MayBeDown<L> {
    pub(crate) link: L,
    pub(crate) down: Arc<AtomicBool>,
}

impl<L: IsmpLink> IsmpLink for MayBeDown<L> {
    fn exchange(&self, request: IsmpRequest, patience: Duration) -> BoxFuture<'_, Result<IsmpReply, Lost>> {
        if self.down.load(Ordering::SeqCst) {
            return Box::pin(std::future::ready(Err(Lost::NotSent)));
        }
        self.link.exchange(request, patience)
    }
}

impl<L: UppLink> UppLink for MayBeDown<L> {
    fn exchange(&self, request: UppRequest, patience: Duration) -> BoxFuture<'_, Result<UppReply, Lost>> {
        if self.down.load(Ordering::SeqCst) {
            return Box::pin(std::future::ready(Err(Lost::NotSent)));
        }
        self.link.exchange(request, patience)
    }
}

impl<L: BankLink> BankLink for MayBeDown<L> {
    fn exchange(&self, request: Message, patience: Duration) -> BoxFuture<'_, Result<Message, Lost>> {
        if self.down.load(Ordering::SeqCst) {
            return Box::pin(std::future::ready(Err(Lost::NotSent)));
        }
        self.link.exchange(request, patience)
    }

    fn late(&self) -> BoxFuture<'_, Message> {
        self.link.late()
    }
}
