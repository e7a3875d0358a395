//! Asks `docker` or `podman` for an image that it has. None of these commands pulls.

use crate::{
    Digest, Problem,
    progress::{Reporter, Step},
    source::Source,
};
use std::{
    io::{self, ErrorKind, Read},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::mpsc::{self, Receiver},
    thread,
    time::Duration,
};

const ANSWER_LIMIT: Duration = Duration::from_secs(60);

/// The exit code is the same for a missing image and for a missing daemon.
const ABSENT: [&str; 3] = ["no such image", "no such object", "image not known"];

/// Why a tool has not given an image.
#[derive(Debug, PartialEq, Eq)]
pub enum Answer {
    Absent,
    /// With the tool's own message.
    Unreachable(String),
}

pub(crate) struct Tool(pub PathBuf);

impl Tool {
    pub fn name(&self) -> String {
        self.0.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    fn start(&self, arguments: &[&str]) -> io::Result<Child> {
        Command::new(&self.0).args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()
    }

    /// `None` if the tool is not installed. With containerd, Docker's ID is not the digest of the configuration.
    pub fn image_id(&self, name: &str) -> Option<Result<Digest, Answer>> {
        match self.start(&["image", "inspect", "--format", "{{.Id}}", name]) {
            Ok(child) => Some(read_id(child)),
            // The second error comes from a folder of the PATH that this user cannot enter.
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => None,
            Err(error) => Some(Err(Answer::Unreachable(error.to_string()))),
        }
    }

    /// It takes the ID, because a build may give the name to another image at any time.
    pub fn save(&self, id: &Digest, folder: &Path, reporter: &mut Reporter) -> Result<Source, Problem> {
        let failed = |message| Problem::Save { tool: self.name(), message };
        reporter.begin(Step::Reading);
        let mut child = self.start(&["save", &id.to_string()]).map_err(|error| failed(error.to_string()))?;
        let errors = collect(child.stderr.take());
        let mut archive = child.stdout.take().expect("the output is a pipe");
        let source = Source::copied(&mut reporter.counting(&mut archive), folder);
        let refused_early = source.is_err() && !matches!(archive.read(&mut [0]), Ok(0));
        if refused_early {
            let _ = child.kill();
        }
        let status = child.wait().map_err(|error| failed(error.to_string()))?;
        if status.success() || refused_early {
            return source;
        }
        Err(failed(last_line(&errors.recv_timeout(ANSWER_LIMIT).unwrap_or_default())))
    }
}

fn read_id(mut child: Child) -> Result<Digest, Answer> {
    let errors = collect(child.stderr.take());
    let output = collect(child.stdout.take()).recv_timeout(ANSWER_LIMIT);
    if output.is_err() {
        let _ = child.kill();
    }
    let _ = child.wait();
    let output = output.map_err(|_| Answer::Unreachable(format!("no answer in {} s", ANSWER_LIMIT.as_secs())))?;
    if let Some(id) = output.lines().find_map(|line| Digest::from_hex(line.trim().trim_start_matches("sha256:"))) {
        return Ok(id);
    }
    let errors = errors.recv_timeout(ANSWER_LIMIT).unwrap_or_default();
    if ABSENT.iter().any(|words| errors.to_lowercase().contains(words)) {
        return Err(Answer::Absent);
    }
    Err(Answer::Unreachable(last_line(&errors)))
}

fn collect(pipe: Option<impl Read + Send + 'static>) -> Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        if let Some(mut pipe) = pipe {
            let _ = pipe.read_to_end(&mut bytes);
        }
        let _ = sender.send(String::from_utf8_lossy(&bytes).into_owned());
    });
    receiver
}

fn last_line(text: &str) -> String {
    text.trim().lines().next_back().unwrap_or("it gave no reason").to_owned()
}
