//! The texts of the files with which programs resolve the names of nodes.

use std::net::IpAddr;

/// Returns a file as hosts(5) describes it, in which the names of the nodes have these addresses and no others.
pub(super) fn with_nodes(hosts: &str, nodes: &[(IpAddr, &str)]) -> String {
    let mut text: String = nodes.iter().map(|(address, name)| format!("{address} {name}\n")).collect();
    for line in hosts.lines() {
        let words = line.split('#').next().unwrap_or_default().split_whitespace();
        let words: Vec<_> =
            words.filter(|word| !nodes.iter().any(|(_, name)| name.eq_ignore_ascii_case(word))).collect();
        if words.len() > 1 {
            text += &(words.join(" ") + "\n");
        }
    }
    text
}

/// Returns a file as nsswitch.conf(5) describes it, with which no service of the machine is asked before `/etc/hosts`.
pub(super) fn with_files_first(services: &str) -> String {
    let change = |line: &str| match line.strip_prefix("hosts:") {
        Some(others) if !others.trim_start().starts_with("files") => format!("hosts: files {others}\n"),
        _ => format!("{line}\n"),
    };
    services.lines().map(change).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_node_has_one_address_and_other_names_keep_theirs(lines in "(n1|N1|n10|1\\.2\\.3\\.4|[ \t\n#]){0,30}") {
            let text = with_nodes(&format!("{lines}\n::1 n1 localhost"), &[([10, 1, 0, 1].into(), "n1")]);
            prop_assert!(text.starts_with("10.1.0.1 n1\n") && text.ends_with("\n::1 localhost\n"));
            prop_assert_eq!(text.split_whitespace().filter(|word| word.eq_ignore_ascii_case("n1")).count(), 1);
        }
    }
}
