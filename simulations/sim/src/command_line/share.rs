//! A share of a list, such as `2/6`, for splitting work over several runs.

use std::str::FromStr;

/// Every `count`th item of a list, starting with item `number` (1-based).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Share {
    number: usize,
    count: usize,
}

impl Share {
    /// Returns the items that belong to this share.
    pub(super) fn of<T>(self, items: Vec<T>) -> impl Iterator<Item = T> {
        items.into_iter().skip(self.number - 1).step_by(self.count)
    }
}

impl FromStr for Share {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.split_once('/')
            .and_then(|(number, count)| Some(Self { number: number.parse().ok()?, count: count.parse().ok()? }))
            .filter(|share| (1..=share.count).contains(&share.number))
            .ok_or_else(|| "expected I/N with I between 1 and N, such as 2/6".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::Share;

    #[test]
    fn shares_partition_the_list() {
        let items: Vec<_> = (0..59).collect();
        let share = |number| format!("{number}/6").parse::<Share>().expect("a share").of(items.clone());
        let mut together: Vec<_> = (1..=6).flat_map(share).collect();
        together.sort_unstable();
        assert_eq!(together, items);
    }

    #[test]
    fn share_out_of_range_is_rejected() {
        for text in ["0/6", "7/6", "1/0", "3", "a/b"] {
            assert!(text.parse::<Share>().is_err(), "{text}");
        }
    }
}
