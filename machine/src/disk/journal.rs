//! The changes of names, lengths and extended attributes that are not stored, and which of them can only be stored together.

use super::content::Journaled;
use std::{
    collections::BTreeSet,
    ffi::OsString,
    time::{Duration, Instant},
};

/// The changes that are not stored, the oldest first.
#[derive(Clone, Default)]
pub(super) struct Journal {
    entries: Vec<Entry>,
    next: u64,
}

/// A change that a power failure undoes completely or not at all.
#[derive(Clone)]
pub(super) struct Entry {
    number: u64,
    made: Instant,
    /// Names that change together, such as both names of a renamed file.
    pub names: Vec<ChangedName>,
    /// A file, and a change of its content.
    pub content: Option<(u64, Journaled)>,
    attribute: Option<ChangedAttribute>,
}

#[derive(Clone)]
pub(super) struct ChangedAttribute {
    pub file: u64,
    pub name: OsString,
    pub before: Option<Vec<u8>>,
}

#[derive(Clone)]
pub(super) struct ChangedName {
    pub directory: u64,
    pub name: OsString,
    pub before: Option<u64>,
    pub after: Option<u64>,
}

/// The numbers of some entries.
pub(super) type Selection = BTreeSet<u64>;

impl Entry {
    fn changes(&self, file: u64) -> bool {
        self.names.iter().any(|name| name.directory == file)
            || self.content.as_ref().is_some_and(|(own, _)| *own == file)
            || self.attribute.as_ref().is_some_and(|it| it.file == file)
    }

    fn concerns(&self, file: u64) -> bool {
        self.changes(file) || self.names.iter().any(|name| [name.before, name.after].contains(&Some(file)))
    }
}

impl Journal {
    pub fn add(&mut self, names: Vec<ChangedName>, content: Option<(u64, Journaled)>) {
        self.push(names, content, None);
    }

    pub fn add_attribute(&mut self, attribute: ChangedAttribute) {
        self.push(Vec::new(), None, Some(attribute));
    }

    fn push(
        &mut self,
        names: Vec<ChangedName>,
        content: Option<(u64, Journaled)>,
        attribute: Option<ChangedAttribute>,
    ) {
        self.entries.push(Entry { number: self.next, made: Instant::now(), names, content, attribute });
        self.next += 1;
    }

    pub fn attributes(&self) -> impl DoubleEndedIterator<Item = &ChangedAttribute> {
        self.entries.iter().filter_map(|entry| entry.attribute.as_ref())
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn names(&self) -> impl Iterator<Item = &ChangedName> {
        self.entries.iter().flat_map(|entry| &entry.names)
    }

    /// Returns the changes of contents in these entries, each after its file.
    pub fn contents(&self, selection: &Selection) -> impl Iterator<Item = &(u64, Journaled)> {
        self.entries.iter().filter(|entry| selection.contains(&entry.number)).filter_map(|entry| entry.content.as_ref())
    }

    pub fn next_number(&self) -> u64 {
        self.next
    }

    /// Returns the number of the first entry that is not selected, which may be the next one.
    pub fn first_beside(&self, selection: &Selection) -> u64 {
        self.entries.iter().map(|entry| entry.number).find(|number| !selection.contains(number)).unwrap_or(self.next)
    }

    /// Returns the number of the entry that was added last.
    pub fn last_number(&self) -> u64 {
        self.next - 1
    }

    /// Returns the numbers of the changes of names and attributes that are not selected, each with its file.
    pub fn changes_beside(&self, selection: &Selection) -> impl Iterator<Item = (u64, u64)> {
        self.entries.iter().filter(|entry| !selection.contains(&entry.number)).filter_map(|entry| {
            let named = entry.names.last().and_then(|name| name.after.or(name.before));
            Some((entry.number, named.or(entry.attribute.as_ref().map(|it| it.file))?))
        })
    }

    /// Adds the entries that the selected ones build on.
    pub fn completed(&self, selection: &Selection) -> Selection {
        self.with_causes(|place| selection.contains(&self.entries[place].number))
    }

    pub fn first(&self, count: usize) -> Selection {
        self.entries.iter().take(count).map(|entry| entry.number).collect()
    }

    pub fn all(&self) -> Selection {
        self.first(self.len())
    }

    pub fn older_than(&self, age: Duration, now: Instant) -> Selection {
        self.first(self.entries.partition_point(|entry| entry.made + age < now))
    }

    /// Selects all up to the last entry that concerns a file. Renames and attributes do not matter for reading its data.
    pub fn up_to_last_of(&self, file: u64, is_data_only: bool) -> Selection {
        let is_for_data = |entry: &Entry| entry.names.len() <= 1 && entry.attribute.is_none();
        let matters = |entry: &Entry| entry.concerns(file) && (!is_data_only || is_for_data(entry));
        self.first(self.entries.iter().rposition(matters).map_or(0, |last| last + 1))
    }

    /// Selects the changes in a file or directory, but not those of its own name.
    pub fn inside(&self, file: u64, is_data_only: bool) -> Selection {
        let matters = |entry: &Entry| entry.changes(file) && !(is_data_only && entry.attribute.is_some());
        self.with_causes(|place| matters(&self.entries[place]))
    }

    /// Selects the entries at some places, and those that they build on: earlier changes of the same name, attribute or
    /// content, and those that have emptied a directory that they remove.
    pub fn with_causes(&self, is_chosen: impl Fn(usize) -> bool) -> Selection {
        let (mut selection, mut names, mut removed) = (Selection::new(), BTreeSet::new(), BTreeSet::new());
        let mut attributes = BTreeSet::new();
        let mut contents = BTreeSet::new();
        for (place, entry) in self.entries.iter().enumerate().rev() {
            let attribute = entry.attribute.as_ref().map(|it| (it.file, &it.name));
            let content = entry.content.as_ref().map(|(file, _)| *file);
            let mut own = entry.names.iter();
            let is_cause = own.any(|it| names.contains(&(it.directory, &it.name)) || removed.contains(&it.directory))
                || attribute.is_some_and(|it| attributes.contains(&it))
                || content.is_some_and(|it| contents.contains(&it));
            if is_cause || is_chosen(place) {
                contents.extend(content);
                attributes.extend(attribute);
                selection.insert(entry.number);
                names.extend(entry.names.iter().map(|it| (it.directory, &it.name)));
                let is_removed = |file: &u64| entry.names.iter().all(|it| it.after != Some(*file));
                removed.extend(entry.names.iter().filter_map(|it| it.before).filter(is_removed));
            }
        }
        selection
    }

    pub fn take(&mut self, selection: &Selection) -> Vec<Entry> {
        self.entries.extract_if(.., |entry| selection.contains(&entry.number)).collect()
    }
}
