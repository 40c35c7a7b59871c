//! Client certificate verification: webpki checks the chain, then this module checks the name.

use std::sync::Arc;

use mpss_domain::ProvinceId;
use mpss_runtime::NodeName;
use mpss_runtime::real::handshake::Client;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use crate::certificate::{BACKDATED, domain_of};
use crate::refusal::WrongName;

/// Returns the node that a certificate names. Only DNS names count, because a province's CA is constrained in no other
/// name type.
pub(crate) fn node_of(certificate: &CertificateDer<'_>) -> Result<NodeName, WrongName> {
    let certificate = webpki::EndEntityCert::try_from(certificate).map_err(|_| WrongName::NotANode)?;
    let mut nodes = certificate.valid_dns_names().filter_map(NodeName::parse);
    match (nodes.next(), nodes.next()) {
        (Some(node), None) => Ok(node),
        _ => Err(WrongName::NotANode),
    }
}

/// The kinds of client, other than nodes, that a province's CA certifies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientKind {
    /// A staff user, such as `mei.staff.44.mpss.internal`.
    Staff,
    /// A channel, such as `app.channel.44.mpss.internal`.
    Channel,
}

impl ClientKind {
    pub(crate) fn suffix(self, province: ProvinceId) -> String {
        format!(".{}.{}", if self == Self::Staff { "staff" } else { "channel" }, domain_of(province))
    }

    /// Returns the client of this kind and province that a verified certificate names.
    pub(crate) fn named_by(self, province: ProvinceId, certificate: &CertificateDer<'_>) -> Option<Client> {
        let read = webpki::EndEntityCert::try_from(certificate).ok()?;
        let name = read.valid_dns_names().find_map(|name| name.strip_suffix(&self.suffix(province)))?.into();
        let issued =
            x509_parser::parse_x509_certificate(certificate).ok()?.1.validity().not_before.timestamp() + BACKDATED;
        Some(Client { name, issued_ms: u64::try_from(issued).ok()? * 1_000 + 999 })
    }
}

/// Verifier that admits node certificates and rejects all others from the same CAs.
#[derive(Debug)]
pub(crate) struct NodeVerifier {
    pub(crate) chains: Arc<dyn ClientCertVerifier>,
    /// Code of the one province that is admitted; `None` for all.
    pub(crate) province: Option<u8>,
}

impl ClientCertVerifier for NodeVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verified = self.chains.verify_client_cert(certificate, intermediates, now)?;
        let node = node_of(certificate)?;
        if self.province.is_some_and(|province| province != node.province) {
            return Err(WrongName::OtherProvince.into());
        }
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.supported_verify_schemes()
    }
}
