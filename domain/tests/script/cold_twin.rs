//! Two copies of a province, one that evicts rows as early as possible and one that never does. The same log must
//! produce the same responses and journal in both.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::{ColdPolicy, ColdRef, NaturalKey, Recall};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{ApplyResult, Batch, Command, CommandEnvelope, LogTime, Outcome, ProvinceId, State, TransferId};

use super::cold_disk::Disk;

pub(crate) struct Twins {
    warm: State,
    cold: State,
    disk: Disk,
    /// Number of proofs supplied so far to reload evicted rows into `cold`.
    pub(crate) recalled: usize,
}

impl Twins {
    pub(crate) fn new(province: ProvinceId) -> Self {
        Self { warm: State::new(province), cold: State::new(province), disk: Disk::default(), recalled: 0 }
    }

    /// Enables eviction in one of the two states.
    pub(crate) fn enable_eviction(&mut self, at: LogTime) {
        let policy = CommandEnvelope::internal(Command::SetColdPolicy(ColdPolicy { after_ms: 0, rows_max: u64::MAX }));
        self.warm.apply(self.warm.index() + 1, &Batch { at, commands: Vec::new() });
        let applied = self.cold.apply(self.cold.index() + 1, &Batch { at, commands: vec![policy] });
        self.disk.feed(applied.journal);
    }

    /// Applies a log entry to both states and compares the results.
    pub(crate) fn apply(&mut self, batch: &Batch) -> Result<(), String> {
        let index = self.warm.index() + 1;
        let proofs = batch
            .commands
            .iter()
            .flat_map(|command| self.cold.clone().proofs_for(command, &self.disk).expect("on disk"));
        let recall = Recall { proofs: proofs.collect() };
        self.recalled += recall.proofs.len();
        let mut with_proofs = batch.clone();
        with_proofs.commands.insert(0, CommandEnvelope::internal(Command::Recall(recall)));
        let (mut warm, mut cold) = (self.warm.apply(index, batch), self.cold.apply(index, &with_proofs));
        self.cold.check_all()?;
        cold.journal = self.disk.feed(cold.journal);
        if self.cold.cold_policy().is_some() && cold.replies[0].outcome != Outcome::Done {
            return Err("its proofs do not hold".to_owned());
        }
        cold.replies.remove(0);
        [&mut warm, &mut cold].into_iter().for_each(without_digests);
        // Cold rows deliberately outlive the retention period, so a refusal may be more specific. The effects must be
        // equal.
        if self.warm.now().ms_since(super::START) >= self.warm.policy().retention_ms && warm.journal == cold.journal {
            return Ok(());
        }
        if warm != cold {
            return Err(format!("with all rows in memory: {warm:#?}\nwith cold rows: {cold:#?}"));
        }
        self.compare_rows()
    }

    /// Compares the newest orders and payments, and all other transactions and calls, read back from the disk.
    fn compare_rows(&self) -> Result<(), String> {
        let warm = &self.warm;
        let load = |name: ColdRef| self.cold.clone().with_cold_rows(&[name], &self.disk).expect("on disk");
        // Compare only the newest orders, because some scripts have thousands.
        for order in warm.orders().skip(warm.row_counts().orders.saturating_sub(8)) {
            let (id, cold) = (order.id, load(order.id.into()));
            let rows = |state: &State| {
                let product_details =
                    (state.bill_of(id), state.draw_of(id), state.shipment_of(id), state.tickets_of(id));
                format!(
                    "{:?} {product_details:?} {} {:?}",
                    state.order(id),
                    state.fee_of(id),
                    Vec::from_iter(state.approvals_of(id))
                )
            };
            same(id, rows(warm), rows(&cold))?;
        }
        for id in warm.payments().map(|payment| payment.id).skip(warm.row_counts().payments.saturating_sub(8)) {
            let rows = |state: &State| {
                let calls = Vec::from_iter(state.calls_of(id));
                // A declined payment has no clearing entry, but a script may reuse its id bits for an event that has
                // one.
                let days = state.payment(id).and_then(|row| row.account).map(|_| state.clearing_days(Some(id), None));
                format!("{:?} {calls:?} {days:?}", state.payment(id))
            };
            same(id, rows(warm), rows(&load(id.into())))?;
        }
        let transfers = warm.transfers().map(|row| row.id.bits());
        let top_ups = warm.bank_top_ups().map(|row| row.id.bits()).chain(warm.recharges().map(|row| row.id.bits()));
        let awards = warm.awards().map(|row| row.id.bits()).chain(warm.prizes().map(|row| row.id.bits()));
        for bits in transfers.chain(top_ups).chain(awards).chain(warm.withdrawals().map(|row| row.id.bits())) {
            let rows = |state: &State| {
                let top_up = (state.bank_top_up(IssuedId::from_bits(bits)), state.recharge(IssuedId::from_bits(bits)));
                let award = (state.award(IssuedId::from_bits(bits)), state.prize(IssuedId::from_bits(bits)));
                let transfer = state.transfer(IssuedId::from_bits(bits));
                format!("{top_up:?} {award:?} {transfer:?} {:?}", state.withdrawal(IssuedId::from_bits(bits)))
            };
            let id = TransferId::from_bits(bits);
            same(id, rows(warm), rows(&load(id.into())))?;
        }
        // A request is shown without a recall.
        for row in warm.approval_requests() {
            same(row.id, format!("{:?}", row.case(warm).about), format!("{:?}", row.case(&self.cold).about))?;
        }
        for row in warm.upp_orders() {
            let cold = load(NaturalKey::UppOrder(row.number).into());
            same(row.payment, format!("{:?}", warm.upp_view(row.number)), format!("{:?}", cold.upp_view(row.number)))?;
        }
        for call in warm.calls() {
            for name in [call.id.into(), ColdRef::Serial(call.keys.serial)] {
                same(call.id, format!("{:?}", Some(call)), format!("{:?}", load(name).call(call.id)))?;
            }
        }
        Ok(())
    }
}

fn same(id: impl IssuedId, warm: String, cold: String) -> Result<(), String> {
    if warm == cold { Ok(()) } else { Err(format!("{id} is\n{warm}\nand, from the disk,\n{cold}")) }
}

/// Clears the running digests, which differ because they cover evictions.
fn without_digests(applied: &mut ApplyResult) {
    for record in &mut applied.journal {
        if let JournalBody::DayCut(cut) = &mut record.body {
            cut.digest = 0;
        }
    }
}
