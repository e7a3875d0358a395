//! The calls and the requests of a case, in words for its report. No decision depends on them.

use std::time::Duration;

/// A client that spins would otherwise use up the memory.
const LINES_MAX: usize = 5000;
const EXCERPT_MAX: usize = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Importance {
    Routine,
    /// An error, or a change of a client.
    Notable,
    Fault,
}

#[derive(Clone, Debug)]
struct Line {
    time: Duration,
    client: String,
    text: String,
    importance: Importance,
}

#[derive(Clone, Debug, Default)]
pub struct Trace {
    lines: Vec<Line>,
    left_out: u64,
}

impl Line {
    fn shown(&self) -> String {
        format!("{:.2} s, {}: {}", self.time.as_secs_f64(), self.client, self.text)
    }
}

impl Trace {
    pub fn add(&mut self, time: Duration, client: &str, importance: Importance, text: String) {
        if self.lines.len() < LINES_MAX {
            self.lines.push(Line { time, client: client.to_owned(), text, importance });
        } else {
            self.left_out += 1;
        }
    }

    pub fn text(&self) -> String {
        let mut text = String::from_iter(self.lines.iter().map(|line| line.shown() + "\n"));
        if self.left_out > 0 {
            text += &format!("({} later lines are left out)\n", self.left_out);
        }
        text
    }

    /// Returns the fault and the first errors, each text of a client once.
    pub fn excerpt(&self) -> Vec<String> {
        let mut shown = Vec::<(&Line, u64)>::new();
        for line in self.lines.iter().filter(|line| line.importance != Importance::Routine) {
            let known = shown.iter().position(|(known, _)| (&known.client, &known.text) == (&line.client, &line.text));
            match known {
                Some(position) => shown[position].1 += 1,
                None if shown.len() < EXCERPT_MAX || line.importance == Importance::Fault => shown.push((line, 1)),
                None => {}
            }
        }
        let words = |(line, count): (&Line, u64)| match count {
            1 => line.shown(),
            _ => format!("{} ({count} times in all)", line.shown()),
        };
        shown.into_iter().map(words).collect()
    }
}
