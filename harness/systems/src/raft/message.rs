//! Describes the messages between nodes. Their encoding never changes (`node/src/raft/message.rs`), so only the first
//! fields are read here.

use crate::protocol::grpc::take_number;

/// The first byte of a frame that contains a message.
const MESSAGE: u8 = 3;
/// The length of the sender's stamp, which follows it.
const STAMP_BYTES: usize = 16;

/// Returns a description such as `entries 12 to 14 in term 2`, or `None` if this is no message of the protocol.
pub(super) fn describe(frame: &[u8]) -> Option<String> {
    let (&kind, rest) = frame.split_first()?;
    let fields = &mut rest.get(STAMP_BYTES..).filter(|_| kind == MESSAGE)?;
    let [_from, _to, term, body] = take_numbers(fields)?;
    let what = match body {
        0 => format!("asks for a pre-vote for term {}", take_number(fields)?),
        1 => {
            let [next, granted] = take_numbers(fields)?;
            format!("{} a pre-vote for term {next}", granting(granted))
        }
        2 => "asks for a vote".to_owned(),
        3 => format!("{} the vote", granting(take_number(fields)?)),
        4 => {
            let [_, before, count] = take_numbers(fields)?;
            match count {
                0 => "heartbeat".to_owned(),
                1 => format!("entry {}", before + 1),
                _ => format!("entries {} to {}", before + 1, before + count),
            }
        }
        5 => format!("accepts up to entry {}", take_number(fields)?),
        6 => format!("has no matching entry {}", take_number(fields)?),
        7 => "asks to start an election".to_owned(),
        8 => {
            let [_, last] = take_numbers(fields)?;
            format!("part of the snapshot up to entry {last}")
        }
        9 => "took a part of a snapshot".to_owned(),
        10 => "asks for the index of a read".to_owned(),
        11 => "answers with the index of a read".to_owned(),
        _ => return None,
    };
    Some(format!("{what} in term {term}"))
}

fn granting(granted: u64) -> &'static str {
    if granted == 0 { "refuses" } else { "grants" }
}

fn take_numbers<const N: usize>(bytes: &mut &[u8]) -> Option<[u64; N]> {
    let mut numbers = [0; N];
    for number in &mut numbers {
        *number = take_number(bytes)?;
    }
    Some(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_described_and_nothing_else_is() {
        let frame = |fields: &[u8]| [&[MESSAGE][..], &[9; STAMP_BYTES], fields].concat();
        // From node 1 to node 2 in term 3: an append after entry 300 of term 2, with two entries.
        let append = frame(&[1, 2, 3, 4, 2, 0xac, 0x02, 2, 7, 7]);
        assert_eq!(describe(&append).as_deref(), Some("entries 301 to 302 in term 3"));
        assert_eq!(describe(&frame(&[1, 2, 3, 3, 0])).as_deref(), Some("refuses the vote in term 3"));
        for length in 0..frame(&[1, 2, 3, 4, 2, 0xac, 0x02]).len() {
            assert_eq!(describe(&append[..length]), None, "{length} bytes");
        }
        assert_eq!(describe(&frame(&[1, 2, 3, 99])), None);
        assert_eq!(describe(&[0x45; 60]), None);
    }
}
