//! Checks of one day certificate, alone and against other certificates.

use mpss_domain::{BusinessDay, ProvinceId};
use mpss_secrets::certificate::{Certificate, PublicKey};
use serde::Deserialize;
use sha2::{Digest, Sha256};

/// A certificate with valid signatures and sums.
pub(super) struct ClosedDay {
    pub(super) province: ProvinceId,
    pub(super) day: BusinessDay,
    pub(super) keys: Vec<PublicKey>,
    sha256: String,
    payload: Payload,
}

/// The fields of a payload that are checked.
#[derive(Deserialize)]
struct Payload {
    province: String,
    day: String,
    first_index: u64,
    last_index: u64,
    trial_balance: Vec<Balance>,
    checks: Vec<Check>,
    cdrs: Numbers,
    cdr_files: Vec<CdrFile>,
    positions: Vec<Position>,
    net_fen: i64,
    previous_sha256: Option<String>,
    journal_loss: Option<JournalLoss>,
}

#[derive(Deserialize)]
struct JournalLoss {
    lost_cdrs: u64,
    waived_checks: Vec<String>,
}

#[derive(Deserialize)]
struct Balance {
    balance_fen: i64,
}

#[derive(Deserialize)]
struct Check {
    id: String,
    ok: bool,
}

#[derive(Deserialize)]
struct Numbers {
    first: u64,
    last: u64,
    /// How many numbers in the range a restore has skipped.
    #[serde(default)]
    skipped: u64,
}

#[derive(Deserialize)]
struct CdrFile {
    records: u64,
}

#[derive(Deserialize)]
struct Position {
    province: String,
    due_to_fen: i64,
    due_from_fen: i64,
    from_day: Option<String>,
}

impl ClosedDay {
    /// Parses a certificate and checks its signatures, signers and sums.
    pub(super) fn read(bytes: &[u8], trusted: &[PublicKey]) -> Result<Self, String> {
        let jws: Certificate = serde_json::from_slice(bytes).map_err(|error| format!("it is not a JWS: {error}"))?;
        let signed = jws.verify().map_err(|fault| fault.to_string())?;
        let payload: Payload = serde_json::from_slice(&signed.payload)
            .map_err(|error| format!("its payload is not a certificate: {error}"))?;
        let day = Self {
            province: payload.province.parse().map_err(|error| format!("its province: {error}"))?,
            day: payload.day.parse().map_err(|error| format!("its day: {error}"))?,
            keys: signed.keys,
            sha256: hex::encode(Sha256::digest(&signed.payload)),
            payload,
        };
        day.check_signers(trusted)?;
        day.check_sums()?;
        Ok(day)
    }

    pub(super) fn net_fen(&self) -> i128 {
        self.payload.net_fen.into()
    }

    /// Returns the end of the summary for a day with an accepted loss, or an empty string.
    pub(super) fn loss_note(&self) -> String {
        let Some(JournalLoss { lost_cdrs, waived_checks }) = &self.payload.journal_loss else { return String::new() };
        let waived = if waived_checks.is_empty() { "none".to_owned() } else { waived_checks.join(", ") };
        format!("; its journal is incomplete (lost charging records: {lost_cdrs}; waived checks: {waived})")
    }

    fn check_signers(&self, trusted: &[PublicKey]) -> Result<(), String> {
        let has_key_of = |keys: &[PublicKey], province| keys.iter().any(|key| key.province == province);
        if !has_key_of(&self.keys, self.province) {
            return Err(format!("province {} has not signed it", self.province));
        }
        let is_foreign = |key: &&PublicKey| {
            let must_be_known =
                has_key_of(trusted, key.province) || !trusted.is_empty() && key.province == self.province;
            must_be_known && !trusted.contains(key)
        };
        if let Some(key) = self.keys.iter().find(is_foreign) {
            return Err(format!("it is signed by {}, which is not among the keys given", key.kid()));
        }
        // Only a province without inter-province positions may lack the national countersignature.
        let is_netted = !self.payload.positions.is_empty() || has_key_of(trusted, ProvinceId::NATIONAL);
        if is_netted && !has_key_of(&self.keys, ProvinceId::NATIONAL) {
            return Err("the national platform has not countersigned it".to_owned());
        }
        Ok(())
    }

    fn check_sums(&self) -> Result<(), String> {
        let Payload { trial_balance, checks, cdrs, cdr_files, positions, .. } = &self.payload;
        let holds = |id: &String| checks.iter().any(|check| check.id == *id && check.ok);
        if let Some(id) = (1..=9).map(|number| format!("K{number}")).find(|id| !holds(id)) {
            return Err(format!("check {id} does not hold"));
        }
        let net = positions.iter().map(|pair| i128::from(pair.due_from_fen) - i128::from(pair.due_to_fen));
        let sums = [
            ("the trial balance", trial_balance.iter().map(|line| i128::from(line.balance_fen)).sum::<i128>(), 0),
            ("the positions", net.sum(), self.net_fen()),
            (
                "the records of the CDR files",
                cdr_files.iter().map(|file| i128::from(file.records)).sum(),
                i128::from(cdrs.last) + 1 - i128::from(cdrs.first) - i128::from(cdrs.skipped),
            ),
        ];
        match sums.into_iter().find(|(_, sum, must)| sum != must) {
            Some((message, sum, must)) => Err(format!("the sum of {message} is {sum}, and must be {must}")),
            None => Ok(()),
        }
    }

    /// Checks the hash chain to the province's previous certificate. Unless `is_complete`, a gap is tolerated, because
    /// the missing file may have failed its own checks.
    pub(super) fn follows(&self, all: &[&Self], is_complete: bool) -> Result<(), String> {
        let own = || all.iter().filter(|other| other.province == self.province);
        if own().any(|other| other.day == self.day && other.sha256 != self.sha256) {
            return Err(format!("there is another certificate of {}", self.day));
        }
        let Some(before) = own().filter(|other| other.day < self.day).max_by_key(|other| other.day) else {
            return Ok(());
        };
        if self.payload.previous_sha256.as_ref() == Some(&before.sha256) {
            let advance = |last: u64, first: u64| last.checked_add(1) == Some(first);
            let (ours, theirs) = (&self.payload, &before.payload);
            let is_gapless = advance(theirs.last_index, ours.first_index) && advance(theirs.cdrs.last, ours.cdrs.first);
            return is_gapless
                .then_some(())
                .ok_or(format!("its entries or records do not follow those of {}", before.day));
        }
        if before.day.next() == self.day {
            Err(format!("the chain is broken: previous_sha256 is not that of the certificate of {}", before.day))
        } else if is_complete {
            Err(format!("the chain is broken: the certificate of {} is missing", before.day.next()))
        } else {
            Ok(())
        }
    }

    /// Checks that both provinces of a pair signed the same position, if both certificates are given.
    pub(super) fn agrees_with(&self, all: &[&Self]) -> Result<(), String> {
        let positions = |of: &Self, with: ProvinceId| {
            let rows = of.payload.positions.iter().filter(|pair| pair.province == with.to_string());
            let rows = rows.map(|pair| (pair.from_day.clone(), pair.due_to_fen, pair.due_from_fen));
            rows.filter(|(_, owes, is_owed)| (*owes, *is_owed) != (0, 0)).collect::<Vec<_>>()
        };
        for other in all.iter().filter(|other| other.day == self.day && other.province != self.province) {
            let theirs = positions(other, self.province).into_iter().map(|(day, owes, is_owed)| (day, is_owed, owes));
            if theirs.ne(positions(self, other.province)) {
                return Err(format!(
                    "its position with province {} is not the one that province has signed",
                    other.province
                ));
            }
        }
        Ok(())
    }
}
