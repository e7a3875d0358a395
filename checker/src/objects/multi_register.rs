//! Several registers that are read and written together: a `txn` is a list of `[read x v]` and `[write x v]`.
//!
//! As in Knossos, a read that returned nil is ignored: it does not constrain the value of the register.

use super::interner::Interner;
use super::model::{Model, OpKind};
use super::object::{Call, Item, Noun, Object};
use crate::{number, values::Values};
use serde_json::Value;

/// A transaction, as an index into the transactions of a [`MultiRegister`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transaction(u32);

/// One step of a transaction: the index of the register and the number of the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    Read(usize, u32),
    Write(usize, u32),
}

/// The model of several named registers. A state is the interned list of the numbers of their values, in the order of
/// the names.
#[derive(Debug)]
pub struct MultiRegister {
    names: Vec<Value>,
    values: Values,
    states: Interner<[u32]>,
    transactions: Vec<(Vec<Access>, String)>,
}

impl Object for MultiRegister {
    const NOUN: Noun = Noun { name: "registers", holds: "hold", write: "write", wrote: "wrote" };
    const HAS_KEYS: bool = false;

    fn new(initial: &Value) -> Result<MultiRegister, String> {
        let Value::Object(registers) = initial else {
            return Err("registers need their names and first values: --initial '{\"x\": 0, \"y\": 0}'".into());
        };
        let mut values = Values::default();
        let states: Interner<[u32]> = Interner::default();
        let first: Vec<u32> = registers.values().map(|value| values.number(value)).collect();
        states.number(&first);
        let names = registers.keys().map(|name| Value::from(name.as_str())).collect();
        Ok(MultiRegister { names, values, states, transactions: Vec::new() })
    }

    fn op(&mut self, call: &Call) -> Result<Option<Transaction>, String> {
        if call.f != "txn" {
            return Err("is not an operation of registers (txn)".into());
        }
        let parts = if call.is_ok() { call.answered()? } else { call.argument };
        let parts = parts.as_array().ok_or("does not have a list of reads and writes")?;
        let mut accesses = Vec::new();
        for part in parts {
            let wrong = || format!("has {part}, which is neither [read x v] nor [write x v]");
            let [f, name, value] = part.as_array().ok_or_else(wrong)?.as_slice() else { return Err(wrong()) };
            let at =
                self.names.iter().position(|known| known == name || number::unquoted(known).as_ref() == Some(name));
            let register = at.ok_or_else(|| format!("names the register {name}, which holds nothing at first"))?;
            match f.as_str() {
                Some("write" | "w") => accesses.push(Access::Write(register, self.values.number(value))),
                Some("read" | "r") if value.is_null() || !call.is_ok() => {}
                Some("read" | "r") => accesses.push(Access::Read(register, self.values.number(value))),
                _ => return Err(wrong()),
            }
        }
        if !call.may_count() || accesses.is_empty() {
            return Ok(None);
        }
        let text = accesses.iter().map(|access| match *access {
            Access::Read(register, value) => format!("read {} → {}", self.name(register), self.values.text(value)),
            Access::Write(register, value) => format!("write {} = {}", self.name(register), self.values.text(value)),
        });
        let text = text.collect::<Vec<_>>().join(" and ");
        let id = Transaction(u32::try_from(self.transactions.len()).unwrap_or(u32::MAX));
        self.transactions.push((accesses, text));
        Ok(Some(id))
    }

    fn values(&self) -> Option<&Values> {
        Some(&self.values)
    }

    fn saw(&self, op: &Transaction) -> Vec<Item> {
        self.items(*op, |access| matches!(access, Access::Read(..)))
    }

    fn wrote(&self, op: &Transaction) -> Vec<Item> {
        self.items(*op, |access| matches!(access, Access::Write(..)))
    }

    fn held_at_first(&self) -> Vec<Item> {
        let first = self.states.get(self.initial());
        first.iter().enumerate().map(|(part, &value)| Item { part, value }).collect()
    }

    fn describe_item(&self, Item { part, value }: Item) -> String {
        format!("{} = {}", self.name(part), self.values.text(value))
    }
}

impl MultiRegister {
    fn items(&self, op: Transaction, is_wanted: fn(&Access) -> bool) -> Vec<Item> {
        let wanted = self.transaction(op).0.iter().filter(|access| is_wanted(access));
        let item = |access: &Access| match *access {
            Access::Read(part, value) | Access::Write(part, value) => Item { part, value },
        };
        wanted.map(item).collect()
    }

    fn name(&self, register: usize) -> &str {
        self.names[register].as_str().unwrap_or_default()
    }

    fn transaction(&self, op: Transaction) -> &(Vec<Access>, String) {
        &self.transactions[op.0 as usize]
    }
}

impl Model for MultiRegister {
    type State = u32;
    type Op = Transaction;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, state: u32, op: &Transaction) -> Option<u32> {
        let mut values = self.states.get(state).to_vec();
        for access in &self.transaction(*op).0 {
            match *access {
                Access::Read(register, seen) if values[register] != seen => return None,
                Access::Read(..) => {}
                Access::Write(register, value) => values[register] = value,
            }
        }
        Some(self.states.number(&values))
    }

    fn kind(&self, op: &Transaction) -> OpKind {
        let writes = |access: &Access| matches!(access, Access::Write(..));
        if self.transaction(*op).0.iter().any(writes) { OpKind::General } else { OpKind::Pure }
    }

    fn needs(&self, _op: &Transaction) -> Option<u32> {
        None
    }

    fn needs_all_changes(&self) -> bool {
        true
    }

    fn bytes(&self) -> usize {
        self.states.bytes()
    }

    fn describe_op(&self, op: &Transaction) -> String {
        self.transaction(*op).1.clone()
    }

    fn describe_state(&self, state: u32) -> String {
        let values = self.states.get(state);
        let each = values.iter().enumerate().map(|(part, &value)| self.describe_item(Item { part, value }));
        each.collect::<Vec<_>>().join(", ")
    }
}
