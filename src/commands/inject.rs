//! `whitewater inject`: injects a fault into the cluster that `whitewater up` has started.

use super::{
    print,
    up::{CONTROL, Reply},
};
use crate::{Failure, cli::InjectOptions, exit::Exit};
use std::{
    io::{BufRead as _, BufReader, Write as _},
    os::unix::net::UnixStream,
};

/// Sends the request, and prints what happens until the fault is over.
pub fn run(options: &InjectOptions) -> Result<Exit, Failure> {
    let cluster = options.cluster.display();
    let refuse = |error| {
        Failure::bad_input(format!(
            "no cluster is up in {cluster} ({error}): start one with `whitewater up`, or name its folder with --cluster"
        ))
    };
    let mut control = UnixStream::connect(options.cluster.join(CONTROL)).map_err(refuse)?;
    writeln!(control, "{}", options.fault.join(" ")).map_err(Failure::machine)?;
    for line in BufReader::new(control).lines() {
        let reply: Reply = serde_json::from_str(&line.map_err(Failure::machine)?).map_err(Failure::trouble)?;
        match reply.exit {
            Some(Exit::BadInput) => return Err(Failure::bad_input(reply.text)),
            Some(exit) => {
                print(&reply.text);
                return Ok(exit);
            }
            None => print(&reply.text),
        }
    }
    Err(Failure::trouble(format!("the cluster in {cluster} was removed")))
}
