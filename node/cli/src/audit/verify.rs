//! Offline verification of an audit export: the signatures, then the hashes against the signed root, then each record
//! against its hash.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

use hex::FromHex;
use mpss_domain::audit::tree::{Hash, Tree, leaf};
use mpss_secrets::checkpoint::{Head, VerifierKey};

/// Returns a summary of a valid export, or its first fault.
pub fn verify(dir: &Path, trusted: &[VerifierKey]) -> Result<String, String> {
    let unreadable = |name: &str, error: std::io::Error| format!("{}: {error}", dir.join(name).display());
    let read = |name| std::fs::read_to_string(dir.join(name)).map_err(|error| unreadable(name, error));
    let note = read("checkpoints")?;
    let (head, signatures) = Head::of_note(&note).ok_or("checkpoints: not a signed note")?;
    let has_signed = |key: &VerifierKey| signatures.iter().any(|line| key.has_signed(&head, line));
    if !read("keys.pem")?
        .lines()
        .filter_map(VerifierKey::parse)
        .any(|key| key.province == head.province && has_signed(&key))
    {
        return Err(format!("checkpoints: not signed by the key of {} in keys.pem", head.province));
    }
    if let Some(key) = trusted.iter().find(|key| !has_signed(key)) {
        return Err(format!("checkpoints: not signed by {key}"));
    }

    let (mut tree, leaves) = proof(&read("proof")?).ok_or("proof: the file is corrupt")?;
    let first = tree.size() + 1;
    leaves.iter().for_each(|leaf| tree.push(*leaf));
    if Head::of(head.province, &tree) != head {
        return Err(format!("proof: its {} hashes do not match the signed root of {} records", tree.size(), head.size));
    }

    let lines = File::open(dir.join("lines.jsonl")).map_err(|error| unreadable("lines.jsonl", error))?;
    let (mut count, mut ends) = (0, [Vec::new(), Vec::new()]);
    let fault = |index: usize, message: &str| {
        Err(format!("lines.jsonl: line {} (record {}) {message}", index + 1, first + index as u64))
    };
    for line in BufReader::new(lines).split(b'\n') {
        let line = line.map_err(|error| unreadable("lines.jsonl", error))?;
        let hash = leaf(&line);
        match leaves[count..].iter().position(|known| *known == hash) {
            Some(0) => {}
            Some(_) => return fault(count, "is missing or out of order"),
            None if count == leaves.len() => return fault(count, "is not covered by the checkpoint"),
            None => return fault(count, "is not the one that was signed"),
        }
        if count == 0 {
            ends[0].clone_from(&line);
        }
        (count, ends[1]) = (count + 1, line);
    }
    if count < leaves.len() {
        return fault(count, "is missing");
    }

    let [from, to] = ends.map(|line| super::time_of(&line).chars().take("2026-12-01".len()).collect::<String>());
    let witnesses: Vec<_> =
        trusted.iter().filter(|key| key.province != head.province).map(|key| key.province.to_string()).collect();
    let signers = if witnesses.is_empty() {
        "but signed only by the province itself; use `mpss admin audit verify --witness` to require a cosignature"
            .to_owned()
    } else {
        format!("cosigned by {}", witnesses.join(", "))
    };
    Ok(format!(
        "{count} records of province {} (numbers {first} to {}), {from} to {to}, complete up to the signed checkpoint, {signers}",
        head.province, head.size
    ))
}

fn proof(text: &str) -> Option<(Tree, Vec<Hash>)> {
    let hash = |text| Hash::from_hex(text).ok();
    let mut lines = text.lines();
    let mut fields = lines.next()?.split(' ');
    let before = Tree::resume(fields.next()?.parse().ok()?, fields.map(hash).collect::<Option<_>>()?)?;
    let leaves = lines.map(hash).collect::<Option<Vec<_>>>().filter(|leaves| !leaves.is_empty())?;
    before.size().checked_add(leaves.len() as u64 + 1)?;
    Some((before, leaves))
}
