//! The decisions of a link's rules on a single message.

use super::rule::RuleId;
use std::time::Duration;

/// The combined effect of the rules in force on one message.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Fate {
    pub is_lost: bool,
    /// The bit to flip, if the message is to be corrupted.
    pub flip: Option<Flip>,
    /// The delays that keep the message from being forwarded immediately.
    pub holds: Vec<Hold>,
}

/// A delay that a rule imposes on a message. It ends when the rule is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hold {
    pub rule: RuleId,
    /// How much later the message is to be forwarded.
    pub time: Duration,
    /// Whether later messages may overtake this one in the meantime.
    pub is_overtaken: bool,
}

/// A bit to flip, unless the rule is removed before the message is forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Flip {
    pub rule: RuleId,
    /// Determines which bit is flipped.
    pub random: u64,
}

impl Flip {
    /// Flips one bit of the part of a message that its checksum protects.
    pub fn apply(self, protected: &mut [u8]) {
        let bit = self.random % (protected.len() as u64 * 8);
        protected[(bit / 8) as usize] ^= 1 << (bit % 8);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_one_bit_is_flipped() {
        let mut flipped = 0;
        for random in 0..64 {
            let mut bytes = [0; 8];
            Flip { rule: RuleId(0), random }.apply(&mut bytes);
            let bits = u64::from_be_bytes(bytes);
            assert_eq!(bits.count_ones(), 1);
            flipped |= bits;
        }
        assert_eq!(flipped, u64::MAX);
    }
}
