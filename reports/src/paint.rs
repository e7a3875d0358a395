//! The colours of texts on the terminal and in web pages.

use crate::headline::Tone;
use std::fmt::Display;

/// The meaning of a text, which determines its colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ink {
    /// The text is about a success.
    Good,
    /// The text is about something uncertain.
    Doubt,
    /// The text is about an error.
    Bad,
    /// The text is less important.
    Faint,
    /// The text is a heading.
    Strong,
}

impl From<Tone> for Ink {
    fn from(tone: Tone) -> Ink {
        match tone {
            Tone::Good => Ink::Good,
            Tone::Doubt => Ink::Doubt,
            Tone::Bad => Ink::Bad,
        }
    }
}

impl Ink {
    /// Returns the class with this colour in a web page.
    pub fn class(self) -> &'static str {
        match self {
            Ink::Good => "good",
            Ink::Doubt => "doubt",
            Ink::Bad => "bad",
            Ink::Faint | Ink::Strong => "muted",
        }
    }
}

/// Adds colours to texts if they are enabled.
#[derive(Clone, Copy, Debug)]
pub struct Painter {
    /// Whether colours are enabled.
    pub colour: bool,
}

impl Painter {
    /// Returns the text with the escape codes for this ink.
    pub fn paint(self, ink: Ink, text: impl Display) -> String {
        if !self.colour {
            return text.to_string();
        }
        let code = match ink {
            Ink::Good => "1;32",
            Ink::Doubt => "1;33",
            Ink::Bad => "1;31",
            Ink::Faint => "2",
            Ink::Strong => "1",
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}
