//! Run-length compression, so that a repeated sequence of messages is drawn once with a count.

/// A sequence of items that occurs one or more times in a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Repetition {
    /// Index of the first item.
    pub(super) begin: usize,
    /// Items in one repetition.
    pub(super) len: usize,
    /// Number of repetitions.
    pub(super) times: usize,
}

/// Maximum length of a repeated sequence. A request and its response are two messages; with an error, three or four.
const PATTERN_LEN_MAX: usize = 4;

/// Partitions `items` into consecutive repetitions. An item that does not repeat forms a repetition of its own.
pub(super) fn repetitions<T: PartialEq>(items: &[T]) -> Vec<Repetition> {
    let mut found = Vec::new();
    let mut begin = 0;
    while begin < items.len() {
        let mut best = Repetition { begin, len: 1, times: 1 };
        for len in 1..=PATTERN_LEN_MAX.min(items.len() - begin) {
            let (pattern, rest) = items[begin..].split_at(len);
            let times = 1 + rest.chunks_exact(len).take_while(|chunk| *chunk == pattern).count();
            // Choose the pattern that saves the most rows; on a tie, the shorter one is easier to read.
            if times > 1 && len * (times - 1) > best.len * (best.times - 1) {
                best = Repetition { begin, len, times };
            }
        }
        found.push(best);
        begin += best.len * best.times;
    }
    found
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn compressed(text: &str) -> String {
        let letters: Vec<char> = text.chars().collect();
        let format_one = |one: &Repetition| {
            let letters: String = letters[one.begin..one.begin + one.len].iter().collect();
            if one.times > 1 { format!("({letters})×{}", one.times) } else { letters }
        };
        repetitions(&letters).iter().map(format_one).collect()
    }

    #[test]
    fn repeated_pattern_is_collapsed() {
        assert_eq!(compressed("abc"), "abc");
        assert_eq!(compressed("aaaaab"), "(a)×5b");
        assert_eq!(compressed("xababab"), "x(ab)×3");
        assert_eq!(compressed("aabaab"), "(aab)×2");
        assert_eq!(compressed(""), "");
    }

    proptest! {
        #[test]
        fn repetitions_expand_to_the_input(letters in prop::collection::vec(0..3_u8, 0..60)) {
            let mut back = Vec::new();
            for one in repetitions(&letters) {
                prop_assert_eq!(one.begin, back.len());
                for _ in 0..one.times {
                    back.extend_from_slice(&letters[one.begin..one.begin + one.len]);
                }
            }
            prop_assert_eq!(back, letters);
        }
    }
}
