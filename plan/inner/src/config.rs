//! The settings of a test. The command line overrides the configuration file, which overrides the defaults of
//! the system's file, and then the built-in ones.

pub use crate::options::SpanRange;
use crate::{Options, consistency::Consistency, registry, toml_text};
use std::{collections::BTreeMap, path::Path, sync::LazyLock};
use toml::{Table, Value};
pub use whitewater_model::span::Span;
use whitewater_model::{nearest, store::read_text, test::Commands};

/// The built-in defaults, with a comment on each setting.
pub const DEFAULT: &str = include_str!("default.toml");

/// The default of each setting, as written on the command line. Settings with an empty default are left out.
pub static DEFAULTS: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let defaults = built_in().into_iter().map(|(setting, value)| (setting, written(value)));
    defaults.filter(|(_, default)| !default.is_empty()).collect()
});

/// Returns the settings of these files, with the built-in defaults for the others. A later file overrides an earlier one.
pub(crate) fn completed<'a>(files: impl IntoIterator<Item = &'a Table>) -> Result<Options, String> {
    let mut all = built_in();
    for file in files {
        all.extend(file.contains_key("commands").then(|| ("workload".to_owned(), Commands::NAME.into())));
        all.extend(file.clone());
    }
    typed(all)
}

/// Returns the value of a setting as written on the command line.
pub fn written(value: Value) -> String {
    match value {
        Value::String(text) => text,
        Value::Array(values) => values.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(","),
        Value::Float(number) => number.to_string(),
        other => other.to_string(),
    }
}

fn built_in() -> Table {
    DEFAULT.parse().expect("the built-in settings are TOML: a test reads them")
}

/// Returns the names of all settings. Those without a default are in `default.toml` as comments.
pub fn names() -> impl Iterator<Item = &'static str> {
    let entries = DEFAULT.lines().filter_map(|line| line.trim_start_matches("# ").split_once(" = "));
    entries.map(|(name, _)| name).filter(|name| !name.contains(' '))
}

pub(crate) fn read(path: &Path) -> Result<Table, String> {
    parse(&read_text(path).map_err(|error| error.to_string())?)
}

/// Parses settings. An unknown name is an error, whose message suggests the nearest known name.
fn parse(text: &str) -> Result<Table, String> {
    let settings: Table = toml_text::parse(text)?;
    typed(settings.clone())?;
    settings.keys().try_for_each(|name| check_name(name)).map(|()| settings)
}

fn check_name(name: &str) -> Result<(), String> {
    let is_known = names().any(|known| known == name);
    if is_known { Ok(()) } else { Err(format!("no setting is named `{name}`{}", nearest(name, names()))) }
}

/// Checks one setting by itself.
///
/// # Errors
/// If its name or a name in its value is unknown, or its value has a wrong type.
pub(crate) fn check(name: &str, value: &Value) -> Result<(), String> {
    check_name(name)?;
    let setting = typed(Table::from_iter([(name.to_owned(), value.clone())]))?.base;
    registry::WORKLOADS.find_all("workload", setting.workload.as_slice())?;
    setting.consistency.as_deref().map(Consistency::named).transpose()?;
    registry::nemeses().find_all("nemesis", &setting.nemesis.unwrap_or_default())?;
    registry::fault_kinds().find_all("kind of fault", &setting.skip_faults.unwrap_or_default()).map(drop)
}

fn typed(settings: Table) -> Result<Options, String> {
    Options::from_table(settings).map_err(|error| error.to_string().trim_end().replace('\n', ", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use node::server::ByteSize;

    #[test]
    fn an_unknown_setting_is_an_error_with_the_nearest_name() {
        let error = parse("tiem_limit = 3").unwrap_err();
        assert_eq!(error, "no setting is named `tiem_limit`; did you mean `time_limit`?");
        let error = parse("nodes = \"many\"").unwrap_err();
        assert!(error.contains("nodes"), "{error}");
    }

    #[test]
    fn a_name_needs_no_list_and_a_number_of_bytes_no_quotes() {
        let settings = parse("nemesis = \"kill, pause\"\nbug = [\"stale-read\"]\nsnapshot_bytes = 8192");
        let settings = settings.and_then(typed).unwrap().base;
        assert_eq!(settings.nemesis.unwrap(), ["kill", "pause"]);
        assert_eq!(settings.bug.unwrap(), ["stale-read"]);
        assert_eq!(settings.snapshot_bytes, Some(ByteSize(8192)));
        let error = parse("nemesis = 3").unwrap_err();
        assert!(error.contains("a name or a list of names"), "{error}");
    }
}
