//! Compose files and images. The tests build their images from installed programs. Root runs them as an ordinary user if the
//! machine allows that user a sandbox.

mod containers;
mod findings;
mod restarts;

use crate::{Folder, stderr, stdout};
use std::{
    fs,
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    process::Command,
};
use whitewater_image::{Config, build};
use whitewater_model::shell::quote;

const MODES: [&str; 2] = ["", "--deterministic"];
const PASSWD: &str = "root:x:0:0::/root:/bin/sh\napp:x:999:998::/home/app:/bin/sh\n";

/// A project in `project`, the files of its next image in `files`, and its images in `images`.
struct Stack(Folder);

impl Stack {
    /// The image begins with BusyBox.
    fn new() -> Stack {
        let stack = Stack(crate::folder());
        stack.write("files/etc/passwd", PASSWD);
        stack.write("files/etc/group", "root:x:0:\napp:x:998:\n");
        for folder in ["files/bin", "files/tmp", "project"] {
            fs::create_dir(stack.path(folder)).expect("a folder");
        }
        stack.install("/bin/busybox");
        for applet in shell("/bin/busybox --list").lines().filter(|name| *name != "busybox") {
            symlink("busybox", stack.path("files/bin").join(applet)).expect("a link");
        }
        // The folder of the build may be closed to other users. If this process wrote the copy, a child of another test
        // could inherit it open, and it could not be executed.
        shell(&format!("cp {} {}", quote(env!("CARGO_BIN_EXE_whitewater")), quote(stack.path("whitewater"))));
        stack
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap_or(Path::new("/"))).expect("a folder");
        fs::write(&path, text).expect("a file");
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("a file");
    }

    /// Copies files of this machine into the image, with the libraries that they need.
    fn install(&self, paths: &str) {
        let libraries =
            format!("$(ldd $(find -L {paths} -type f -name '*.so') {paths} | grep -oP '\\s\\K/\\S+' | sort -u)");
        shell(&format!("cd / && cp -rLp --parents {paths} {libraries} {}", quote(self.path("files"))));
    }

    /// Returns the digest.
    fn build(&self, tag: &str, config: &Config) -> String {
        build::write(&self.path("images"), &self.path("files"), tag, config).expect("an image").to_string()
    }

    /// Runs the program in the project, demands an exit code, and returns the output with single spaces between its words.
    #[track_caller]
    fn run(&self, arguments: &str, code: i32) -> String {
        let mut command = Command::new("setpriv");
        let is_open = |device: &str| fs::metadata(device).is_ok_and(|it| it.permissions().mode() & 0o006 == 0o006);
        if nix::unistd::getuid().is_root() && is_open("/dev/net/tun") && is_open("/dev/fuse") {
            shell(&format!("chown -R 65534:65534 {}", self.0.path().display()));
            command.args(["--reuid=65534", "--regid=65534", "--clear-groups"]);
        }
        command.arg(self.path("whitewater")).args(arguments.split_whitespace()).current_dir(self.path("project"));
        command.env_clear().env("PATH", "/usr/bin:/bin").env("SECRET_OF_HOST", "secret");
        command.env("WHITEWATER_IMAGES", self.path("images")).env("WHITEWATER_CACHE", self.path("cache"));
        let output = command.output().expect("the program starts");
        let said = stderr(&output) + &stdout(&output);
        assert_eq!(output.status.code(), Some(code), "{arguments}: {said}");
        Vec::from_iter(said.split_whitespace()).join(" ")
    }

    #[track_caller]
    fn test(&self, options: &str, code: i32) -> String {
        self.run(&format!("test --system compose.yaml --seed 1 {options}"), code)
    }

    /// Returns the standard output of a node in the last run.
    fn output_of(&self, node: &str) -> String {
        self.read(&format!("project/runs/latest/nodes/{node}/stdout"))
    }
}

fn shell(script: &str) -> String {
    let output = Command::new("sh").args(["-c", script]).output().expect("a shell");
    assert!(output.status.success(), "{script}: {}", stderr(&output));
    stdout(&output)
}

fn words(line: &str) -> Vec<String> {
    line.split(' ').map(str::to_owned).collect()
}
