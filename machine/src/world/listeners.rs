//! The TCP ports on which a node offers a service to others.

use std::{collections::BTreeSet, fs, net::IpAddr, ops::RangeInclusive};

/// The ports that Linux chooses for a socket in a new network namespace.
const EPHEMERAL: RangeInclusive<u16> = 32768..=60999;
const LISTEN: &str = "0A";

/// Returns the listening ports in the network of a process that other hosts can reach. An ephemeral one may differ at each
/// start, and counts only if it is among the `declared` ones.
pub fn service_ports(pid: u32, declared: &[u16]) -> BTreeSet<u16> {
    // The process may have ended, and a kernel may lack IPv6.
    let tables = ["tcp", "tcp6"].map(|name| fs::read_to_string(format!("/proc/{pid}/net/{name}")).unwrap_or_default());
    let ports = tables.iter().flat_map(|table| table.lines()).filter_map(reachable_port);
    ports.filter(|port| !EPHEMERAL.contains(port) || declared.contains(port)).collect()
}

fn reachable_port(line: &str) -> Option<u16> {
    let mut fields = line.split_ascii_whitespace();
    let (address, port) = fields.nth(1)?.split_once(':')?;
    if fields.nth(1)? != LISTEN || parse_address(address)?.to_canonical().is_loopback() {
        return None;
    }
    u16::from_str_radix(port, 16).ok()
}

/// Linux prints each four bytes of an address as a number in the byte order of the CPU.
fn parse_address(text: &str) -> Option<IpAddr> {
    let mut bytes = Vec::new();
    for start in (0..text.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(text.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    match <[u8; 4]>::try_from(bytes) {
        Ok(short) => Some(short.into()),
        Err(bytes) => Some(<[u8; 16]>::try_from(bytes).ok()?.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn only_a_listener_outside_of_the_loopback_network_counts(port: u16, noise in "[0A:é ]{0,40}") {
            let read = |address: &str, state: &str| reachable_port(&format!(" 0: {address}:{port:04X} 0:0 {state} {noise}"));
            for open in ["00000000", "0100010A", "00000000000000000000000000000000"] {
                prop_assert_eq!([read(open, "0A"), read(open, "01")], [Some(port), None]);
            }
            for local in ["0B00007F", "00000000000000000000000001000000", "0000000000000000FFFF00000100007F"] {
                prop_assert_eq!(read(local, "0A"), None);
            }
            let _does_not_panic = read(&noise, "0A");
        }
    }
}
