//! Wraps the clients of a node, and names the requests that pass through them.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{Either, select};
use mpss_core::external::ExternalSystems;
use mpss_core::self_service::messages::ORDERS_PATH;
use mpss_domain::sms::receipt::ReceiptStatus;
use mpss_domain::{Msisdn, ProvinceId};
use mpss_gateways::NoResponse;
use mpss_gateways::bank::iso8583::{Message, Transaction};
use mpss_gateways::bank::rail::BankLink;
use mpss_gateways::ismp::{IsmpLink, IsmpOperation, IsmpRequest, IsmpResponse};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::recharge::{RechargeLink, RechargeOperation, RechargeRequest, RechargeResponse};
use mpss_gateways::smsc::{OutboundSms, SmsGateway};
use mpss_gateways::smsc_client::{CancelResult, InboundEvent, SmscClient, Submission, SubmissionFormat, SubmitResult};
use mpss_gateways::sp::{BillQuery, BillResponse, SpGateway, Webhook, WebhookKind, WebhookResult};
use mpss_gateways::upp::{UppWebhook, UppWebhooks};
use mpss_gateways::upp_account::{UppLink, UppOperation, UppRequest, UppResponse};
use mpss_routing::peer::PeerApi;
use mpss_routing::{PeerCall, PeerError, PeerReply, PeerTransport};
use mpss_runtime::{BoxFuture, Env, Spawner};
use tokio::sync::{Mutex, mpsc, watch};

use super::{Carriage, Interceptor, MessageKind, Route};
use crate::result::Party;

/// The timeout of a webhook or an SMS, whose client does not tell its own. It is the default of the settings.
const WEBHOOK_TIMEOUT: Duration = Duration::from_secs(5);
/// What the sender of a webhook gets after that time.
const TIMED_OUT: NoResponse = NoResponse::Status(504);

/// One process of a province.
#[derive(Clone)]
struct Sender {
    interceptor: Interceptor,
    province: ProvinceId,
    spawner: Arc<dyn Spawner>,
}

/// A client whose requests are intercepted.
struct Intercepted<T: ?Sized> {
    inner: Arc<T>,
    sender: Sender,
}

/// The link to the bank, which also carries responses after their timeout.
struct InterceptedBank {
    link: Intercepted<dyn BankLink>,
    late_sender: mpsc::UnboundedSender<Message>,
    late: Mutex<mpsc::UnboundedReceiver<Message>>,
}

impl Interceptor {
    /// Wraps the clients of a node of `province` that is about to start.
    pub fn install(&self, external: &mut ExternalSystems, province: ProvinceId, env: &Env) {
        let sender = Sender { interceptor: self.clone(), province, spawner: env.spawner.clone() };
        external.peers = Arc::new(sender.wrap(external.peers.clone()));
        external.sps = Arc::new(sender.wrap(external.sps.clone()));
        if let Some(sms) = &mut external.sms {
            *sms = Arc::new(sender.wrap(sms.clone()));
        }
        if let Some(connect) = external.smsc.take() {
            let sender = sender.clone();
            external.smsc = Some(Arc::new(move |env| Arc::new(sender.wrap(connect(env)))));
        }
        let rails = &mut external.rails;
        if let Some(webhooks) = &mut rails.upp_webhooks {
            *webhooks = Arc::new(sender.wrap(webhooks.clone()));
        }
        if let Some(rail) = &mut rails.ismp {
            *rail = Arc::new(rail.map_link(|link| Arc::new(sender.wrap(link))));
        }
        if let Some(rail) = &mut rails.upp {
            *rail = Arc::new(rail.map_link(|link| Arc::new(sender.wrap(link))));
        }
        if let Some(rail) = &mut rails.recharge {
            *rail = Arc::new(rail.map_link(|link| Arc::new(sender.wrap(link))));
        }
        if let Some(rail) = &mut rails.bank {
            let (late_sender, late) = mpsc::unbounded_channel();
            let late = Mutex::new(late);
            *rail = Arc::new(
                rail.map_link(|link| Arc::new(InterceptedBank { link: sender.wrap(link), late_sender, late })),
            );
        }
    }
}

impl Sender {
    fn wrap<T: ?Sized>(&self, inner: Arc<T>) -> Intercepted<T> {
        Intercepted { inner, sender: self.clone() }
    }
}

impl<T: ?Sized + Send + Sync + 'static> Intercepted<T> {
    /// Returns the carriage of a request that `send` makes once.
    fn carriage<R, E>(
        &self,
        timeout: Duration,
        send: impl Fn(&T) -> BoxFuture<'_, Result<R, E>> + Send + Sync + 'static,
    ) -> Carriage<'static, R, E> {
        let shared = Arc::new((self.inner.clone(), send));
        let send = move || -> BoxFuture<'static, _> {
            let shared = shared.clone();
            Box::pin(async move { shared.1(&shared.0).await })
        };
        Carriage { send: Box::new(send), late: Box::new(|_| ()), timeout }
    }

    /// Sends a request. Returns `timed_out` if a rule keeps the response away.
    fn carry<R: Send + 'static, E: Send + 'static>(
        &self,
        kind: MessageKind,
        to: Party,
        carriage: Carriage<'static, R, E>,
        timed_out: E,
    ) -> BoxFuture<'_, Result<R, E>> {
        let Sender { interceptor, province, spawner } = &self.sender;
        let route = Route { kind, from: Party::province(*province), to };
        let spawn = |task| drop(spawner.spawn("intercepted request", task));
        Box::pin(async move { interceptor.carry(route, carriage, spawn).await.unwrap_or(Err(timed_out)) })
    }
}

/// Returns the kind of a request to another province; `None` for reads and background work.
fn kind_of_call(api: PeerApi, call: &PeerCall) -> Option<MessageKind> {
    let is_read = call.method == "GET";
    if api == PeerApi::Public {
        return (!is_read).then_some(MessageKind::Forwarded);
    }
    let segments: Vec<&str> = call.path.strip_prefix("/peer/v1/")?.split('/').collect();
    Some(match segments[..] {
        ["payments"] => MessageKind::Payment,
        ["payments", _] if is_read => MessageKind::Query,
        ["payments", _, "capture"] => MessageKind::Capture,
        ["payments", _, "reversal"] => MessageKind::Reversal,
        ["payments", _, "refunds"] => MessageKind::Refund,
        ["transfers"] => MessageKind::Transfer,
        ["awards"] => MessageKind::Award,
        _ if call.path == ORDERS_PATH => MessageKind::PhoneOrder,
        _ => return None,
    })
}

impl PeerTransport for Intercepted<dyn PeerTransport> {
    fn call(
        &self,
        province: ProvinceId,
        api: PeerApi,
        call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        let Some(kind) = kind_of_call(api, &call) else { return self.inner.call(province, api, call, deadline) };
        let carriage = self.carriage(deadline, move |peers| peers.call(province, api, call.clone(), deadline));
        self.carry(kind, Party::province(province), carriage, PeerError::Unknown(province))
    }
}

impl BankLink for InterceptedBank {
    fn exchange(&self, request: Message, timeout: Duration) -> BoxFuture<'_, Result<Message, ExchangeError>> {
        use Transaction as T;
        let kind = match request.transaction() {
            _ if request.kind().is_reversal() => MessageKind::BankReversal,
            Some(T::Purchase | T::PreAuthorization) => MessageKind::BankPayment,
            Some(T::Completion | T::CompletionAdvice) => MessageKind::BankCapture,
            Some(T::PurchaseVoid | T::PreAuthorizationVoid | T::CompletionVoid) => MessageKind::BankReversal,
            Some(T::Refund | T::Payout | T::PayoutConfirmation) => MessageKind::BankCredit,
            Some(T::BalanceQuery | T::Entrust | T::EntrustCancel | T::AccountVerification) | None => {
                MessageKind::BankLookup
            }
        };
        let late_sender = self.late_sender.clone();
        let carriage = Carriage {
            late: Box::new(move |response| drop(late_sender.send(response))),
            ..self.link.carriage(timeout, move |link| link.exchange(request.clone(), timeout))
        };
        self.link.carry(kind, Party::Bank, carriage, ExchangeError::Unknown)
    }

    fn late(&self) -> BoxFuture<'_, Message> {
        Box::pin(async {
            let intercepted = Box::pin(async { self.late.lock().await.recv().await.expect("the link has a sender") });
            let (Either::Left((response, _)) | Either::Right((response, _))) =
                select(self.link.inner.late(), intercepted as BoxFuture<'_, Message>).await;
            response
        })
    }

    fn is_signed_on(&self) -> bool {
        self.link.inner.is_signed_on()
    }
}

impl IsmpLink for Intercepted<dyn IsmpLink> {
    fn exchange(&self, request: IsmpRequest, timeout: Duration) -> BoxFuture<'_, Result<IsmpResponse, ExchangeError>> {
        let kind = match &request {
            IsmpRequest::Call(call) => match call.operation {
                IsmpOperation::Reserve | IsmpOperation::CorporateDebit => MessageKind::IsmpPayment,
                IsmpOperation::Confirm => MessageKind::IsmpCapture,
                IsmpOperation::Cancel => MessageKind::IsmpReversal,
                IsmpOperation::Credit | IsmpOperation::CorporateCredit => MessageKind::IsmpCredit,
            },
            IsmpRequest::Query(_) => MessageKind::IsmpQuery,
            IsmpRequest::Line(_) | IsmpRequest::Location(_) | IsmpRequest::FamilyPlans(_) => MessageKind::IsmpLookup,
        };
        let carriage = self.carriage(timeout, move |link| link.exchange(request.clone(), timeout));
        self.carry(kind, Party::Ismp, carriage, ExchangeError::Unknown)
    }
}

impl UppLink for Intercepted<dyn UppLink> {
    fn exchange(&self, request: UppRequest, timeout: Duration) -> BoxFuture<'_, Result<UppResponse, ExchangeError>> {
        let kind = match &request {
            UppRequest::Call(call) => match call.operation {
                UppOperation::Reserve => MessageKind::UppPayment,
                UppOperation::Capture => MessageKind::UppCapture,
                UppOperation::Release | UppOperation::Reverse => MessageKind::UppReversal,
                UppOperation::Credit => MessageKind::UppCredit,
            },
            UppRequest::Query(_) => MessageKind::UppQuery,
            UppRequest::Account(_) => MessageKind::UppLookup,
        };
        let carriage = self.carriage(timeout, move |link| link.exchange(request.clone(), timeout));
        self.carry(kind, Party::Upp, carriage, ExchangeError::Unknown)
    }
}

impl RechargeLink for Intercepted<dyn RechargeLink> {
    fn exchange(
        &self,
        request: RechargeRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<RechargeResponse, ExchangeError>> {
        let kind = match &request {
            RechargeRequest::Call(call) => match call.operation {
                RechargeOperation::SetAside => MessageKind::RechargePayment,
                RechargeOperation::Use => MessageKind::RechargeCapture,
                RechargeOperation::Release => MessageKind::RechargeReversal,
            },
            RechargeRequest::Query(_) => MessageKind::RechargeQuery,
        };
        let carriage = self.carriage(timeout, move |link| link.exchange(request.clone(), timeout));
        self.carry(kind, Party::RechargePlatform, carriage, ExchangeError::Unknown)
    }
}

impl UppWebhooks for Intercepted<dyn UppWebhooks> {
    fn notify(&self, webhook: UppWebhook, at_ms: u64) -> BoxFuture<'_, Result<(), NoResponse>> {
        let carriage = self.carriage(WEBHOOK_TIMEOUT, move |upp| upp.notify(webhook.clone(), at_ms));
        self.carry(MessageKind::UppWebhook, Party::Upp, carriage, TIMED_OUT)
    }
}

impl SpGateway for Intercepted<dyn SpGateway> {
    fn notify<'a>(
        &'a self,
        url: &'a str,
        webhooks: Vec<Webhook>,
    ) -> BoxFuture<'a, Result<Vec<WebhookResult>, NoResponse>> {
        let delivers = webhooks.iter().any(|webhook| webhook.kind == WebhookKind::Deliver);
        let kind = if delivers { MessageKind::SpDeliver } else { MessageKind::SpCancel };
        let url = url.to_owned();
        let carriage = self.carriage(WEBHOOK_TIMEOUT, move |sps| {
            let url = url.clone();
            let webhooks = webhooks.clone();
            Box::pin(async move { sps.notify(&url, webhooks).await })
        });
        self.carry(kind, Party::Sp, carriage, TIMED_OUT)
    }

    fn bill<'a>(&'a self, url: &'a str, query: BillQuery) -> BoxFuture<'a, Result<BillResponse, NoResponse>> {
        self.inner.bill(url, query)
    }
}

impl SmsGateway for Intercepted<dyn SmsGateway> {
    fn send(&self, messages: Vec<OutboundSms>) -> BoxFuture<'_, Result<Vec<String>, NoResponse>> {
        let carriage = self.carriage(WEBHOOK_TIMEOUT, move |gateway| gateway.send(messages.clone()));
        self.carry(MessageKind::Sms, Party::Smsc, carriage, TIMED_OUT)
    }
}

impl SmscClient for Intercepted<dyn SmscClient> {
    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>> {
        let carriage = self.carriage(WEBHOOK_TIMEOUT, move |session| session.submit(submission.clone()));
        self.carry(MessageKind::Sms, Party::Smsc, carriage, ExchangeError::Unknown)
    }

    fn format(&self) -> SubmissionFormat {
        self.inner.format()
    }

    fn window(&self) -> Option<usize> {
        self.inner.window()
    }

    fn clock_lag_ms(&self) -> u64 {
        self.inner.clock_lag_ms()
    }

    fn cancel(&self, source: String, to: Msisdn) -> BoxFuture<'_, Result<CancelResult, ExchangeError>> {
        self.inner.cancel(source, to)
    }

    fn query(&self, source: String, message: String) -> BoxFuture<'_, Result<ReceiptStatus, ExchangeError>> {
        self.inner.query(source, message)
    }

    fn next(&self) -> BoxFuture<'_, InboundEvent> {
        self.inner.next()
    }

    fn connected_since(&self) -> watch::Receiver<Option<Duration>> {
        self.inner.connected_since()
    }
}
