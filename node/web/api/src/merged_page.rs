//! One page of a list whose rows come from several provinces.

use std::collections::BTreeMap;

use mpss_domain::ProvinceId;

/// Returns at most `limit` of `rows`, each of which is a position in the list, the other province that has sent it, and
/// the row. The last row of the page is the cursor: the page has every row up to it.
///
/// Another province could invent rows that precede all real ones. If one fills more than half of the page, it makes
/// room for the first rows of the rest, which then lead this page and appear again at their own positions.
#[must_use]
pub fn merged_page<T>(mut rows: Vec<(u64, Option<ProvinceId>, T)>, limit: usize) -> Vec<T> {
    rows.sort_by_key(|(position, ..)| *position);
    let mut counts = BTreeMap::<ProvinceId, usize>::new();
    for province in rows.iter().take(limit).filter_map(|(_, province, _)| *province) {
        *counts.entry(province).or_default() += 1;
    }
    let Some((dominant, _)) = counts.into_iter().find(|(_, count)| *count > limit / 2) else {
        return rows.into_iter().take(limit).map(|(.., row)| row).collect();
    };
    let reserved = rows.iter().filter(|(_, province, _)| *province != Some(dominant)).count().min(limit / 2);
    let (mut room, mut has_gap) = ([reserved, limit - reserved], false);
    let (mut ahead, mut in_order) = (Vec::new(), Vec::new());
    for (_, province, row) in rows {
        let room = &mut room[usize::from(province == Some(dominant))];
        if *room == 0 {
            has_gap = true;
            continue;
        }
        *room -= 1;
        if has_gap {
            ahead.push(row);
        } else {
            in_order.push(row);
        }
    }
    ahead.append(&mut in_order);
    ahead
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn province_with_many_early_rows_leaves_half_of_the_page_to_the_rest() {
        let page = |theirs: &[u64], ours: &[u64], limit| {
            let theirs = theirs.iter().map(|position| (*position, "51".parse::<ProvinceId>().ok(), *position));
            merged_page(theirs.chain(ours.iter().map(|position| (*position, None, *position))).collect(), limit)
        };
        assert_eq!(page(&[1, 2, 3, 4], &[7, 8, 9], 4), [7, 8, 1, 2]);
        assert_eq!(page(&[1, 2, 3, 4], &[7], 4), [7, 1, 2, 3]);
        assert_eq!(page(&[1, 2, 3], &[7], 4), [1, 2, 3, 7]);
        assert_eq!(page(&[1, 3, 5], &[2, 4], 4), [1, 2, 3, 4]);
        assert_eq!(page(&[7], &[1, 2, 3, 4], 4), [1, 2, 3, 4]);
        assert_eq!(page(&[1], &[7], 1), [1]);
    }
}
