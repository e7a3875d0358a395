//! The steps of a transaction, and the statements of their forms.

use crate::{
    Isolation,
    catalog::{Form, Path},
    error::Error,
    session::Session,
    template::fill,
    wire::Reply,
};
use serde_json::Value;
use whitewater_engine::system::Excuse;
use whitewater_model::seed;

/// The keys of workloads have their numbers as IDs. Other keys, such as those of probes, get IDs from this one on.
pub(crate) const FIRST_OTHER_ID: u64 = 1_000_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Append(u64),
    Read,
    /// Reads the lists with at least so many elements.
    Select(u64),
    Exists,
    Delete,
}

impl Action {
    pub fn noun(self) -> &'static str {
        match self {
            Action::Append(_) => "append",
            Action::Read => "read by key",
            Action::Select(_) => "read by a condition",
            Action::Exists => "test for a row",
            Action::Delete => "deletion of a row",
        }
    }
}

pub(crate) struct Step<'a> {
    pub action: Action,
    /// At least one, each with the ID of its row.
    pub keys: Vec<(&'a str, u64)>,
}

impl Step<'_> {
    pub fn parse(step: &Value) -> Option<Step<'_>> {
        let [function, key, argument] = &step.as_array()?[..] else { return None };
        let one = std::slice::from_ref(key);
        let (action, keys) = match function.as_str()? {
            "append" => (Action::Append(argument.as_u64()?), one),
            "r" => (Action::Read, one),
            "select" => (Action::Select(key["length"].as_u64()?), &key["keys"].as_array()?[..]),
            "exists" => (Action::Exists, one),
            "delete" => (Action::Delete, one),
            _ => return None,
        };
        let keys: Vec<_> = keys.iter().map(|key| key.as_str().map(|key| (key, id_of(key)))).collect::<Option<_>>()?;
        (!keys.is_empty()).then_some(Step { action, keys })
    }

    pub fn writes(&self) -> bool {
        matches!(self.action, Action::Append(_) | Action::Delete)
    }
}

fn id_of(key: &str) -> u64 {
    let number = key.strip_prefix('k').and_then(|number| number.parse().ok());
    number
        .filter(|number| *number < FIRST_OTHER_ID)
        .unwrap_or_else(|| FIRST_OTHER_ID + seed::derive(0, key) % FIRST_OTHER_ID)
}

/// A step with the choices for its statements.
pub(crate) struct Execution<'a> {
    pub step: &'a Step<'a>,
    pub form: &'static Form,
    pub path: &'static Path,
    pub element_bytes: Option<usize>,
}

impl Execution<'_> {
    /// Returns the third value of the completed step.
    pub async fn run(&self, session: &mut Session) -> Result<Value, Error> {
        let Step { action, keys } = self.step;
        if let Action::Append(element) = action {
            session.note_append(*element);
        }
        let mut reply = Reply::default();
        for statement in &self.form.first {
            reply = session.query(&self.fill(statement, &[])).await?;
        }
        let mut rows = checked_rows(session, &reply)?;
        let has_row = !rows.is_empty() || reply.count > Some(0);
        for statement in if has_row { &self.form.if_row } else { &self.form.if_none } {
            reply = session.query(&self.fill(statement, rows.first().map_or(&[], |row| &row.list))).await?;
            if reply.rows.is_some() {
                rows = checked_rows(session, &reply)?;
            } else if self.step.writes() && reply.count == Some(0) {
                return Err(Error::Abandoned("the row has changed between two statements"));
            }
        }
        session.query_all(&self.form.last).await?;
        let list = |id: u64| rows.iter().find(|row| row.id == id).map(|row| Value::from(&row.list[..]));
        Ok(match *action {
            Action::Append(element) => element.into(),
            Action::Read => list(keys[0].1).into(),
            Action::Select(_) => keys.iter().filter_map(|(key, id)| Some((*key, list(*id)?))).collect(),
            // Without a result set, an INSERT has met the row.
            Action::Exists => (reply.rows.is_none() || !rows.is_empty()).into(),
            Action::Delete => has_row.into(),
        })
    }

    /// `old` is the list that an earlier statement of the step has read.
    pub fn fill(&self, template: &str, old: &[u64]) -> String {
        let ids = || self.step.keys.iter().map(|(_, id)| *id);
        let element = if let Action::Append(element) = self.step.action { element } else { 0 };
        fill(template, &|name| match (name, self.step.action) {
            ("key" | "low", _) => ids().min().unwrap_or(0).to_string(),
            ("high", _) => ids().max().unwrap_or(0).to_string(),
            ("keys", _) => joined(&Vec::from_iter(ids()), ", "),
            ("table", _) if self.path.hint.is_empty() => "ww_lists".to_owned(),
            ("table", _) => format!("ww_lists {}", self.path.hint),
            ("where", Action::Select(length)) => format!("{} AND n >= {length}", self.fill(&self.path.filter, old)),
            ("where", _) => self.fill(&self.path.filter, old),
            ("element", _) => self.literal(&[element]),
            ("n", _) => (old.len() + 1).to_string(),
            ("list", _) => self.literal(&[old, &[element]].concat()),
            ("row", _) => self.fill("(id, code, n, list) VALUES ({key}, {key}, {n}, {list})", old),
            ("change", _) => self.fill("n = ww_lists.n + 1, list = CONCAT(ww_lists.list, {element})", old),
            _ => unreachable!("`{template}` cannot have the placeholder {name}"),
        })
    }

    fn literal(&self, elements: &[u64]) -> String {
        let text = joined(elements, " ");
        match self.element_bytes {
            Some(bytes) => format!("LPAD('{text}', {}, ' ')", bytes * elements.len()),
            None => format!("' {text}'"),
        }
    }
}

fn joined(numbers: &[u64], separator: &str) -> String {
    Vec::from_iter(numbers.iter().map(u64::to_string)).join(separator)
}

#[derive(Debug, PartialEq, Eq)]
struct Row {
    id: u64,
    list: Vec<u64>,
}

impl Row {
    /// Takes the columns `id`, `n` and `list`, or only the first. Returns `None` if no client writes such a row.
    fn parse(values: &[String]) -> Option<Row> {
        let mut list = Vec::new();
        if let [_, length, elements] = values {
            for element in elements.split_ascii_whitespace() {
                list.push(element.parse().ok()?);
            }
            if list.is_empty() || length.parse() != Ok(list.len()) {
                return None;
            }
        }
        Some(Row { id: values.first()?.parse().ok()?, list })
    }
}

/// A history cannot express two rows of one key, or a malformed one. So these are recorded as damage.
fn checked_rows(session: &Session, reply: &Reply) -> Result<Vec<Row>, Error> {
    let mut rows = Vec::<Row>::new();
    for values in reply.rows() {
        let (property, claim) = match Row::parse(values) {
            None => ("Whole Rows", "returned a row that no client has written"),
            Some(row) if rows.iter().any(|other| other.id == row.id) => {
                point_to_writers(session, reply, row.id);
                ("Unique Keys", "returned two rows for one primary key")
            }
            Some(row) => {
                rows.push(row);
                continue;
            }
        };
        // A dirty read may meet a row in the middle of its update.
        if session.level != Isolation::ReadUncommitted {
            let explanation =
                format!("The answer was `{reply}`. A row has an ID, the length of its list, and that list.");
            session.accuse(property, Excuse::DamagedFile, claim, vec![explanation]);
        }
        return Err(Error::Abandoned("the answer is impossible"));
    }
    Ok(rows)
}

/// Points to one writer of each version of a row: that of an element which no other version has, or else of its last one.
fn point_to_writers(session: &Session, reply: &Reply, id: u64) {
    let versions =
        Vec::from_iter(reply.rows().iter().filter_map(|values| Row::parse(values)).filter(|row| row.id == id));
    let is_unique = |element: &&u64| versions.iter().filter(|row| row.list.contains(element)).count() == 1;
    for Row { list, .. } in &versions {
        list.iter().find(is_unique).or(list.last()).inspect(|element| session.point_to_writer(**element));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Dialect, selection::Selection};
    use proptest::{collection::vec, prelude::*, test_runner::RngSeed};
    use serde_json::json;

    #[test]
    fn no_text_of_a_key_gets_into_a_statement() {
        let plain = Selection::new(Dialect::Postgres, &[]);
        let (form, path) = (plain.value(|it| it.read.as_ref()).unwrap(), plain.value(|it| it.path.as_ref()).unwrap());
        let step = json!(["select", {"keys": ["k7", "k1); --"], "length": 2}, null]);
        let execution = Execution { step: &Step::parse(&step).unwrap(), form, path, element_bytes: None };
        assert_eq!(execution.fill("{where}", &[]), format!("id IN (7, {}) AND n >= 2", id_of("k1); --")));
        assert!(Step::parse(&json!(["append", "k1", "'"])).is_none());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn a_row_needs_the_length_of_its_list(list in vec(any::<u64>(), 1..5), gap in " {1,9}", length in 0..5usize) {
            let values = ["7".to_owned(), length.to_string(), gap.clone() + &joined(&list, &gap)];
            prop_assert_eq!(Row::parse(&values), (length == list.len()).then_some(Row { id: 7, list }));
        }
    }
}
