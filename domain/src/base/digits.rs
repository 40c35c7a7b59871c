//! Fast decimal formatting of ids, times and amounts. `write!` with padded numbers is five times slower, and one
//! response contains about two dozen of them.

use std::fmt;

/// Buffer capacity in bytes. The longest output is a timestamp with a nine-digit year.
const BYTES_MAX: usize = 32;

/// `00` to `99`.
const PAIRS: [[u8; 2]; 100] = {
    let (mut pairs, mut number) = ([[0; 2]; 100], 0);
    while number < 100 {
        pairs[number as usize] = [b'0' + number / 10, b'0' + number % 10];
        number += 1;
    }
    pairs
};

/// Fills `digits` with the last digits of `number`.
#[inline]
pub(crate) fn fill(digits: &mut [u8], mut number: u64) {
    let (first, pairs) = digits.as_rchunks_mut();
    for pair in pairs.iter_mut().rev() {
        *pair = PAIRS[(number % 100) as usize];
        number /= 100;
    }
    if let [first] = first {
        *first = b'0' + (number % 10) as u8;
    }
}

/// A short ASCII string on the stack.
#[derive(Default)]
pub(crate) struct Digits {
    bytes: [u8; BYTES_MAX],
    length: usize,
}

impl Digits {
    /// Appends an ASCII character.
    #[inline]
    pub(crate) fn letter(&mut self, letter: u8) -> &mut Self {
        self.bytes[self.length] = letter;
        self.length += 1;
        self
    }

    /// Appends a number, zero-padded to at least `WIDTH` digits.
    #[inline]
    pub(crate) fn number<const WIDTH: usize>(&mut self, number: u64) -> &mut Self {
        if number >= const { 10_u64.pow(WIDTH as u32) } {
            return self.long_number(number);
        }
        fill(&mut self.bytes[self.length..self.length + WIDTH], number);
        self.length += WIDTH;
        self
    }

    fn long_number(&mut self, number: u64) -> &mut Self {
        let end = self.length + number.ilog10() as usize + 1;
        fill(&mut self.bytes[self.length..end], number);
        self.length = end;
        self
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.bytes[..self.length]
    }

    pub(crate) fn write(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::str::from_utf8(self.as_bytes()).map_err(|_| fmt::Error)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_padded_and_never_truncated() {
        for number in [0, 7, 99, 100, 999, 1_000, 123_456, u64::MAX] {
            let mut text = Digits::default();
            assert_eq!(text.letter(b'-').number::<3>(number).as_bytes(), format!("-{number:03}").as_bytes());
        }
    }
}
