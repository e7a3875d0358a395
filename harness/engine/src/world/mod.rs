//! Where a test happens: nodes, the links between them, their processes, and time.
//!
//! The worlds know no test. This module describes to them the nodes and the files of one: in [`local`] behind proxies, in
//! [`sandbox`] with a network of their own, and in [`piped`] with only their standard input and output.

pub mod local;
pub mod piped;
pub mod sandbox;

pub use whitewater_machine::world::*;

use crate::{crash, store::RunDir, test::Test};
use std::path::Path;

fn site(test: &Test, run: &RunDir) -> Site {
    let (jobs, spares) = (test.job_names(), test.spare_names());
    let node = |name: String| SiteNode {
        is_spare: spares.contains(&name),
        is_job: jobs.contains(&name),
        folder: run.node(&name),
        data: run.node_data(&name),
        trace: run.node_trace(&name),
        stdout: run.node_stdout(&name),
        stderr: run.node_stderr(&name),
        states: run.node_states(&name),
        name,
    };
    Site { nodes: test.all_node_names().into_iter().map(node).collect(), seed: test.seed, last_words }
}

fn last_words(streams: [(&Path, u64); 2]) -> String {
    let [output, errors] = streams.map(|(file, from)| crash::last_words(file, from, file));
    crash::more_telling(errors, output)
}
