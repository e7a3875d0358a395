//! Recorded histories with known verdicts, for the tests of the checkers and for `bench check`. They are in one directory,
//! together with a table of the files, `verdicts.tsv`.

use crate::objects::ObjectKind;
use serde_json::{Value, json};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// A row of the table.
#[derive(Clone, Debug, PartialEq)]
pub struct KnownHistory {
    /// The path of the file.
    pub path: PathBuf,
    /// The file name, as in the table.
    pub file: String,
    /// The name of the model with which the history must be judged, as in the table.
    pub model: String,
    /// The initial value of the objects.
    pub initial: Value,
    /// Whether the history is correct.
    pub is_good: bool,
}

impl KnownHistory {
    /// Returns the kind of object if the history can be checked for linearizability.
    pub fn kind(&self) -> Option<ObjectKind> {
        match self.model.as_str() {
            "set-full" => Some(ObjectKind::Set),
            "kv put/get/append" => Some(ObjectKind::Kv),
            name => ObjectKind::ALL.into_iter().find(|kind| kind.name() == name && *kind != ObjectKind::AppendList),
        }
    }
}

/// Reads the table of a directory. It has a header line and these columns: file, format, model, initial value, verdict.
///
/// # Errors
/// If the table cannot be read. The error is a sentence that describes the problem.
pub fn known_histories(folder: &Path) -> Result<Vec<KnownHistory>, String> {
    let table = folder.join("verdicts.tsv");
    let text = fs::read_to_string(&table).map_err(|error| format!("{}: {error}", table.display()))?;
    let rows = text.lines().zip(1..).skip(1);
    rows.map(|(line, number)| row(folder, line).map_err(|what| format!("{}: line {number}: {what}", table.display())))
        .collect()
}

fn row(folder: &Path, line: &str) -> Result<KnownHistory, String> {
    let fields: Vec<&str> = line.split('\t').collect();
    let [file, _format, model, initial, verdict, ..] = fields.as_slice() else {
        return Err("it has fewer columns than file, format, model, initial value, verdict".to_owned());
    };
    Ok(KnownHistory {
        path: folder.join(file),
        file: (*file).to_owned(),
        model: (*model).to_owned(),
        initial: initial_value(initial),
        is_good: verdict.starts_with("good"),
    })
}

/// Parses an initial value, which is JSON or, in one case, a Clojure map. Any other text means that there is no initial
/// value.
fn initial_value(text: &str) -> Value {
    match text {
        "{x 0 y 0}" => json!({"x": 0, "y": 0}),
        text => serde_json::from_str(text).unwrap_or(Value::Null),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_read() {
        let folder = tempfile::tempdir().unwrap();
        let head = "file\tformat\tmodel\tinitial value\tverdict\tsource\n";
        let rows = "a/b.edn\tEDN\tcas-register\t0\tgood\tx\nc.log\tkv-log\tkv put/get/append\t\"\"\tbad (stale)\tx\n";
        fs::write(folder.path().join("verdicts.tsv"), [head, rows].concat()).unwrap();
        let known = known_histories(folder.path()).expect("a table");
        let seen: Vec<_> = known.iter().map(|row| (row.kind(), row.initial.clone(), row.is_good)).collect();
        assert_eq!(seen, [(Some(ObjectKind::CasRegister), json!(0), true), (Some(ObjectKind::Kv), json!(""), false)]);
        assert_eq!(known[0].path, folder.path().join("a/b.edn"));
    }

    #[test]
    fn a_table_that_is_none_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let error = known_histories(folder.path()).expect_err("no table");
        assert!(error.contains("verdicts.tsv"), "{error}");
        fs::write(folder.path().join("verdicts.tsv"), "head\na\tb\n").unwrap();
        let error = known_histories(folder.path()).expect_err("two columns");
        assert!(error.contains("line 2"), "{error}");
    }
}
