//! Construction of the clients of external systems. The settings were validated when they were loaded.

use std::sync::Arc;
use std::time::Duration;

use mpss_config::Settings;
use mpss_core::context::StartupError;
use mpss_core::outside::{Outside, Rails};
use mpss_gateways::bank::link::{LineOptions, TcpBankLine};
use mpss_gateways::bank::notices::HttpBankNotices;
use mpss_gateways::bank::rail::{Acquirer, BankRail};
use mpss_gateways::bank::wire::Wire;
use mpss_gateways::isag_texts::{self, IsagTextOptions, IsagTexts};
use mpss_gateways::ismp::{HttpIsmp, IsmpRail};
use mpss_gateways::message_centre::OpenCentre;
use mpss_gateways::notice_signing::NoticeSigning;
use mpss_gateways::recharge::{HttpRecharge, RechargeRail};
use mpss_gateways::smpp::link::{LinkOptions, SmppLink};
use mpss_gateways::smpp::wire::Identity;
use mpss_gateways::smsc::{HttpSmsGateway, SmsGateway};
use mpss_gateways::sp::HttpSpGateway;
use mpss_gateways::upp::HttpUppNotices;
use mpss_gateways::upp_account::{HttpUppAccounts, UppRail};
use mpss_routing::HttpPeers;
use mpss_runtime::Seams;
use mpss_runtime::real::TokioClock;
use mpss_secrets::card_cipher::CardCipher;

use super::{NodeError, NodeTls};

/// Creates the configured payment rails.
fn rails(settings: &Settings, seams: &Seams) -> Result<Rails, NodeError> {
    let rails = &settings.rails;
    let mut made = Rails::default();
    if !rails.ismp_url.is_empty() {
        let http = HttpIsmp::new(&rails.ismp_url).map_err(StartupError::no_client)?;
        made.ismp = Some(Arc::new(IsmpRail::new(Arc::new(http))));
    }
    if let (false, Some(cipher)) = (settings.recharge.url.is_empty(), CardCipher::of(settings)) {
        let http = HttpRecharge::new(&settings.recharge.url).map_err(StartupError::no_client)?;
        made.recharge = Some(Arc::new(RechargeRail::new(Arc::new(http), cipher)));
    }
    if !rails.bank_address.is_empty() {
        let acquirer = Acquirer::of(rails)?;
        let options = LineOptions {
            address: rails.bank_address.clone(),
            institution: acquirer.institution.clone(),
            in_flight_max: rails.bank_in_flight_max,
            connect_deadline: ms(rails.bank_connect_deadline_ms),
            line_test: ms(rails.bank_line_test_ms),
            reconnect_min: ms(rails.bank_reconnect_min_ms),
            reconnect_max: ms(rails.bank_reconnect_max_ms),
        };
        let line = TcpBankLine::keep(options, Arc::new(Wire::of(rails)?), seams);
        made.bank = Some(Arc::new(BankRail::new(Arc::new(line), acquirer)));
    }
    if !rails.bank_door_key.is_empty() {
        let key = hex::decode(&rails.bank_door_key).expect("loaded settings have a key in hex");
        if !rails.bank_notice_url.is_empty() {
            let deadline = ms(settings.outbox.request_deadline_ms);
            let notices = HttpBankNotices::new(&rails.bank_notice_url, key.clone(), deadline);
            made.bank_notices = Some(Arc::new(notices.map_err(StartupError::no_client)?));
        }
        made.bank_door_key = Some(key.into());
    }
    if let Some(key) = settings.upp.door_key_bytes() {
        if !settings.upp.notice_url.is_empty() {
            let deadline = ms(settings.outbox.request_deadline_ms);
            let notices = HttpUppNotices::new(&settings.upp.notice_url, key.to_vec(), deadline);
            made.upp_notices = Some(Arc::new(notices.map_err(StartupError::no_client)?));
        }
        if !settings.upp.account_url.is_empty() {
            let http = HttpUppAccounts::new(&settings.upp.account_url, key.to_vec(), seams.clock.clone());
            made.upp = Some(Arc::new(UppRail::new(Arc::new(http.map_err(StartupError::no_client)?))));
        }
        made.upp_door_key = Some(key.as_slice().into());
    }
    Ok(made)
}

/// Creates the configured clients.
///
/// # Errors
/// [`StartupError::Io`] if an HTTP client cannot be created.
pub(super) fn outside(
    settings: &Settings,
    seams: &Seams,
    tls: &NodeTls,
) -> Result<(Outside, Arc<HttpPeers>), NodeError> {
    let provinces = settings.other_provinces().into_iter().map(|(province, urls)| (province, urls.peer_urls.clone()));
    let outbox = &settings.outbox;
    let deadline = ms(outbox.request_deadline_ms);
    let mut sms: Option<Arc<dyn SmsGateway>> = None;
    if !outbox.sms_url.is_empty() {
        sms = Some(Arc::new(HttpSmsGateway::new(&outbox.sms_url, deadline).map_err(StartupError::no_client)?));
    }
    let signer = mpss_secrets::platform_keys::signer(&settings.sp).map_err(|error| StartupError::Io {
        what: "setting sp.notice_key".into(),
        source: std::io::Error::other(error),
    })?;
    let signing = signer.map(|signer| NoticeSigning::new(signer, seams.clone()));
    let sps = Arc::new(HttpSpGateway::new(deadline, signing).map_err(StartupError::no_client)?);
    let nodes = tls.link();
    let peers = Arc::new(HttpPeers::over(nodes.clone(), Arc::new(TokioClock::new()), provinces.collect()));
    let rails = rails(settings, seams)?;
    let centre = centre_of(settings).map_err(StartupError::no_client)?;
    Ok((
        Outside {
            peers: peers.clone(),
            nodes,
            sms,
            centre,
            sps,
            rails,
            observer: None,
            certificates: tls.certificates(),
        },
        peers,
    ))
}

/// Returns the factory of the SMS link with delivery receipts, if one is configured: the ISAG, or an SMSC over SMPP.
fn centre_of(settings: &Settings) -> Result<Option<OpenCentre>, reqwest::Error> {
    if settings.isag_texts.is_used() {
        let options = IsagTextOptions::of(&settings.isag_texts);
        let client = isag_texts::client(ms(settings.isag_texts.answer_deadline_ms))?;
        return Ok(Some(Arc::new(move |seams: &Seams| {
            Arc::new(IsagTexts::new(client.clone(), options.clone(), Arc::clone(&seams.clock)))
        })));
    }
    let smpp = &settings.smpp;
    if smpp.address.is_empty() {
        return Ok(None);
    }
    let options = LinkOptions {
        address: smpp.address.clone(),
        identity: Identity {
            system_id: smpp.system_id.clone(),
            password: smpp.password(),
            system_type: smpp.system_type.clone(),
            service_type: smpp.service_type.clone(),
            source: (smpp.source_ton, smpp.source_npi),
            destination: (smpp.destination_ton, smpp.destination_npi),
            prefix: smpp.destination_prefix.clone(),
            validity_s: smpp.validity_s,
        },
        window: smpp.window,
        answer_deadline: ms(smpp.answer_deadline_ms),
        connect_deadline: ms(smpp.connect_deadline_ms),
        enquire: ms(smpp.enquire_link_ms),
        reconnect_min: ms(smpp.reconnect_min_ms),
        reconnect_max: ms(smpp.reconnect_max_ms),
    };
    Ok(Some(Arc::new(move |seams: &Seams| Arc::new(SmppLink::keep(options.clone(), seams)))))
}

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}
