//! Queries about the blocklist.

use crate::base::customer_code::PublicCode;
use crate::base::ids::IssuedId;
use crate::base::ids::{AccountId, CustomerCode, Msisdn, ProvinceId, SpId};
use crate::base::time::LogTime;
use crate::compliance::blocklist::{BlocklistEntry, BlocklistMode, BlocklistTarget, Flow, Party};
use crate::compliance::persons::queries::person_head;
use crate::rails::funding::FundingSource;
use crate::staff::{Permission, Principal};
use crate::state::State;

impl State {
    /// Returns the entry with this number, while it is kept.
    #[must_use]
    pub fn blocklist_entry(&self, number: u64) -> Option<&BlocklistEntry> {
        self.compliance.blocklist.entries.get(&number)
    }

    /// Returns the entries from the number `from` on, oldest first.
    pub fn blocklist_from(&self, from: u64) -> impl Iterator<Item = &BlocklistEntry> {
        self.compliance.blocklist.entries.iter_from(from).map(|(_, entry)| entry)
    }

    /// Returns the entries, active or not, that concern a target, oldest first. Those of a number include the entries of
    /// its person and its card.
    #[must_use]
    pub fn blocklist_of(&self, target: BlocklistTarget) -> Vec<&BlocklistEntry> {
        let (rows, mut parties) = (&self.compliance.blocklist, Vec::from_iter(party_of(self, target)));
        if let BlocklistTarget::Number(msisdn) = target {
            let accounts = self.subscriber(msisdn).into_iter().flat_map(|subscriber| subscriber.accounts).flatten();
            parties.extend(accounts.flat_map(|account| parties_of(self, account)));
        }
        let customer = match target {
            BlocklistTarget::Person(code) => Some(code),
            BlocklistTarget::IdNumber(key) => self.person(key).map(|person| person.code),
            BlocklistTarget::NationalCode(code) => self.provincial_code(PublicCode::National(code)),
            BlocklistTarget::Number(_) | BlocklistTarget::Card(_) | BlocklistTarget::Sp(_) => None,
        };
        parties.extend(customer.into_iter().flat_map(|code| parties_of_person(self, code)));
        let mut entries: Vec<_> = parties.into_iter().flat_map(|party| rows.listed(&rows.by_party, party)).collect();
        entries.sort_unstable_by_key(|entry| entry.number);
        entries.dedup_by_key(|entry| entry.number);
        entries
    }

    /// Returns the end of a national entry's notice period, if it has one.
    #[must_use]
    pub fn notice_end_of(&self, entry: &BlocklistEntry) -> Option<LogTime> {
        entry.notice_until.map(|until| self.compliance.blocklist.renewal.end_of(until))
    }

    /// Returns `true` if an entry has a notice period that has not ended at `at`.
    #[must_use]
    pub fn is_in_notice(&self, entry: &BlocklistEntry, at: LogTime) -> bool {
        self.notice_end_of(entry).is_some_and(|until| at < until)
    }

    /// Returns an entry that stops money from leaving or reaching an account.
    #[must_use]
    pub fn account_block(&self, account: AccountId, flow: Flow) -> Option<&BlocklistEntry> {
        let rows = &self.compliance.blocklist;
        if rows.active.is_empty() {
            return None;
        }
        // A disconnection of the platform stops the notice periods, because staff cannot remove a million entries in time.
        let at = self.disconnections.get(&ProvinceId::NATIONAL).map_or(self.now, |row| row.at);
        let blocks = |entry: &&BlocklistEntry| entry.mode.blocks(flow) && !self.is_in_notice(entry, at);
        rows.active_of(&parties_of(self, account), self.now).into_iter().find(blocks)
    }

    /// Returns an entry that stops money from leaving or reaching an SP.
    #[must_use]
    pub fn sp_block(&self, sp: SpId, flow: Flow) -> Option<&BlocklistEntry> {
        let rows = &self.compliance.blocklist;
        if rows.active.is_empty() {
            return None;
        }
        // A compromised platform could list every SP, so its disconnection restores their sales. That needs no checker, and
        // therefore releases no money.
        let allows_sales = |entry: &BlocklistEntry| {
            self.is_in_notice(entry, self.now) || entry.is_national && self.distrusts_platform()
        };
        let blocks =
            |entry: &&BlocklistEntry| entry.mode.blocks(flow) && !(flow == Flow::Credit && allows_sales(entry));
        rows.active_of(&[Party::Sp(sp)], self.now).into_iter().find(blocks)
    }

    /// Returns the numbers that a target belongs to; none for an SP.
    #[must_use]
    pub fn blocklist_numbers(&self, target: BlocklistTarget) -> Vec<Msisdn> {
        match target {
            BlocklistTarget::Number(msisdn) => vec![msisdn],
            BlocklistTarget::Person(code) => {
                self.person_by_code(code).map(|key| self.numbers_of(key)).unwrap_or_default()
            }
            BlocklistTarget::Card(account) => Vec::from_iter(self.account(account).map(|account| account.msisdn)),
            BlocklistTarget::IdNumber(key) => self.numbers_of(key),
            BlocklistTarget::Sp(_) => Vec::new(),
            BlocklistTarget::NationalCode(code) => {
                let code = self.provincial_code(PublicCode::National(code));
                code.map(|code| self.blocklist_numbers(BlocklistTarget::Person(code))).unwrap_or_default()
            }
        }
    }

    /// Returns `true` if `reader` may see an entry. Users never see the entries about themselves. An entry that only
    /// alerts explains no refusal, so it is as secret as a risk case.
    #[must_use]
    pub fn may_see_blocklist_entry(&self, reader: &Principal, entry: &BlocklistEntry) -> bool {
        let is_about =
            |own| self.blocklist_of(BlocklistTarget::Number(own)).iter().any(|row| row.number == entry.number);
        reader.may_initiate(Permission::BlocklistRead)
            && (entry.mode != BlocklistMode::Alert || reader.may_initiate(Permission::RiskCaseRead))
            && reader.delegating_province().is_none()
            && !reader.msisdn.is_some_and(is_about)
    }
}

/// Returns the key of a target, or `None` if this province knows no such person, card or SP.
pub(super) fn party_of(state: &State, target: BlocklistTarget) -> Option<Party> {
    match target {
        BlocklistTarget::Number(msisdn) => Some(Party::Number(msisdn)),
        BlocklistTarget::Person(code) => state.person_by_code(code).map(Party::Person),
        BlocklistTarget::IdNumber(key) => Some(Party::Person(key)),
        BlocklistTarget::Card(account) => match &state.link(account)?.source {
            FundingSource::Card(card) => Some(Party::of_card(card)),
            FundingSource::PhoneBill(_) | FundingSource::Upp => None,
        },
        BlocklistTarget::Sp(sp) if state.province.is_national() && sp.province() != Some(state.province) => {
            Some(Party::Sp(sp))
        }
        BlocklistTarget::Sp(sp) => state.sp(sp).map(|_| Party::Sp(sp)),
        BlocklistTarget::NationalCode(code) => Some(Party::NationalCode(code)),
    }
}

/// Returns the keys of the entries that apply to an account. The entries of a number do not apply to its former owners.
pub(super) fn parties_of(state: &State, account: AccountId) -> Vec<Party> {
    let Some((row, code)) = state.account(account).zip(state.customer_of(account)) else { return Vec::new() };
    let mut parties = match state.former_owner_of(account) {
        // The wallet follows its owner to a new number, and so do the entries.
        Some(owner) if owner.wallet != account => parties_of(state, owner.wallet),
        owner => {
            let line = owner.map_or(Party::Number(row.msisdn), |_| Party::Wallet(account));
            std::iter::once(line).chain(parties_of_customer(state, code)).collect()
        }
    };
    parties.extend(party_of(state, BlocklistTarget::Card(account)));
    parties
}

/// Returns the keys of the entries that apply to all accounts of a customer.
pub(super) fn parties_of_customer(state: &State, code: CustomerCode) -> impl Iterator<Item = Party> + use<> {
    std::iter::once(Party::Customer(code)).chain(parties_of_person(state, code))
}

/// Returns the keys of a customer's verified identity.
pub(super) fn parties_of_person(state: &State, code: CustomerCode) -> impl Iterator<Item = Party> + use<> {
    let identity = person_head(state, code);
    let national = identity.and_then(|identity| identity.national_code).map(Party::NationalCode);
    identity.map(|identity| Party::Person(identity.key)).into_iter().chain(national)
}
