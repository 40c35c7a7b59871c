//! The stored form of a port file, and the leader's job that applies it.
//!
//! An upload is reduced to the last port of each of this province's numbers. These records have a fixed size, so a leader
//! can continue at any cursor, and are sorted, so that they fill the table's leaves.

use std::io::{self, Read, Seek, SeekFrom};

use futures::future::BoxFuture;
use mpss_cluster::blobs::BlobReader;
use mpss_core::actors::worker::{Changes, RETRY};
use mpss_core::context::Context;
use mpss_core::jobs;
use mpss_core::request_error::accepted;
use mpss_domain::command::ApplyPorts;
use mpss_domain::jobs::Job;
use mpss_domain::number_plan::{PortFile, PortedNumber};
use mpss_domain::{BusinessDay, Command, Msisdn, Operator, State};

/// A port: five bytes of the number, two of the day and one of the operator, each big-endian.
pub(crate) type Record = [u8; 8];

pub(crate) fn encode(port: &PortedNumber) -> Record {
    (port.msisdn.number() << 24 | u64::from(port.day.0 as u16) << 8 | port.operator as u64).to_be_bytes()
}

pub(crate) fn decode(record: &Record) -> Option<PortedNumber> {
    let bits = u64::from_be_bytes(*record);
    let operator = *Operator::ALL.get(usize::from(record[7]))?;
    Some(PortedNumber { msisdn: Msisdn::new(bits >> 24)?, operator, day: BusinessDay(u32::from((bits >> 8) as u16)) })
}

/// Sorts records and keeps the last port of each number. Of two on one day, that is the later line.
pub(crate) fn keep_last(records: &mut Vec<Record>) {
    records.sort_by_key(|record| u64::from_be_bytes(*record) >> 8);
    records.reverse();
    records.dedup_by_key(|record| u64::from_be_bytes(*record) >> 24);
    records.reverse();
}

pub(crate) fn start(context: Context) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let mut changes = Changes::of(&context);
        let mut errors = jobs::Errors::default();
        loop {
            let next = context
                .replica
                .read(|state| next_file(state).filter(|file| !state.has_job_failed(Job::PortFile(file.number))));
            let Some(file) = next else {
                changes.next().await;
                continue;
            };
            let job = Job::PortFile(file.number);
            if let Err(error) = jobs::attempt(&context, job, Box::pin(apply(&context, file))).await {
                errors.record(&context, job, error).await;
                context.env.clock.sleep(RETRY).await;
            } else {
                errors.clear();
            }
        }
    })
}

fn next_file(state: &State) -> Option<PortFile> {
    state.port_files().iter().copied().find(|file| !file.is_done())
}

/// Proposes the rest of a file. Only one page is in flight, so purchases are applied between any two.
async fn apply(context: &Context, mut file: PortFile) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let reader = context.replica.blobs().open(file.summary.blob).await?;
    loop {
        let reader = reader.clone();
        let page = context.env.spawner.long_work("reading a port file", move || read_page(reader, file.cursor));
        let ports = page.await.ok_or("the node is shutting down")??;
        let command = Command::ApplyPorts(ApplyPorts { file: file.number, from: file.cursor, ports });
        let reply = accepted(context.replica.propose(command.into()).await?)?;
        match context.replica.read_at(reply.index, next_file).await? {
            Some(next) if next.number == file.number => file = next,
            _ => return Ok(()),
        }
    }
}

fn read_page(mut reader: BlobReader, cursor: u32) -> io::Result<Vec<PortedNumber>> {
    reader.seek(SeekFrom::Start(u64::from(cursor) * size_of::<Record>() as u64))?;
    let mut bytes = Vec::with_capacity(ApplyPorts::PORTS_MAX * size_of::<Record>());
    reader.take((ApplyPorts::PORTS_MAX * size_of::<Record>()) as u64).read_to_end(&mut bytes)?;
    let ports: Option<Vec<_>> = bytes.as_chunks().0.iter().map(decode).collect();
    ports.filter(|ports| !ports.is_empty()).ok_or_else(|| io::ErrorKind::InvalidData.into())
}
