//! The shared memory of System V, in each IPC namespace.
//!
//! Linux does not let the next ID be rolled back. So a segment that a branch creates may have another ID than in a cold run.

use super::{Leaders, Result, namespace::within};
use crate::{
    branch::Step,
    linux::ipc::{Family, Segment},
};
use std::{collections::BTreeMap, fs::File, io, os::unix::fs::MetadataExt};

/// A segment is copied whole, with its unused pages.
const SEGMENT_BYTES_MAX: usize = 256 << 20;

struct Namespace {
    file: File,
    segments: Vec<(Segment, Vec<u8>)>,
}

pub struct Segments(Vec<Namespace>);

impl Segments {
    /// `held` are the namespaces that programs have open.
    pub fn save<'a>(leaders: &Leaders, held: impl Iterator<Item = &'a File>) -> Result<Segments> {
        let entered = leaders.keys().map(|pid| File::open(format!("/proc/{pid}/ns/ipc")));
        let mut files = BTreeMap::new();
        for file in entered.chain(held.map(File::try_clone)) {
            let file = file.to("open an IPC namespace")?;
            files.insert(file.metadata().to("open an IPC namespace")?.ino(), file);
        }
        let save = |file| Ok(Namespace { segments: within(&file, "ipc", read_all).to("save System V IPC")?, file });
        files.into_values().map(save).collect::<Result<_>>().map(Segments)
    }

    pub fn bytes(&self) -> u64 {
        self.0.iter().flat_map(|namespace| &namespace.segments).map(|(_, content)| content.len() as u64).sum()
    }

    pub fn restore(&self) -> Result<()> {
        for Namespace { file, segments } in &self.0 {
            within(file, "ipc", || replace_all(segments)).to("restore System V IPC")?;
        }
        Ok(())
    }

    /// Lets those segments end with their last attachment that would have. The processes must have attached them again.
    pub fn remove_marked(&self) -> Result<()> {
        for Namespace { file, segments } in &self.0 {
            for (segment, _) in segments.iter().filter(|(segment, _)| segment.is_removed()) {
                within(file, "ipc", || Ok(Family::Segments.remove(segment.id)?)).to("restore System V IPC")?;
            }
        }
        Ok(())
    }
}

fn read_all() -> io::Result<Vec<(Segment, Vec<u8>)>> {
    if !Family::Semaphores.ids()?.is_empty() || !Family::Queues.ids()?.is_empty() {
        return Err(io::Error::other("a program uses its semaphores or message queues"));
    }
    let mut segments = Vec::new();
    for id in Family::Segments.ids()? {
        let segment = Segment::of(id)?;
        if segment.bytes() > SEGMENT_BYTES_MAX {
            return Err(io::Error::other(format!("a segment has more than {} MiB", SEGMENT_BYTES_MAX >> 20)));
        }
        let content = segment.with_content(|content| content.to_vec())?;
        segments.push((segment, content));
    }
    Ok(segments)
}

fn replace_all(segments: &[(Segment, Vec<u8>)]) -> io::Result<()> {
    for family in [Family::Segments, Family::Semaphores, Family::Queues] {
        family.ids()?.into_iter().try_for_each(|id| family.remove(id))?;
    }
    for (segment, saved) in segments {
        segment.create()?;
        segment.with_content(|content| content.copy_from_slice(saved))?;
    }
    Ok(())
}
