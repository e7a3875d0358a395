//! The command that starts a process of a node.
//!
//! If a node needs preparation, its main process begins as a shell script, which then becomes the node. So the preparation
//! happens where the node runs, and what goes wrong is in the node's output.

use super::{command::CommandLine, description::NodeDescription, template::Values};
use crate::{
    shell::quote,
    system::Setup,
    view::{self, BOOT_MARK, SETUP_MARK},
};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::Command,
};

/// GNU tar, with all extended attributes. With another tar, no setup is kept.
const TAR: &str = "command -p tar --xattrs '--xattrs-include=*'";
/// The options that keep holes and the ns of times, and leave out the times that differ between equal folders.
const EXACTLY: &str =
    "--format=posix --sparse --pax-option=exthdr.name=%d/%f.pax,exthdr.mtime=0,delete=atime,delete=ctime";

/// The start of a node.
pub struct Start<'a> {
    pub description: &'a NodeDescription,
    pub values: Values,
    /// The folder in which the commands run.
    pub folder: &'a Path,
    /// The node's data folder.
    pub data: &'a Path,
    /// The files that replace words of the commands.
    pub binaries: BTreeMap<String, PathBuf>,
    /// Whether the node is the first one of its role.
    pub is_first: bool,
    /// Whether the node was added to the members.
    pub joins: bool,
}

impl Start<'_> {
    /// Returns the command of the main process.
    pub fn main(&self) -> Command {
        let NodeDescription { command, first_command, join_command, setup, .. } = self.description;
        let command = join_command.as_ref().filter(|_| self.joins).unwrap_or(command);
        if !self.has_preparation() {
            return self.command(self.words(command));
        }
        let prepared = quote(self.prepared());
        let mut script = format!("set -e\nif [ -e {prepared} ]; then exec {}; fi\n", self.line(command));
        if setup.is_some() {
            let kept = quote(Setup::folder(self.data));
            script += &format!("if [ -e {kept} ]; then\n{}else\n{}fi\n", self.unpacking(), self.preparation(self.data));
            script += &format!("if [ -e {BOOT_MARK} ] && [ -w /run ]; then printf %s {prepared} > {SETUP_MARK}; fi\n");
        } else {
            script += &self.preparation(self.data);
        }
        let first = first_command.as_ref().filter(|_| self.is_first && !self.joins).unwrap_or(command);
        script += &format!(": > {prepared}\nexec {}\n", self.line(first));
        self.shell(script)
    }

    /// Returns the setup of the node, if other runs may use its result.
    pub fn setup(&self) -> Option<Setup> {
        if !self.description.has_setup_to_keep() {
            return None;
        }
        // The real path of the data differs between runs, and no setup is told it.
        let mut inputs = self.preparation(Path::new(""));
        for (name, value) in &self.description.environment {
            inputs += &format!("{name}={}\n", quote(value.fill(&self.values)));
        }
        let archive = quote(Setup::folder(self.data).join(Setup::DATA));
        Some(Setup {
            digest: format!("{:016x}", simulator::digest(inputs.as_bytes())),
            command: self.shell(format!("set -e\n{}", self.preparation(self.data))),
            archive_command: self.shell(format!("{TAR} {EXACTLY} -cf {archive} -C {} .", quote(self.data))),
        })
    }

    /// Returns the lines of a script that write the files into a folder, and run the setup.
    fn preparation(&self, data: &Path) -> String {
        let mut script = String::new();
        for (name, text) in &self.description.files {
            let (path, text) = (quote(data.join(name)), quote(text.fill(&self.values)));
            script += &format!("mkdir -p \"$(dirname {path})\"\nprintf %s {text} > {path}\n");
        }
        if let Some(setup) = &self.description.setup {
            script += &format!("(exec {})\n", self.line(setup));
        }
        script
    }

    /// Returns the lines that replace those, if another run has made the data. The node's `PATH` may lack these programs.
    fn unpacking(&self) -> String {
        let folder = Setup::folder(self.data);
        let [archive, stdout, stderr, seconds] = Setup::FILES.map(|name| quote(folder.join(name)));
        format!(
            "{TAR} -xpf {archive} -C {data}\n\
             command -p cat {stdout}\n\
             command -p cat {stderr} >&2\n\
             command -p sleep \"$(command -p cat {seconds})\"\n\
             command -p rm -r {folder}\n",
            data = quote(self.data),
            folder = quote(&folder),
        )
    }

    /// Returns the command of another process, which waits until the node is prepared.
    pub fn other(&self, command: &CommandLine) -> Command {
        if !self.has_preparation() {
            return self.command(self.words(command));
        }
        let prepared = quote(self.prepared());
        self.shell(format!("until [ -e {prepared} ]; do sleep 0.01; done\nexec {}\n", self.line(command)))
    }

    pub fn has_preparation(&self) -> bool {
        let NodeDescription { first_command, setup, files, .. } = self.description;
        first_command.is_some() || setup.is_some() || !files.is_empty()
    }

    /// Returns the path of a file that exists once the node has been prepared. It is not in the data folder, which some
    /// systems want to be empty, and in which faults may delete files.
    pub fn prepared(&self) -> PathBuf {
        self.data.with_file_name("prepared")
    }

    fn shell(&self, script: String) -> Command {
        self.command(("sh".to_owned(), vec!["-c".to_owned(), script]))
    }

    fn command(&self, words: (String, Vec<String>)) -> Command {
        command_of(words, self.description, &self.values, self.folder)
    }

    fn words(&self, command: &CommandLine) -> (String, Vec<String>) {
        command.with(&self.binaries).words(&self.values, self.description.folder(self.folder))
    }

    /// Returns a command as a line of a shell script.
    fn line(&self, command: &CommandLine) -> String {
        let (program, arguments) = self.words(command);
        [program].iter().chain(&arguments).map(quote).collect::<Vec<_>>().join(" ")
    }
}

/// Returns a command with the environment and the user of a node.
pub fn command_of(
    (program, arguments): (String, Vec<String>),
    node: &NodeDescription,
    values: &Values,
    folder: &Path,
) -> Command {
    let mut command = Command::new(program);
    command.args(arguments).current_dir(folder);
    // The frames tell two panics in one file apart. Backtraces of mere errors would slow the node down.
    if node.image.is_none()
        && std::env::var_os("RUST_BACKTRACE").is_none()
        && !node.environment.contains_key("RUST_BACKTRACE")
    {
        command.env("RUST_BACKTRACE", "1");
        command.env("RUST_LIB_BACKTRACE", std::env::var_os("RUST_LIB_BACKTRACE").unwrap_or_else(|| "0".into()));
    }
    command.envs(node.environment.iter().map(|(name, value)| (name, value.fill(values))));
    if node.ordinary_user == Some(true) {
        view::leave_root(&mut command);
    }
    command
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{described::Description, test::Test};
    use serde_json::{Value, json};

    /// Starts a node with this description, and returns what it prints.
    fn run(node: &Value, data: &Path, is_first: bool) -> String {
        run_with(&BTreeMap::new(), node, data, is_first)
    }

    fn run_with(binaries: &BTreeMap<String, PathBuf>, node: &Value, data: &Path, is_first: bool) -> String {
        let file = json!({"node": node, "client": {"protocol": "redis", "port": 1}});
        let description: Description = serde_json::from_value(file).expect("a description");
        let spec = crate::system::NodeSpec {
            name: "n1".to_owned(),
            data: data.to_owned(),
            trace: None,
            listen: "10.0.0.1:1".parse().expect("an address"),
            client: "10.0.0.1:2".parse().expect("an address"),
            control: "10.0.1.1:2".parse().expect("an address"),
            peers: vec![],
            joins: false,
            spares: vec![],
            seed: 1,
            allows_faults: false,
        };
        let values = Values::new(&spec, &Test::example(), &description);
        let folder = data.parent().expect("a folder");
        let start = Start {
            description: &description.node,
            values,
            folder,
            data,
            binaries: binaries.clone(),
            is_first,
            joins: false,
        };
        let output = start.main().output().expect("it starts");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).expect("text")
    }

    #[test]
    fn a_node_is_prepared_before_its_first_start_only() {
        let folder = tempfile::tempdir().expect("a folder");
        let data = folder.path().join("it's data");
        let node = json!({
            "command": ["cat", "{data}/conf/id"],
            "first_command": ["sh", "-c", "echo founded; cat \"$0\"", "{data}/conf/id"],
            "setup": ["sh", "-c", "echo set up by $BY"],
            "files": {"conf/id": "{number} 'quoted' $HOME\n"},
            "environment": {"BY": "{name}"},
            "ready": "tcp:1",
        });
        assert_eq!(run(&node, &data, true), "set up by n1\nfounded\n1 'quoted' $HOME\n");
        assert_eq!(run(&node, &data, true), "1 'quoted' $HOME\n");
    }

    #[test]
    fn only_the_first_node_founds_the_cluster() {
        let folder = tempfile::tempdir().expect("a folder");
        let node = json!({"command": ["echo", "joins"], "first_command": ["echo", "founds"], "ready": "tcp:1"});
        assert_eq!(run(&node, &folder.path().join("data"), false), "joins\n");
        let node = json!({"command": ["./own", "{host}"], "ready": "tcp:1"});
        std::os::unix::fs::symlink("/bin/echo", folder.path().join("own")).expect("a link");
        assert_eq!(run(&node, &folder.path().join("data"), true), "10.0.0.1\n");
    }

    #[test]
    fn a_program_or_a_script_is_replaced_by_another_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let node = json!({"command": ["./own", "own.py", "own"], "ready": "tcp:1"});
        let files = BTreeMap::from(
            [("./own", "/bin/echo"), ("own.py", "/new.py")].map(|(name, file)| (name.to_owned(), file.into())),
        );
        assert_eq!(run_with(&files, &node, &folder.path().join("data"), true), "/new.py own\n");
    }
}
