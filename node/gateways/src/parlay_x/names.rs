//! XML namespaces of Parlay X and of China Telecom's profile of it (CTCC), which follow the same pattern.

/// The organisation that defines the namespaces.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Family {
    /// ETSI and 3GPP.
    ParlayX,
    /// China Telecom.
    Ctcc,
}

/// Version of the interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Version {
    /// 2.0.
    V2_0,
    /// 2.1, the version of most WSDL served here.
    V2_1,
    /// 2.2, the version of the ETSI SMS WSDL served here.
    V2_2,
    /// 3.1.
    V3_1,
}

/// An interface of Parlay X.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Interface {
    /// Charges and refunds.
    AmountCharging,
    /// Charges against a reservation.
    ReserveAmountCharging,
    /// Outbound SMS.
    SendSms,
    /// Delivery receipts and inbound SMS, pushed by the ISAG.
    SmsNotification,
}

/// The set of namespaces used by a request and its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Namespaces {
    /// The organisation that defines the namespaces.
    pub family: Family,
    /// Version of the interface.
    pub version: Version,
}

/// Namespace of China Telecom's common types, including the SOAP headers.
pub const CTCC_COMMON: &str = "http://www.chinatelecom.com.cn/schema/ctcc/common/v2_1";

impl Family {
    /// All families.
    pub const ALL: [Self; 2] = [Self::ParlayX, Self::Ctcc];

    /// Returns the family's name as used in URL paths and namespaces.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ParlayX => "parlayx",
            Self::Ctcc => "ctcc",
        }
    }

    const fn authority(self) -> &'static str {
        match self {
            Self::ParlayX => "http://www.csapi.org",
            Self::Ctcc => "http://www.chinatelecom.com.cn",
        }
    }
}

impl Version {
    const ALL: [Self; 4] = [Self::V2_0, Self::V2_1, Self::V2_2, Self::V3_1];

    const fn name(self) -> &'static str {
        match self {
            Self::V2_0 => "v2_0",
            Self::V2_1 => "v2_1",
            Self::V2_2 => "v2_2",
            Self::V3_1 => "v3_1",
        }
    }
}

impl Interface {
    /// All interfaces.
    pub const ALL: [Self; 4] =
        [Self::AmountCharging, Self::ReserveAmountCharging, Self::SendSms, Self::SmsNotification];

    /// Returns the interface's name as used in WSDL and in its URL.
    pub const fn name(self) -> &'static str {
        match self {
            Self::AmountCharging => "AmountCharging",
            Self::ReserveAmountCharging => "ReserveAmountCharging",
            Self::SendSms => "SendSms",
            Self::SmsNotification => "SmsNotification",
        }
    }

    const fn path(self) -> &'static str {
        match self {
            Self::AmountCharging => "payment/amount_charging",
            Self::ReserveAmountCharging => "payment/reserve_amount_charging",
            Self::SendSms => "sms/send",
            Self::SmsNotification => "sms/notification",
        }
    }

    /// Returns `true` for the SMS interfaces.
    pub const fn is_sms(self) -> bool {
        matches!(self, Self::SendSms | Self::SmsNotification)
    }
}

impl Namespaces {
    /// Returns the default namespaces of the WSDL served here.
    pub const fn served(family: Family) -> Self {
        Self { family, version: Version::V2_1 }
    }

    /// Returns the namespaces served for `interface`: 2.2 for ETSI's SMS interfaces, otherwise 2.1.
    pub const fn served_of(interface: Interface, family: Family) -> Self {
        match family {
            Family::ParlayX if interface.is_sms() => Self { family, version: Version::V2_2 },
            _ => Self::served(family),
        }
    }

    /// Returns the namespace of the SMS types.
    pub fn sms(self) -> String {
        format!("{}/schema/{}/sms/{}", self.family.authority(), self.family.name(), self.version.name())
    }

    /// Returns the namespace of an interface's messages.
    pub fn local(self, interface: Interface) -> String {
        let (authority, family) = (self.family.authority(), self.family.name());
        format!("{authority}/schema/{family}/{}/{}/local", interface.path(), self.version.name())
    }

    /// Returns the namespace of the common types. All 2.x versions use that of 2.1.
    pub fn shared(self) -> String {
        let version = if self.version == Version::V3_1 { Version::V3_1 } else { Version::V2_1 };
        format!("{}/schema/{}/common/{}", self.family.authority(), self.family.name(), version.name())
    }

    /// Returns the namespace of the common faults.
    pub fn faults(self) -> String {
        let version = if self.version == Version::V3_1 { Version::V3_1 } else { Version::V2_0 };
        format!("{}/wsdl/{}/common/{}/faults", self.family.authority(), self.family.name(), version.name())
    }

    /// Returns the namespace of a part of an interface's WSDL: `interface` or `service`.
    pub fn wsdl(self, interface: Interface, part: &str) -> String {
        let (authority, family) = (self.family.authority(), self.family.name());
        format!("{authority}/wsdl/{family}/{}/{}/{part}", interface.path(), self.version.name())
    }

    /// Identifies the family, version and interface of a message namespace.
    pub fn of_local(namespace: &str) -> Option<(Self, Interface)> {
        let names = Family::ALL.into_iter().flat_map(|family| Version::ALL.map(|version| Self { family, version }));
        let mut known = names.flat_map(|names| Interface::ALL.map(|interface| (names, interface)));
        known.find(|(names, interface)| names.local(*interface) == namespace)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn namespaces_match_published_ones() {
        let parlay_x = Namespaces::served(Family::ParlayX);
        let amount = Interface::AmountCharging;
        assert_eq!(parlay_x.local(amount), "http://www.csapi.org/schema/parlayx/payment/amount_charging/v2_1/local");
        assert_eq!(parlay_x.shared(), "http://www.csapi.org/schema/parlayx/common/v2_1");
        assert_eq!(parlay_x.faults(), "http://www.csapi.org/wsdl/parlayx/common/v2_0/faults");
        assert_eq!(Namespaces::served(Family::Ctcc).shared(), CTCC_COMMON);
        let sms = [Family::ParlayX, Family::Ctcc].map(|family| Namespaces::served_of(Interface::SendSms, family));
        assert_eq!(sms[0].local(Interface::SendSms), "http://www.csapi.org/schema/parlayx/sms/send/v2_2/local");
        assert_eq!(sms[0].sms(), "http://www.csapi.org/schema/parlayx/sms/v2_2");
        assert_eq!(sms[0].shared(), "http://www.csapi.org/schema/parlayx/common/v2_1");
        assert_eq!(sms[1].local(Interface::SendSms), "http://www.chinatelecom.com.cn/schema/ctcc/sms/send/v2_1/local");
        let ctcc = Namespaces::served(Family::Ctcc);
        assert_eq!(ctcc.faults(), "http://www.chinatelecom.com.cn/wsdl/ctcc/common/v2_0/faults");
        assert_eq!(ctcc.local(amount), "http://www.chinatelecom.com.cn/schema/ctcc/payment/amount_charging/v2_1/local");
        let newer = Namespaces { family: Family::ParlayX, version: Version::V3_1 };
        assert_eq!(newer.local(amount), "http://www.csapi.org/schema/parlayx/payment/amount_charging/v3_1/local");
        assert_eq!(newer.shared(), "http://www.csapi.org/schema/parlayx/common/v3_1");
    }

    #[test]
    fn message_namespaces_are_unique_and_round_trip() {
        let mut seen = std::collections::BTreeSet::new();
        for family in Family::ALL {
            for version in Version::ALL {
                for interface in Interface::ALL {
                    let names = Namespaces { family, version };
                    assert_eq!(Namespaces::of_local(&names.local(interface)), Some((names, interface)));
                    assert!(seen.insert(names.local(interface)));
                }
            }
        }
        assert_eq!(
            Namespaces::of_local("http://www.csapi.org/schema/parlayx/payment/amount_charging/v9_9/local"),
            None
        );
        assert_eq!(Namespaces::of_local(""), None);
    }
}
