//! The blocks `together … end` and `either … or … end`.

use super::keywords::Class;
use super::step::Step;

/// The keywords whose response names no order, so that the interpreter finds the order by its product.
const ORDERS_WITHOUT_ID: [&str; 3] = ["isag-charge", "isag-reserve", "phone-order"];

/// A block that has no `end` yet.
pub(super) enum Block {
    Together {
        line: usize,
        /// The requests that it starts.
        requests: Vec<Step>,
        /// The names that those requests define, which have no value before `end`.
        pending: Vec<String>,
    },
    /// The `either` step, with its alternatives so far.
    Either(Box<Step>),
}

impl Block {
    /// Returns the number of its first line.
    pub(super) fn line(&self) -> usize {
        match self {
            Self::Together { line, .. } => *line,
            Self::Either(step) => step.line,
        }
    }

    /// Returns `true` if a request of this block defines `name`.
    pub(super) fn is_pending(&self, name: &str) -> bool {
        matches!(self, Self::Together { pending, .. } if pending.iter().any(|other| other == name))
    }
}

/// Adds a step to the open block, or opens or closes one. `defined` is the name that the step defines. Returns the step
/// that then belongs to the case, if there is one.
///
/// # Errors
/// The mistake, with its remedy.
pub(super) fn place(block: &mut Option<Block>, step: Step, defined: Option<String>) -> Result<Option<Step>, String> {
    let keyword = step.keyword();
    match (keyword, block.as_mut()) {
        ("together" | "either", Some(open)) => {
            Err(format!("{keyword} is inside the block of line {}; end that block first", open.line()))
        }
        ("together", None) => {
            *block = Some(Block::Together { line: step.line, requests: Vec::new(), pending: Vec::new() });
            Ok(Some(step))
        }
        ("either", None) => {
            *block = Some(Block::Either(Box::new(Step { alternatives: vec![Vec::new()], ..step })));
            Ok(None)
        }
        ("end", _) => end(block.take().ok_or("end has no together or either above it; remove it")?, step).map(Some),
        ("or", Some(Block::Either(either))) => {
            either.alternatives.push(Vec::new());
            Ok(None)
        }
        ("or", _) => Err("or belongs between either and end".to_owned()),
        (_, Some(Block::Either(_))) if step.usage.class != Class::Assertion || step.get("within").is_some() => {
            Err("an outcome consists of assertions without within=; give within= to either".to_owned())
        }
        (_, Some(Block::Either(either))) => {
            either.alternatives.last_mut().expect("either starts an alternative").push(step);
            Ok(None)
        }
        (_, Some(Block::Together { requests, pending, .. })) if step.is_action() => {
            let shares_product = |other: &&Step| {
                step.get("product").is_some_and(|product| other.get("product") == Some(product))
                    && [keyword, other.keyword()].iter().any(|one| ORDERS_WITHOUT_ID.contains(one))
            };
            if let Some(other) = requests.iter().find(shares_product) {
                return Err(format!("its order cannot be told from that of line {}; use two products", other.line));
            }
            let is_elsewhere = |other: &&Step| {
                [keyword, other.keyword()] == ["order"; 2]
                    && other.get("buyer") == step.get("buyer")
                    && other.get("in") != step.get("in")
            };
            if let Some(other) = requests.iter().find(is_elsewhere) {
                return Err(format!("a phone is in one province at a time; use the same in= as line {}", other.line));
            }
            requests.push(step.clone());
            pending.extend(defined);
            Ok(Some(step))
        }
        _ => Ok(Some(step)),
    }
}

fn end(block: Block, end: Step) -> Result<Step, String> {
    match block {
        Block::Together { requests, .. } if requests.is_empty() => {
            Err("the block starts no request; add one".to_owned())
        }
        Block::Together { .. } => Ok(end),
        Block::Either(_) if end.get("accepted").is_some() => {
            Err("accepted= ends a together block; remove it".to_owned())
        }
        Block::Either(either) if either.alternatives.len() < 2 || either.alternatives.iter().any(Vec::is_empty) => {
            Err("either needs two or more outcomes, separated by or, each with an assertion".to_owned())
        }
        Block::Either(either) => Ok(*either),
    }
}
