//! The files that a member needs: its configuration, and its number in the data directory.

use crate::test::NodeSpec;
use std::{
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};

/// The port on which members elect a leader. For everything else, they use the port at which the node listens to peers.
const ELECTION_PORT: u16 = 3888;
/// The unit of the limits in the configuration.
const TICK: Duration = Duration::from_millis(100);
const SILENT_TICKS_MAX: u32 = 5;
/// How long a leader and its followers wait for each other before they give up and elect another leader.
const SILENCE_MAX: Duration = TICK.saturating_mul(SILENT_TICKS_MAX);

/// Writes the files of a member, and returns the path of its configuration.
pub(super) fn write(node: &NodeSpec) -> PathBuf {
    let file = node.data.with_file_name("zoo.cfg");
    if let Err(error) = write_files(node, &file) {
        // The member ends at once without its files, and names the one that is missing.
        crate::warnings::warn_about(&file, error);
    }
    file
}

fn write_files(node: &NodeSpec, file: &Path) -> io::Result<()> {
    match fs::create_dir(&node.data) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    // A file that is written at each start would appear among the data that the member has not synced.
    let (id_file, id) = (node.data.join("myid"), number(&node.name));
    if !fs::read_to_string(&id_file).is_ok_and(|stored| stored == id) {
        fs::write(id_file, id)?;
    }
    fs::write(file, configuration(node))
}

fn configuration(node: &NodeSpec) -> String {
    let mut text = format!(
        "tickTime={}\ninitLimit=50\nsyncLimit={SILENT_TICKS_MAX}\ncnxTimeout={}\ndataDir={}\nclientPort={}\n\
         clientPortAddress={}\nmaxClientCnxns=0\nstandaloneEnabled=false\nadmin.enableServer=false\n\
         snapCount=1000\npreAllocSize=1024\n",
        TICK.as_millis(),
        SILENCE_MAX.as_millis(),
        node.data.display().to_string().replace('\\', "\\\\"),
        node.client.port(),
        node.client.ip(),
    );
    let own = (&node.name, node.listen);
    for (name, address) in node.peers.iter().map(|peer| (&peer.name, peer.address)).chain([own]) {
        let _ = writeln!(text, "server.{}={}:{}:{ELECTION_PORT}", number(name), address.ip(), address.port());
    }
    text
}

/// Returns the number in the name of a node, such as `2` for `n2`.
fn number(name: &str) -> &str {
    name.trim_start_matches(|c: char| !c.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::PeerSpec;
    use std::net::SocketAddr;

    #[test]
    fn a_member_knows_its_number_and_the_addresses_of_all_members() {
        let folder = tempfile::tempdir().expect("a folder");
        let address = |number, port| SocketAddr::from(([10, 1, 0, number], port));
        let peer = PeerSpec { name: "n1".to_owned(), address: address(1, 7000), client: address(1, 8000) };
        let node = NodeSpec {
            name: "n2".to_owned(),
            data: folder.path().join("data"),
            trace: None,
            listen: address(2, 7000),
            client: address(2, 8000),
            control: address(2, 8000),
            peers: vec![peer],
            joins: false,
            spares: Vec::new(),
            seed: 1,
            allows_faults: true,
        };
        let text = fs::read_to_string(write(&node)).expect("a configuration");
        let data = format!("dataDir={}", node.data.display());
        for line in ["server.1=10.1.0.1:7000:3888", "server.2=10.1.0.2:7000:3888", "clientPort=8000", &data] {
            assert!(text.lines().any(|found| found == line), "{line} in {text}");
        }
        assert_eq!(fs::read_to_string(node.data.join("myid")).expect("a number"), "2");
    }
}
