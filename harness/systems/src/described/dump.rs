//! Reads a node's own copy of the data, with the command `digest` or the request `dump`.

use super::{
    description::{Access, ClientDescription},
    node::Node,
};
use crate::{checker::replicas::Dump, future::BoxFuture};
use serde_json::Value;
use std::io;
use tokio::time::Instant;

impl Node {
    pub fn dump(&self, client: &ClientDescription) -> Option<BoxFuture<'static, io::Result<Dump>>> {
        let limit = self.command_limit;
        if let Some(command) = &self.description.digest {
            let errand = self.errand("digest", command, &self.values);
            return Some(Box::pin(async move { Ok(of_bytes(&errand.run_for_bytes(limit).await?)) }));
        }
        if let Some(database) = self.database.clone() {
            let servers = database.servers();
            let own = servers.iter().find(|server| server.name == self.name && servers.len() > 1 && self.has_load)?;
            return Some(database.dump(own.clone()));
        }
        let failed = |error| io::Error::other(format!("the request `dump` has failed: {error}"));
        match &client.access {
            _ if !self.is_of_first_role || !client.offers("dump") => None,
            Access::Program(command) => {
                let mut client = self.client(command, &self.control_values(), self.control_spec());
                Some(Box::pin(async move { client.dump(limit).await.map(of_answer).map_err(failed) }))
            }
            Access::Http(api) => {
                let mut client = self.http_client(api, self.control_values(), &self.control_spec());
                Some(Box::pin(async move { client.dump(Instant::now() + limit).await.map(of_answer).map_err(failed) }))
            }
            Access::Redis(_) | Access::Sql(_) | Access::Brokers(_) | Access::None => None,
        }
    }
}

fn of_answer([revision, content]: [Value; 2]) -> Dump {
    let revision = match revision {
        Value::Null => None,
        Value::String(text) => Some(text),
        other => Some(other.to_string()),
    };
    Dump { revision, content }
}

fn of_bytes(output: &[u8]) -> Dump {
    if output.trim_ascii().is_empty() {
        return Dump { revision: None, content: Value::Null };
    }
    let parts = output.utf8_chunks().map(|part| format!("{}{}", part.valid(), part.invalid().escape_ascii()));
    of_output(&String::from_iter(parts))
}

/// Each line is an entry, except for a first one such as `revision 17`.
fn of_output(output: &str) -> Dump {
    let lines = output.trim_start_matches('\u{feff}').lines();
    let mut lines = lines.filter(|line| !line.is_empty()).peekable();
    let revision = lines.peek().and_then(|line| revision(line.trim()));
    let content = lines.skip(revision.is_some().into()).collect();
    // A script that could not find the revision prints an empty one.
    Dump { revision: revision.filter(|revision| !revision.is_empty()).map(str::to_owned), content }
}

fn revision(line: &str) -> Option<&str> {
    let separators = [' ', '\t', ':', '='];
    let (word, rest) = line.split_once(separators).unwrap_or((line, ""));
    let rest = rest.trim_start_matches(separators);
    // Further words may be the digest, which has to be compared.
    (word.eq_ignore_ascii_case("revision") && !rest.contains(char::is_whitespace)).then_some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};
    use serde_json::json;

    #[test]
    fn only_a_line_with_one_value_is_a_revision() {
        for (output, entry) in [("17 abc", "17 abc"), ("revision 7 abc", "revision 7 abc"), ("revision \nabc", "abc")] {
            assert_eq!(of_output(output), Dump { revision: None, content: json!([entry]) });
        }
    }

    #[test]
    fn each_byte_counts_and_no_output_has_no_content() {
        assert_ne!(of_bytes(b"k \xf9"), of_bytes(b"k \xfa"));
        assert_ne!(of_bytes(b"k a"), of_bytes(b"k a "));
        assert!(of_bytes(b"\n").content.is_null());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn a_revision_is_read_in_any_spelling(start in "\u{feff}?\n?[Rr]evision[ :=\t]{1,2}7 ?\r?\n", entry in "[!-~é]{1,9}") {
            let expected = Dump { revision: Some("7".to_owned()), content: json!([entry]) };
            prop_assert_eq!(of_output(&(start + &entry)), expected);
        }
    }
}
