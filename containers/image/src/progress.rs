use std::{
    fmt,
    io::{self, Read},
    time::{Duration, Instant},
};

const INTERVAL: Duration = Duration::from_secs(2);

/// It displays as one line for a user.
#[derive(Clone, Debug)]
pub struct Progress {
    reference: String,
    step: Step,
    bytes: u64,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    Reading,
    Waiting,
    Checking { total_bytes: u64 },
    Counting { total_bytes: u64 },
    Unpacking { total_bytes: u64 },
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (reference, done) = (&self.reference, self.bytes >> 20);
        let (work, total_bytes) = match self.step {
            Step::Reading => return write!(f, "reading an archive for the image {reference}: {done} MiB"),
            Step::Waiting => return write!(f, "waiting for another process that unpacks the image {reference}"),
            Step::Checking { total_bytes } => ("checked", total_bytes),
            Step::Counting { total_bytes } => ("measured", total_bytes),
            Step::Unpacking { total_bytes } => ("written", total_bytes),
        };
        write!(f, "unpacking the image {reference}: {done} of {} MiB {work}", total_bytes.div_ceil(1 << 20))
    }
}

/// Reports the first step at once, and then at most once in each `INTERVAL`.
pub(crate) struct Reporter<'a> {
    listener: &'a mut dyn FnMut(Progress),
    progress: Progress,
    reported: Option<Instant>,
}

impl<'a> Reporter<'a> {
    pub fn new(reference: &str, listener: &'a mut dyn FnMut(Progress)) -> Self {
        let progress = Progress { reference: reference.to_owned(), step: Step::Reading, bytes: 0 };
        Reporter { listener, progress, reported: None }
    }

    pub fn begin(&mut self, step: Step) {
        self.progress.step = step;
        self.progress.bytes = 0;
        self.advance(0);
    }

    fn advance(&mut self, bytes: usize) {
        self.progress.bytes += bytes as u64;
        if self.reported.is_none_or(|time| time.elapsed() >= INTERVAL) {
            (self.listener)(self.progress.clone());
            self.reported = Some(Instant::now());
        }
    }

    pub fn counting(&mut self, input: impl Read) -> impl Read {
        Counting { input, reporter: self }
    }
}

struct Counting<'a, 'b, R> {
    input: R,
    reporter: &'a mut Reporter<'b>,
}

impl<R: Read> Read for Counting<'_, '_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.input.read(buffer)?;
        self.reporter.advance(length);
        Ok(length)
    }
}
