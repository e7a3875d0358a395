//! `whitewater serve`: serves a web page that lists all runs in a folder.

use super::print;
use crate::{Failure, cli::ServeOptions, exit::Exit};
use std::net::TcpListener;

/// Serves the page until the user ends the program.
pub fn run(options: &ServeOptions) -> Result<Exit, Failure> {
    if !options.folder.is_dir() {
        let folder = options.folder.display();
        return Err(Failure::bad_input(format!("{folder} is no folder; `whitewater test` makes the folder `runs`")));
    }
    let refuse = |error| Failure::bad_input(format!("--listen {}: {error}", options.listen));
    let listener = TcpListener::bind(&options.listen).map_err(refuse)?;
    let address = listener.local_addr().map_err(Failure::machine)?;
    let is_private = address.ip().is_loopback();
    if !is_private {
        eprintln!("warning: other machines can read these runs at {address}");
    }
    print(&format!("http://{address}/"));
    reports::serve::serve(&listener, &options.folder, is_private);
    Ok(Exit::Valid)
}
