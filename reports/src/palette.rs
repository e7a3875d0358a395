//! The colours of the charts and the HTML page. They are those of Okabe and Ito, which people with colour blindness can
//! distinguish.

use crate::lane::State;
use whitewater_engine::nemesis::Family;
use whitewater_model::{
    checker::Precedence,
    history::{Outcome, Processes},
};

/// The red, green and blue components of a colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Color(pub u8, pub u8, pub u8);

impl Color {
    /// Returns the colour in HTML notation, such as `#0072b2`.
    pub fn hex(self) -> String {
        format!("#{:02x}{:02x}{:02x}", self.0, self.1, self.2)
    }
}

/// The colour of texts.
pub const INK: Color = Color(0x1f, 0x25, 0x2b);
/// The colour of less important texts.
pub const MUTED: Color = Color(0x5b, 0x66, 0x70);
/// The colour of grid lines.
pub const GRID: Color = Color(0xe3, 0xe7, 0xea);
/// The colour of the background.
pub const PAPER: Color = Color(0xff, 0xff, 0xff);

const ORANGE: Color = Color(0xe6, 0x9f, 0x00);
const SKY: Color = Color(0x56, 0xb4, 0xe9);
const GREEN: Color = Color(0x00, 0x9e, 0x73);
const YELLOW: Color = Color(0xf0, 0xe4, 0x42);
const BLUE: Color = Color(0x00, 0x72, 0xb2);
const VERMILION: Color = Color(0xd5, 0x5e, 0x00);
const PURPLE: Color = Color(0xcc, 0x79, 0xa7);

/// The colours of the curves of a diagram, in order.
pub const CURVES: [Color; 6] = [VERMILION, ORANGE, PURPLE, SKY, GREEN, BLUE];
/// The colour of a paused process.
pub const PAUSED: Color = PURPLE;
/// The colour of periods in which no client was served.
pub const UNAVAILABLE: Color = VERMILION;
/// The colour of periods in which clients were served.
pub const AVAILABLE: Color = GREEN;

/// Returns the colour of an outcome.
pub fn outcome(outcome: Outcome) -> Color {
    match outcome {
        Outcome::Ok => BLUE,
        Outcome::Fail => ORANGE,
        Outcome::Info => VERMILION,
    }
}

/// Returns the colour and the dashes of an arrow between operations, by the reason for their order. The dashes help to
/// distinguish arrows without colours.
pub fn precedence(by: Option<Precedence>) -> (Color, Option<(f64, f64)>) {
    match by {
        Some(Precedence::Ww) => (Color(0xa0, 0x4a, 0x7c), None),
        Some(Precedence::Wr) => (Color(0x00, 0x70, 0x4f), None),
        Some(Precedence::Rw) => (INK, Some((7.0, 3.0))),
        Some(Precedence::Process) => (MUTED, Some((2.0, 3.0))),
        Some(Precedence::RealTime) => (MUTED, None),
        None => (MUTED, Some((1.0, 5.0))),
    }
}

/// The colour of operations that cannot come next in an order.
pub const BAD: Color = Color(0xb3, 0x40, 0x0a);

/// Returns the colour of a function's successful operations, by the position of the function. Orange and vermilion are
/// not used, because they stand for outcomes.
pub fn function(position: usize) -> Color {
    [BLUE, GREEN, PURPLE, SKY, Color(0x33, 0x33, 0x33)][position % 5]
}

/// Returns the colour of a nemesis. Those that cause fail-overs also appear in the lanes of nodes, and have fixed colours. The colours of the
/// others depend on their position in the run.
pub fn nemesis(name: &str, position: usize) -> Color {
    let kind = Family::find(name).map(|family| family.kinds[0]).filter(|kind| kind.traits.fails_over);
    match kind.map(|kind| kind.processes) {
        Some(Processes::Untouched) => SKY,
        Some(Processes::Killed) => Color(0x7d, 0x84, 0x8a),
        Some(Processes::Stopped) => PAUSED,
        _ => [YELLOW, ORANGE, GREEN, BLUE, VERMILION][position % 5],
    }
}

/// Returns the colour of a node's state.
pub fn state(state: State) -> Color {
    match state {
        State::Leader => GREEN,
        State::Follower => Color(0xcf, 0xe3, 0xf2),
        State::PreCandidate => YELLOW,
        State::Candidate => ORANGE,
        State::Running => Color(0xc4, 0xc9, 0xce),
        State::Down => Color(0x4a, 0x4f, 0x54),
    }
}
