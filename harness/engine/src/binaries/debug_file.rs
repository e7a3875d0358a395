//! Finds debug information in other files than the binary, at the places where gdb looks. Each file has to prove that it
//! belongs to the binary, by its build ID or by its checksum.

use super::binary::Elf;
use object::Object;
use std::{
    ffi::OsStr,
    fs,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

const INSTALLED: &str = "usr/lib/debug";

/// Returns the content of the separate debug file of the binary at this path.
pub(super) fn find(elf: &Elf<'_>, path: &Path) -> Option<Vec<u8>> {
    let with_id = elf.build_id().ok().flatten().and_then(|id| by_build_id(id, Path::new(""), path));
    with_id.or_else(|| by_link(elf, path))
}

/// Returns the content of the file to which `dwz` has moved the information that the binaries of a package share.
pub(super) fn find_shared(debug: &Elf<'_>, path: &Path) -> Option<Vec<u8>> {
    let (name, id) = debug.gnu_debugaltlink().ok()??;
    let name = Path::new(OsStr::from_bytes(name));
    by_build_id(id, name.strip_prefix("/").unwrap_or(name), path)
}

/// Looks for a file with this build ID, by the ID and by a name. Each directory above the binary may be its root folder.
fn by_build_id(id: &[u8], name: &Path, binary: &Path) -> Option<Vec<u8>> {
    let digits = String::from_iter(id.iter().map(|byte| format!("{byte:02x}")));
    let (directory, rest) = digits.split_at_checked(2)?;
    let installed = PathBuf::from(format!("{INSTALLED}/.build-id/{directory}/{rest}.debug"));
    let paths = binary.ancestors().skip(1).flat_map(|root| [root.join(&installed), root.join(name)]);
    contents(paths).find(|bytes| Elf::parse(bytes.as_slice()).is_ok_and(|file| file.build_id() == Ok(Some(id))))
}

fn by_link(elf: &Elf<'_>, binary: &Path) -> Option<Vec<u8>> {
    let (name, checksum) = elf.gnu_debuglink().ok()??;
    let directory = binary.parent()?;
    let installed = Path::new("/").join(INSTALLED).join(directory.strip_prefix("/").unwrap_or(directory));
    let paths = [directory.to_owned(), directory.join(".debug"), installed].map(|it| it.join(OsStr::from_bytes(name)));
    contents(paths.into_iter()).find(|bytes| {
        let mut crc = flate2::Crc::new();
        crc.update(bytes);
        crc.sum() == checksum
    })
}

fn contents(paths: impl Iterator<Item = PathBuf>) -> impl Iterator<Item = Vec<u8>> {
    paths.filter(|path| path.is_file()).filter_map(|path| fs::read(path).ok())
}
