//! Construction of the clients of external systems. The settings were validated when they were loaded.

use std::sync::Arc;
use std::time::Duration;

use mpss_config::{Partner, RailSettings, Settings};
use mpss_core::context::StartupError;
use mpss_core::external::{BankClients, ExternalSystems, Rails};
use mpss_gateways::bank::link::{BankLinkOptions, TcpBankLink};
use mpss_gateways::bank::rail::{Acquirer, BankRail};
use mpss_gateways::bank::webhooks::HttpBankWebhooks;
use mpss_gateways::bank::wire::Wire;
use mpss_gateways::diameter::link::{DiameterLinkOptions, TcpDiameterLink};
use mpss_gateways::diameter::rail::{OcsOptions, OcsRail};
use mpss_gateways::diameter::request::Dialect;
use mpss_gateways::identity::HttpIdentity;
use mpss_gateways::isag_sms::{IsagSms, IsagSmsOptions};
use mpss_gateways::ismp::{HttpIsmp, IsmpRail};
use mpss_gateways::recharge::{HttpRecharge, RechargeRail};
use mpss_gateways::sms_link::link::LinkOptions;
use mpss_gateways::smsc::{HttpSmsGateway, SmsGateway};
use mpss_gateways::smsc_client::SmscConnector;
use mpss_gateways::sp::HttpSpGateway;
use mpss_gateways::tls::{ClientTls, PartnerTls};
use mpss_gateways::upp::HttpUppWebhooks;
use mpss_gateways::upp_account::{HttpUppAccounts, UppRail};
use mpss_gateways::webhook_policy::WebhookPolicy;
use mpss_gateways::webhook_signing::WebhookSigner;
use mpss_gateways::{smgp, smpp};
use mpss_routing::HttpPeers;
use mpss_runtime::Env;
use mpss_runtime::real::TokioClock;
use mpss_secrets::card_cipher::CardCipher;

use super::{NodeError, NodeTls};

/// Creates the clients of the bank that `rails` describes.
fn bank(settings: &Settings, rails: &RailSettings, env: &Env, tls: &ClientTls) -> Result<BankClients, NodeError> {
    let mut bank = BankClients::default();
    if !rails.bank_address.is_empty() {
        let acquirer = Acquirer::of(rails)?;
        let options = BankLinkOptions {
            address: rails.bank_address.clone(),
            tls: tls.clone(),
            institution: acquirer.institution.clone(),
            in_flight_max: rails.bank_in_flight_max,
            connect_timeout: ms(rails.bank_connect_timeout_ms),
            echo_interval: ms(rails.bank_echo_interval_ms),
            reconnect_min: ms(rails.bank_reconnect_min_ms),
            reconnect_max: ms(rails.bank_reconnect_max_ms),
        };
        let line = TcpBankLink::spawn(options, Arc::new(Wire::of(rails)?), env);
        bank.rail = Some(Arc::new(BankRail::new(Arc::new(line), acquirer)));
    }
    if !rails.bank_inbound_key.is_empty() {
        let key = hex::decode(&rails.bank_inbound_key).expect("loaded settings have a key in hex");
        if !rails.bank_webhook_url.is_empty() {
            let timeout = ms(settings.outbox.request_timeout_ms);
            let webhooks = HttpBankWebhooks::new(&rails.bank_webhook_url, key.clone(), timeout, tls);
            bank.webhooks = Some(Arc::new(webhooks.map_err(StartupError::no_client)?));
        }
        bank.inbound_key = Some(key.into());
    }
    Ok(bank)
}

/// Creates the configured payment rails.
fn rails(settings: &Settings, env: &Env, tls: &PartnerTls) -> Result<Rails, NodeError> {
    let rails = &settings.rails;
    let mut configured = Rails::default();
    if !rails.ismp_url.is_empty() {
        let http = HttpIsmp::new(&rails.ismp_url, &tls.of(Partner::Ismp)).map_err(StartupError::no_client)?;
        configured.ismp = Some(Arc::new(IsmpRail::new(Arc::new(http))));
    }
    if settings.ocs.is_used() {
        let link = TcpDiameterLink::spawn(DiameterLinkOptions::of(settings, tls.of(Partner::Ocs)), env);
        let options = OcsOptions { dialect: Dialect::of(settings), clock: env.clock.clone() };
        configured.ocs = Some(Arc::new(OcsRail::new(Arc::new(link), options)));
    }
    if let (false, Some(cipher)) = (settings.recharge.url.is_empty(), CardCipher::of(settings)) {
        let http =
            HttpRecharge::new(&settings.recharge.url, &tls.of(Partner::Recharge)).map_err(StartupError::no_client)?;
        configured.recharge = Some(Arc::new(RechargeRail::new(Arc::new(http), cipher)));
    }
    if !settings.identity.url.is_empty() {
        let http =
            HttpIdentity::new(&settings.identity.url, &tls.of(Partner::Identity)).map_err(StartupError::no_client)?;
        configured.identity = Some(Arc::new(http));
    }
    let first = bank(settings, rails, env, &tls.of(Partner::Bank))?;
    (configured.bank, configured.bank_webhooks, configured.bank_inbound_key) =
        (first.rail, first.webhooks, first.inbound_key);
    for (name, section) in settings.named_banks() {
        let mut named = bank(settings, &section.rails, env, &tls.of(Partner::NamedBank(name))).map_err(|error| {
            let reason = error.to_string().replace("rails.bank_", "");
            StartupError::Io { context: format!("section banks.{name}"), source: std::io::Error::other(reason) }
        })?;
        named.card_prefixes.clone_from(&section.card_prefixes);
        named.other_inbound_key =
            hex::decode(&section.other_inbound_key).ok().filter(|key| !key.is_empty()).map(Arc::from);
        Arc::make_mut(&mut configured.named_banks).insert(name, named);
    }
    if let Some(key) = settings.upp.inbound_key_bytes() {
        if !settings.upp.webhook_url.is_empty() {
            let timeout = ms(settings.outbox.request_timeout_ms);
            let webhooks =
                HttpUppWebhooks::new(&settings.upp.webhook_url, key.to_vec(), timeout, &tls.of(Partner::Upp));
            configured.upp_webhooks = Some(Arc::new(webhooks.map_err(StartupError::no_client)?));
        }
        if !settings.upp.account_url.is_empty() {
            let http =
                HttpUppAccounts::new(&settings.upp.account_url, key.to_vec(), env.clock.clone(), &tls.of(Partner::Upp));
            configured.upp = Some(Arc::new(UppRail::new(Arc::new(http.map_err(StartupError::no_client)?))));
        }
        configured.upp_inbound_key = Some(key.as_slice().into());
    }
    Ok(configured)
}

/// Creates the configured clients.
///
/// # Errors
/// [`StartupError::Io`] if an HTTP client cannot be created, and [`NodeError::Tls`] for an unusable CA file.
pub(super) fn external_systems(
    settings: &Settings,
    env: &Env,
    tls: &NodeTls,
) -> Result<(ExternalSystems, Arc<HttpPeers>), NodeError> {
    let provinces = settings.other_provinces().into_iter().map(|(province, urls)| (province, urls.peer_urls.clone()));
    let partner_tls = tls.with_partners(settings)?;
    let outbox = &settings.outbox;
    let timeout = ms(outbox.request_timeout_ms);
    let mut sms: Option<Arc<dyn SmsGateway>> = None;
    if !outbox.sms_url.is_empty() {
        let http = HttpSmsGateway::new(&outbox.sms_url, timeout, &partner_tls.of(Partner::Smsc));
        sms = Some(Arc::new(http.map_err(StartupError::no_client)?));
    }
    let signer = mpss_secrets::platform_keys::signer(&settings.sp).map_err(|error| StartupError::Io {
        context: "setting sp.webhook_key".into(),
        source: std::io::Error::other(error),
    })?;
    let signing = signer.map(|signer| WebhookSigner::new(signer, env.clone()));
    let sps = HttpSpGateway::new(timeout, signing, WebhookPolicy::of(settings), &partner_tls.of(Partner::Sp));
    let sps = Arc::new(sps.map_err(StartupError::no_client)?);
    let nodes = tls.link();
    let peers = HttpPeers::over(nodes.clone(), Arc::new(TokioClock::new()), provinces.collect());
    let peers = Arc::new(peers.with_batches(env.spawner.clone()));
    let rails = rails(settings, env, &partner_tls)?;
    let smsc = smsc_of(settings, &partner_tls).map_err(StartupError::no_client)?;
    Ok((
        ExternalSystems {
            peers: peers.clone(),
            nodes,
            sms,
            smsc,
            sps,
            partner_tls,
            rails,
            observer: None,
            certificates: tls.certificates(),
        },
        peers,
    ))
}

/// Returns the factory of the SMS link with delivery receipts, if one is configured: the ISAG, SMGP or SMPP.
fn smsc_of(settings: &Settings, tls: &PartnerTls) -> Result<Option<SmscConnector>, reqwest::Error> {
    if settings.isag_sms.is_used() {
        let options = IsagSmsOptions::of(&settings.isag_sms);
        let client = tls.of(Partner::Isag).http(ms(settings.isag_sms.response_timeout_ms)).build()?;
        return Ok(Some(Arc::new(move |env: &Env| {
            Arc::new(IsagSms::new(client.clone(), options.clone(), Arc::clone(&env.clock)))
        })));
    }
    let link = &settings.smpp;
    let options = |address: &str| LinkOptions {
        address: address.to_owned(),
        tls: tls.of(Partner::Smsc),
        binds: link.binds,
        window: link.window,
        response_timeout: ms(link.response_timeout_ms),
        connect_timeout: ms(link.connect_timeout_ms),
        keepalive: ms(link.enquire_link_ms),
        reconnect_min: ms(link.reconnect_min_ms),
        reconnect_max: ms(link.reconnect_max_ms),
    };
    if settings.smgp.is_used() {
        let options = options(&settings.smgp.address);
        let identity = smgp::link::Identity {
            client_id: settings.smgp.hashed_client_id(),
            secret: settings.smgp.secret(),
            needs_authenticator: settings.smgp.needs_authenticator(),
            service_id: settings.smgp.service_id.clone(),
            enterprise_code: settings.smgp.enterprise_code.clone(),
            validity_s: link.validity_s,
        };
        return Ok(Some(Arc::new(move |env: &Env| smgp::link::connect(options.clone(), identity.clone(), env))));
    }
    if link.address.is_empty() {
        return Ok(None);
    }
    let options = options(&link.address);
    let identity = smpp::wire::Identity {
        system_id: link.system_id.clone(),
        password: link.password(),
        system_type: link.system_type.clone(),
        service_type: link.service_type.clone(),
        source: (link.source_ton, link.source_npi),
        destination: (link.destination_ton, link.destination_npi),
        prefix: link.destination_prefix.clone(),
        validity_s: link.validity_s,
    };
    Ok(Some(Arc::new(move |env: &Env| smpp::link::connect(options.clone(), identity.clone(), env))))
}

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

#[cfg(test)]
mod tests;
