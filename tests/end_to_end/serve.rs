//! The web page that lists runs, and reports that open in a browser.

use super::{endings::wait_for, latest, run, stderr, whitewater};
use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::TcpStream,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::Path,
    process::{Child, Stdio},
    thread,
};

struct Server {
    process: Child,
    address: String,
}

impl Server {
    fn start(folder: &Path) -> Server {
        let mut command = whitewater();
        command.arg("serve").arg(folder).args(["--listen", "127.0.0.1:0"]).stdout(Stdio::piped());
        let mut process = command.spawn().unwrap();
        let mut line = String::new();
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let address = line.trim().strip_prefix("http://").and_then(|line| line.strip_suffix('/')).expect("an address");
        Server { address: address.to_owned(), process }
    }

    /// Sends a request, and returns the response with its head.
    fn ask(&self, method: &str, path: &str, host: &str) -> String {
        let (mut stream, mut response) = (TcpStream::connect(&self.address).unwrap(), String::new());
        write!(stream, "{method} {path} HTTP/1.1\r\nHost: {host}\r\n\r\n").unwrap();
        stream.read_to_string(&mut response).unwrap();
        response
    }

    fn get(&self, path: &str) -> String {
        self.ask("GET", path, "localhost")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn a_running_test_is_shown_and_then_its_report() {
    let folder = crate::folder_in_memory();
    let out = folder.path().join("runs");
    fs::create_dir(&out).unwrap();
    let server = Server::start(&out);
    assert!(server.get("/").contains("0 runs"));
    thread::scope(|scope| {
        let test =
            scope.spawn(|| run("test --nodes 3 --nemesis kill --time-limit 3s --nemesis-interval 1s --seed 1", &out));
        wait_for("a running test", || {
            let page = server.get("/");
            page.contains("class=\"running\"") && page.contains("kill n") && page.contains(" of 3 s")
        });
        let output = test.join().unwrap();
        assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    });
    let page = server.get("/?filter=valid+kill");
    assert!(page.contains("1 run<") && !page.contains("class=\"running\""), "{page}");
    assert!(server.get("/?filter=invalid").contains("0 runs"));
    let run = latest(&out);
    let name = run.file_name().unwrap().to_str().unwrap();
    let report = format!("/runs/{}/report.html", name.replace('+', "%2B"));
    assert!(page.contains(&report), "{page}");
    assert!(server.get(&report).trim_end().ends_with("</html>"));
    let head = server.ask("HEAD", &report, "localhost");
    assert!(head.starts_with("HTTP/1.1 200 ") && head.ends_with("\r\n\r\n"), "{head}");

    // Only the reports of runs in the folder are served, and only to pages of this server.
    fs::create_dir(folder.path().join("secret")).unwrap();
    for file in ["test.json", "report.html"] {
        fs::copy(run.join(file), folder.path().join("secret").join(file)).unwrap();
    }
    symlink(folder.path().join("secret"), out.join("link")).unwrap();
    let outside = ["link", "latest", "../secret", "%2e%2e/secret", "x/../../secret", "/secret"];
    for path in
        outside.map(|name| format!("/runs/{name}/report.html")).iter().chain([&format!("/runs/{name}/test.json")])
    {
        assert!(server.get(path).starts_with("HTTP/1.1 404 "), "{path}");
    }
    assert!(server.ask("GET", "/", "example.org").starts_with("HTTP/1.1 403 "));
    assert!(server.ask("POST", "/", "localhost").starts_with("HTTP/1.1 405 "));
    assert!(server.get(&format!("/{}", "x".repeat(9000))).starts_with("HTTP/1.1 431 "));
}

#[test]
fn a_report_is_opened_by_the_desktop() {
    let folder = crate::folder();
    let (run, opener, opened) =
        (folder.path().join("run"), folder.path().join("xdg-open"), folder.path().join("opened"));
    fs::create_dir(&run).unwrap();
    fs::write(run.join("test.json"), "{}").unwrap();
    fs::write(&opener, format!("#!/bin/sh\necho \"$1\" > {}\n", opened.display())).unwrap();
    fs::set_permissions(&opener, fs::Permissions::from_mode(0o755)).unwrap();
    let report = || whitewater().arg("report").arg(&run).arg("--open").env("PATH", folder.path()).output().unwrap();
    let output = report();
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report_path = format!("{}\n", run.join("report.html").display());
    wait_for("the browser", || fs::read_to_string(&opened).is_ok_and(|path| path == report_path));
    fs::remove_file(&opener).unwrap();
    let output = report();
    assert_eq!(output.status.code(), Some(254), "{}", stderr(&output));
    assert!(stderr(&output).contains("xdg-utils"), "{}", stderr(&output));
}
