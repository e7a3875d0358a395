//! Numbers for states that do not fit in a few bytes. Equal states have equal numbers, so that the search compares and
//! stores integers.

use rustc_hash::FxHashMap;
use std::{cell::RefCell, hash::Hash, rc::Rc};

/// A table that numbers items from 0 upwards. Items are never removed.
#[derive(Debug)]
pub struct Interner<T: ?Sized> {
    table: RefCell<Table<T>>,
}

#[derive(Debug)]
struct Table<T: ?Sized> {
    ids: FxHashMap<Rc<T>, u32>,
    items: Vec<Rc<T>>,
    bytes: usize,
}

impl<T: ?Sized> Default for Interner<T> {
    fn default() -> Self {
        let table = Table { ids: FxHashMap::default(), items: Vec::new(), bytes: 0 };
        Interner { table: RefCell::new(table) }
    }
}

impl<T: Eq + Hash + ?Sized> Interner<T> {
    /// Returns the number of `item`. An item that has not been seen before gets the next number.
    pub fn number(&self, item: &T) -> u32
    where
        for<'a> Rc<T>: From<&'a T>,
    {
        let mut table = self.table.borrow_mut();
        if let Some(&id) = table.ids.get(item) {
            return id;
        }
        let id = u32::try_from(table.items.len()).unwrap_or(u32::MAX);
        let item: Rc<T> = item.into();
        // The item with its two reference counts, and its entries in both tables.
        table.bytes += size_of_val(&*item) + 2 * size_of::<usize>() + 2 * size_of::<Rc<T>>() + size_of::<u64>();
        table.items.push(item.clone());
        table.ids.insert(item, id);
        id
    }

    pub fn get(&self, id: u32) -> Rc<T> {
        self.table.borrow().items[id as usize].clone()
    }

    /// Returns the approximate memory of all items, in bytes.
    pub fn bytes(&self) -> usize {
        self.table.borrow().bytes
    }
}
