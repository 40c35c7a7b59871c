//! A link to a peer that a test can cut.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mpss_gateways::bank::iso8583::Message;
use mpss_gateways::bank::rail::BankLink;
use mpss_gateways::ismp::{IsmpLink, IsmpRequest, IsmpResponse};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::upp_account::{UppLink, UppRequest, UppResponse};
use mpss_runtime::BoxFuture;

/// A link that can be down.
pub(crate) struct SwitchableLink<L> {
    pub(crate) link: L,
    pub(crate) down: Arc<AtomicBool>,
}

impl<L: IsmpLink> IsmpLink for SwitchableLink<L> {
    fn exchange(&self, request: IsmpRequest, timeout: Duration) -> BoxFuture<'_, Result<IsmpResponse, ExchangeError>> {
        if self.down.load(Ordering::SeqCst) {
            return Box::pin(std::future::ready(Err(ExchangeError::NotSent)));
        }
        self.link.exchange(request, timeout)
    }
}

impl<L: UppLink> UppLink for SwitchableLink<L> {
    fn exchange(&self, request: UppRequest, timeout: Duration) -> BoxFuture<'_, Result<UppResponse, ExchangeError>> {
        if self.down.load(Ordering::SeqCst) {
            return Box::pin(std::future::ready(Err(ExchangeError::NotSent)));
        }
        self.link.exchange(request, timeout)
    }
}

impl<L: BankLink> BankLink for SwitchableLink<L> {
    fn exchange(&self, request: Message, timeout: Duration) -> BoxFuture<'_, Result<Message, ExchangeError>> {
        if self.down.load(Ordering::SeqCst) {
            return Box::pin(std::future::ready(Err(ExchangeError::NotSent)));
        }
        self.link.exchange(request, timeout)
    }

    fn late(&self) -> BoxFuture<'_, Message> {
        self.link.late()
    }
}
