//! Finds import cycles (strongly connected components of files) and imports whose removal breaks them.

use std::collections::{BTreeMap, BTreeSet};

/// An importing and a defining file.
type Edge<'a> = (&'a str, &'a str);

/// Returns the files of the largest cycle, or at most one file if there is none. Kosaraju's algorithm.
pub(super) fn largest_cycle<'a>(edges: &[Edge<'a>]) -> BTreeSet<&'a str> {
    type Graph<'a> = BTreeMap<&'a str, Vec<&'a str>>;
    fn post_order<'a>(file: &'a str, unvisited: &mut Graph<'a>) -> Vec<&'a str> {
        let Some(neighbours) = unvisited.remove(file) else { return Vec::new() };
        neighbours.into_iter().flat_map(|next| post_order(next, unvisited)).chain([file]).collect()
    }
    let (mut forward, mut backward) = (Graph::new(), Graph::new());
    for (from, to) in edges {
        forward.entry(from).or_default().push(to);
        backward.entry(to).or_default().push(from);
    }
    // A file that imports nothing is in no cycle.
    backward.retain(|file, _| forward.contains_key(file));
    let order: Vec<_> = edges.iter().flat_map(|(file, _)| post_order(file, &mut forward)).collect();
    let components = order.into_iter().rev().map(|file| post_order(file, &mut backward));
    components.max_by_key(Vec::len).unwrap_or_default().into_iter().collect()
}

/// Returns edges without which no cycle within `cycle` exceeds `limit` files. Each is necessary, but the set is not
/// always the smallest.
pub(super) fn edges_to_remove<'a>(edges: &[Edge<'a>], cycle: &BTreeSet<&'a str>, limit: usize) -> Vec<Edge<'a>> {
    let mut left: Vec<_> =
        edges.iter().copied().filter(|(from, to)| cycle.contains(from) && cycle.contains(to)).collect();
    let (mut kept, mut upward) = (Vec::new(), Vec::new());
    // Order the files from the bottom up: next is the one with the fewest imports relative to its importers.
    while let Some(lowest) = left.iter().map(|edge| edge.1).min_by_key(|file| {
        1000 * left.iter().filter(|edge| edge.0 == *file).count() / left.iter().filter(|edge| edge.1 == *file).count()
    }) {
        upward.extend(left.extract_if(.., |edge| edge.0 == lowest));
        kept.extend(left.extract_if(.., |edge| edge.1 == lowest));
    }
    upward.retain(|edge| {
        kept.push(*edge);
        largest_cycle(&kept).len() > limit && kept.pop().is_some()
    });
    upward
}
