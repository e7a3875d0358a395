//! Pipes, with the bytes in them. A descriptor with O_PATH keeps the inode of a pipe, and counts as neither of its ends.

use super::{
    Found, Opened, OpeningId,
    opening::{open_path, path_of},
};
use crate::{
    branch::Step,
    kernel::checkpoint::{FileRef, Restoring, Result, Saving, unsupported},
    linux::descriptor,
};
use nix::{
    fcntl::{FcntlArg, fcntl},
    libc::*,
};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Write,
    os::unix::fs::MetadataExt,
};

enum Place {
    Anonymous(File),
    Named(FileRef),
}

struct End {
    id: OpeningId,
    access: i32,
    has_hung_up: bool,
}

pub struct Pipe {
    place: Place,
    capacity: i32,
    bytes: Vec<u8>,
    ends: Vec<End>,
}

pub(super) fn save_all(ends: &[(OpeningId, &Found)], files: &mut Saving<'_>) -> Result<Vec<Pipe>> {
    let mut by_inode = BTreeMap::<_, Vec<_>>::new();
    for &(id, end) in ends {
        by_inode.entry([end.status.dev(), end.status.ino()]).or_default().push((id, end));
    }
    by_inode.values().map(|ends| Pipe::save(ends, files)).collect()
}

impl Pipe {
    fn save(ends: &[(OpeningId, &Found)], files: &mut Saving<'_>) -> Result<Pipe> {
        let (_, Found { pid, file, .. }) = ends[0];
        let place = if fs::read_link(path_of(file)).is_ok_and(|path| path.is_absolute()) {
            Place::Named(files.remember(*pid, file)?)
        } else {
            Place::Anonymous(open_path(&path_of(file), O_PATH).to("keep a pipe")?)
        };
        let capacity = fcntl(file, FcntlArg::F_GETPIPE_SZ).to("read the size of a pipe")?;
        let mut pipe = Pipe { place, capacity, bytes: Vec::new(), ends: Vec::new() };
        let unread = descriptor::unread(file);
        if unread > 0 && ends.iter().any(|(_, end)| descriptor::flags(&end.file) & O_DIRECT != 0) {
            return unsupported(*pid, "has packets in a pipe");
        }
        for &(id, Found { file, .. }) in ends {
            let access = descriptor::flags(file) & O_ACCMODE;
            if unread > 0 && access != O_WRONLY {
                pipe.bytes = descriptor::peek(file, unread).to("read the bytes in a pipe")?;
                if pipe.bytes.len() < unread {
                    return unsupported(*pid, "has more bytes in a pipe than one of the usual size takes");
                }
            }
            pipe.ends.push(End { id, access, has_hung_up: descriptor::events(file) & POLLHUP != 0 });
        }
        Ok(pipe)
    }

    pub fn restore(&self, files: &Restoring<'_>) -> Result<Opened> {
        let open = |access| match &self.place {
            Place::Anonymous(file) => open_path(&path_of(file), access | O_NONBLOCK).to("open a pipe again"),
            Place::Named(file) => files.open(*file, access | O_NONBLOCK),
        };
        let mut both = open(O_RDWR)?;
        fcntl(&both, FcntlArg::F_SETPIPE_SZ(self.capacity)).to("restore the size of a pipe")?;
        both.write_all(&self.bytes).to("restore the bytes in a pipe")?;
        let mut opened = self.ends.iter().map(|end| Ok((end.id, open(end.access)?))).collect::<Result<Opened>>()?;
        drop(both);
        for end in &self.ends {
            // The reader of a named pipe hangs up only if it has had a writer.
            if !end.has_hung_up && descriptor::events(&opened[&end.id]) & POLLHUP != 0 {
                opened.insert(end.id, open(end.access)?);
            }
        }
        Ok(opened)
    }
}
