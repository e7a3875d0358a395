//! Opens a report in Chromium.

use std::{fs, path::Path, process::Command};

/// Adds a script to the report in a folder, and returns the title that this gives the page in a window of 1280 × 900.
pub fn title_after(script: &str, folder: &Path) -> String {
    let page = fs::read_to_string(folder.join("report.html")).expect("a page");
    fs::write(folder.join("read.html"), page.replace("</body>", &format!("{script}</body>"))).expect("a file");
    let mut browser = Command::new("chromium");
    browser.args(["--headless", "--no-sandbox", "--window-size=1280,900"]);
    browser.args(["--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND"]);
    browser.arg(format!("--user-data-dir={}", folder.join("profile").display()));
    let output = browser.arg("--dump-dom").arg(folder.join("read.html")).output().expect("Chromium is installed");
    let page = super::stdout(&output);
    let title = page.split_once("<title>").and_then(|(_, rest)| rest.split_once("</title>"));
    title.unwrap_or_else(|| panic!("{}", super::stderr(&output))).0.to_owned()
}
