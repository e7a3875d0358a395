//! A web page that lists all runs in a folder, and shows running tests.

mod http;
mod page;
mod running;
mod runs;

pub(crate) use page::STYLE;

use http::{Request, Response};
use runs::Runs;
use std::{
    net::{IpAddr, SocketAddr, TcpListener},
    path::Path,
    thread::{scope, sleep},
    time::Duration,
};

/// The number of requests that are answered at the same time.
const WORKERS: usize = 16;
/// How long a worker waits if the machine refuses a connection, for example because too many files are open.
const PAUSE: Duration = Duration::from_millis(100);

/// Serves the page for the runs in a folder, and never returns. `is_private` says that only this machine can connect.
pub fn serve(listener: &TcpListener, folder: &Path, is_private: bool) {
    let site = Site { runs: Runs::new(folder), is_private };
    scope(|scope| {
        for _ in 0..WORKERS {
            scope.spawn(|| site.serve(listener));
        }
    });
}

struct Site {
    runs: Runs,
    /// Whether only this machine can connect.
    is_private: bool,
}

impl Site {
    fn serve(&self, listener: &TcpListener) {
        loop {
            match listener.accept() {
                // A client that goes away is no error of the server.
                Ok((stream, _)) => drop(http::serve(stream, |request| self.answer(request))),
                Err(_) => sleep(PAUSE),
            }
        }
    }

    fn answer(&self, request: &Request) -> Response {
        // The owner of a domain can make its name lead to this machine. Without this check, his pages could read the runs.
        if self.is_private && !is_local(&request.host) {
            return Response::error("403 Forbidden");
        }
        match request.path.as_str() {
            "/" => Response::html(page::page(&self.runs, &request.filter)),
            "/page.css" => Response::text("text/css", STYLE),
            "/page.js" => Response::text("text/javascript", page::SCRIPT),
            path => {
                let run = path.strip_prefix("/runs/").and_then(|path| path.strip_suffix("/report.html"));
                let report = run.and_then(|run| self.runs.report(run));
                report.map_or_else(|| Response::error("404 Not Found"), Response::html_file)
            }
        }
    }
}

/// Returns whether a `Host` header names an address, or this machine.
fn is_local(host: &str) -> bool {
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    name == "localhost" || host.parse::<SocketAddr>().is_ok() || host.parse::<IpAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_and_localhost_are_local() {
        assert!(
            ["localhost", "localhost:7700", "127.0.0.1", "127.0.0.1:7700", "[::1]:7700"]
                .iter()
                .all(|host| is_local(host))
        );
        assert!(
            ["", "example.org", "localhost.example.org:7700", "127.0.0.1.example.org"]
                .iter()
                .all(|host| !is_local(host))
        );
    }
}
