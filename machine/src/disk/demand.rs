//! The space that a change needs. In a simulation, the disk decides on it before the change happens.

use super::volume::Volume;
use nix::errno::Errno;
use std::ops::Range;

#[derive(Clone, Copy)]
pub(super) enum Demand {
    Nothing,
    /// A question for the free space.
    Question,
    Name {
        directory: u64,
    },
    /// The file is to have room up to this length.
    Room {
        file: u64,
        length: u64,
    },
    Write {
        file: u64,
        offset: u64,
        count: u64,
    },
}

impl Demand {
    /// Returns the offsets of a write, and an empty range for any other change.
    pub fn written(&self) -> Range<u64> {
        if let Demand::Write { offset, count, .. } = *self { offset..offset + count } else { 0..0 }
    }

    /// Returns whether there is space for the change, or for only so many bytes of a write.
    pub fn admit(self, volume: &Volume) -> Result<Option<u64>, Errno> {
        let grows = |file, end| volume.room(file).is_ok_and(|room| end > room);
        match self {
            Demand::Question if !volume.report_space() => return Err(Errno::ENOSPC),
            Demand::Name { directory } => volume.check_space(directory, true)?,
            Demand::Room { file, length } if grows(file, length) => volume.check_space(file, true)?,
            Demand::Write { file, offset, count } => match volume.cut_for_space(file, offset, count) {
                None => volume.check_space(file, grows(file, offset + count))?,
                fitting => return Ok(fitting),
            },
            Demand::Nothing | Demand::Question | Demand::Room { .. } => {}
        }
        Ok(None)
    }
}
