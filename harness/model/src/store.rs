//! The files of a run. This module defines all their names.

mod certainty;
mod directory;
mod history;
mod named;
mod statement;
mod subject;

pub use certainty::Certainty;
pub use directory::empty_folder;
pub use directory::{new_folder, replace_json, reserve, save_json};
pub use history::HistoryWriter;
pub use named::{folder_of, missing, read_json, read_output};
#[doc(hidden)]
pub use statement::{Sender, Statement};
pub use subject::Subject;
pub use whitewater_checker::reader::*;
pub use whitewater_machine::world::OutputStart;
pub use whitewater_machine::world::StateChange;

use std::path::{Path, PathBuf};

/// That of the file from which Whitewater runs a failed interleaving again.
#[doc(hidden)]
pub const CASE_EXTENSION: &str = "toml";

/// If the folder of runs has this file, a simulation measures which functions run, except those that the file lists.
pub const REACHED_BEFORE: &str = "reached-before.json";
/// If the folder of runs has this directory, a simulation that stops opens its sockets for gdb there, and can go on.
#[doc(hidden)]
pub const SOCKETS: &str = "gdb";

/// The directory of a run.
#[derive(Clone, Debug)]
pub struct RunDir(PathBuf);

impl RunDir {
    /// Creates a reference to the run that is, or will be, in this directory.
    pub fn new(path: impl Into<PathBuf>) -> RunDir {
        RunDir(path.into())
    }
    /// Returns the run in which a node has this data directory.
    #[doc(hidden)]
    pub fn of_node_data(data: &Path) -> RunDir {
        RunDir::new(data.ancestors().nth(3).unwrap_or(data))
    }
    /// Returns the path of the directory.
    pub fn path(&self) -> &Path {
        &self.0
    }
    /// Returns the path of the test: the whole plan of the run.
    pub fn test(&self) -> PathBuf {
        self.0.join("test.json")
    }
    /// Returns the path of the copy of the file that describes the system. It exists if the test names such a file.
    pub fn system_file(&self) -> PathBuf {
        self.0.join("system.toml")
    }
    /// Returns the path of the history, which has one event per line.
    pub fn history(&self) -> PathBuf {
        self.0.join("history.jsonl")
    }
    /// Returns the path of the operations that were tried again after the final reads, in the format of a history.
    #[doc(hidden)]
    pub fn retries(&self) -> PathBuf {
        self.0.join("retries.jsonl")
    }
    /// Returns the path of the statements that a SQL database has got.
    #[doc(hidden)]
    pub fn statements(&self) -> PathBuf {
        self.0.join("statements.tsv")
    }
    /// Returns the folder for the failed interleavings, as files that run without Whitewater.
    #[doc(hidden)]
    pub fn cases(&self) -> PathBuf {
        self.0.join("cases")
    }
    /// Returns the path of those statements that prove the violations.
    #[doc(hidden)]
    pub fn proof(&self) -> PathBuf {
        self.0.join("proof.txt")
    }
    /// Returns the path of the schedule: the planned faults and their effects. It is updated during the run.
    pub fn schedule(&self) -> PathBuf {
        self.0.join("schedule.json")
    }
    /// The inputs and the fingerprint of a deterministic run.
    pub fn simulation(&self) -> PathBuf {
        self.0.join("simulation.json")
    }
    /// The stacks of the file operations of a deterministic run.
    #[doc(hidden)]
    pub fn stacks(&self) -> PathBuf {
        self.0.join("stacks.json")
    }
    /// The last pauses of each fault of `preempt`, and the functions that have run.
    #[doc(hidden)]
    pub fn observations(&self) -> PathBuf {
        self.0.join("code.json")
    }
    /// The folder in which `explain` keeps the replay with the fewest pauses, as `run`.
    #[doc(hidden)]
    pub fn race(&self) -> PathBuf {
        self.0.join("race")
    }
    /// Returns the file to which nodes print their messages of Raft.
    pub fn raft_messages(&self) -> PathBuf {
        self.0.join("raft-messages.jsonl")
    }
    /// Returns the folder to which programs write their assertions.
    pub fn assertions(&self) -> PathBuf {
        self.0.join("assertions")
    }
    /// Returns the folder with the output and the notes of the commands of a workload.
    pub fn commands(&self) -> PathBuf {
        self.0.join("commands")
    }
    /// Returns the path of the [`Certainty`]. Only a deterministic finding of a search has it.
    pub fn certainty(&self) -> PathBuf {
        self.0.join("certainty.json")
    }
    /// Returns the path of the result of the replays with which `explain` has looked for lost changes.
    #[doc(hidden)]
    pub fn cause(&self) -> PathBuf {
        self.0.join("cause.json")
    }
    /// Returns the path of the result of the replays with fewer faults.
    #[doc(hidden)]
    pub fn needed_faults(&self) -> PathBuf {
        self.0.join("faults.json")
    }
    /// Returns the path of the timeline. Only a replay by `explain` has it.
    #[doc(hidden)]
    pub fn timeline(&self) -> PathBuf {
        self.0.join("timeline.bin")
    }
    /// Returns the path of what `explain` has taken from the timeline for a failure.
    #[doc(hidden)]
    pub fn paths(&self) -> PathBuf {
        self.0.join("paths.json")
    }
    /// The same for the strings of `--follow`.
    #[doc(hidden)]
    pub fn followed(&self) -> PathBuf {
        self.0.join("followed.json")
    }
    /// Returns the path of the last promise of Raft before each restart. Only a run with file operations has it.
    #[doc(hidden)]
    pub fn promises(&self) -> PathBuf {
        self.0.join("promises.json")
    }
    /// Returns the path of the values from which the verdict follows.
    pub fn evidence(&self) -> PathBuf {
        self.0.join("evidence.json")
    }
    /// Returns the path of the [`Subject`]. Only a finding of a search has it.
    pub fn subject(&self) -> PathBuf {
        self.0.join("subject.json")
    }
    /// Returns the path of the file that marks a run whose nodes have not come up.
    #[doc(hidden)]
    pub fn no_start(&self) -> PathBuf {
        self.0.join("no-start.json")
    }
    /// Returns the path of the events of the nodes. Only the trials of a search have it.
    pub fn events(&self) -> PathBuf {
        self.0.join("events.json")
    }
    /// Returns the path of the crash points that the nodes have passed. Only the deterministic trials of a search have it.
    #[doc(hidden)]
    pub fn points(&self) -> PathBuf {
        self.0.join("points.json")
    }
    /// Returns the folder that all commands of a run share, and that no fault touches.
    #[doc(hidden)]
    pub fn notes(&self) -> PathBuf {
        self.commands().join("notes")
    }
    /// Returns the path of the messages between nodes before the first violation. It exists if there is one.
    pub fn messages(&self) -> PathBuf {
        self.0.join("messages.jsonl")
    }
    /// Returns the path of the standard error of all client programs. It exists if one has printed something.
    pub fn client_log(&self) -> PathBuf {
        self.0.join("clients.stderr")
    }
    /// Returns the path of the verdict.
    pub fn results(&self) -> PathBuf {
        self.0.join("results.json")
    }
    /// Returns the path of the HTML report.
    pub fn report(&self) -> PathBuf {
        self.0.join("report.html")
    }
    /// Returns the path of the JUnit report for CI systems.
    pub fn junit(&self) -> PathBuf {
        self.0.join("junit.xml")
    }
    /// Returns the path of a picture: `latency`, `throughput`, `roles` or `violation`.
    pub fn picture(&self, name: &str) -> PathBuf {
        self.0.join(format!("{name}.png"))
    }
    /// Returns the path of a node's directory.
    #[doc(hidden)]
    pub fn nodes(&self) -> PathBuf {
        self.0.join("nodes")
    }

    pub fn node(&self, name: &str) -> PathBuf {
        self.nodes().join(name)
    }
    /// Returns the path of a node's data directory.
    pub fn node_data(&self, name: &str) -> PathBuf {
        self.node(name).join("data")
    }
    /// Returns the path of a node's trace.
    pub fn node_trace(&self, name: &str) -> PathBuf {
        self.node(name).join("trace.jsonl")
    }
    /// Returns the path of the record of a node's roles. It exists if the node writes no trace.
    pub fn node_roles(&self, name: &str) -> PathBuf {
        self.node(name).join("roles.jsonl")
    }
    /// Returns the path of the record of when a node ran (see [`StateChange`]).
    pub fn node_states(&self, name: &str) -> PathBuf {
        self.node(name).join("states.jsonl")
    }
    /// Returns the path of the record of a node's file operations. Only a run with a violation and served disks has it.
    #[doc(hidden)]
    pub fn node_files(&self, name: &str) -> PathBuf {
        self.node(name).join("files.json")
    }
    /// Returns the path of a node's standard output. It contains the output of all its processes, one after the other.
    pub fn node_stdout(&self, name: &str) -> PathBuf {
        self.node(name).join("stdout")
    }
    /// Returns the path of a node's standard error.
    pub fn node_stderr(&self, name: &str) -> PathBuf {
        self.node(name).join("stderr")
    }
}
