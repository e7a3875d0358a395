//! The defaults that a system file has for the settings of a test: its table `test`, and that of each variant.

use crate::{config, toml_text};
use serde::{Deserialize, de::IgnoredAny};
use std::collections::{BTreeMap, BTreeSet};
use toml::Table;
use whitewater_model::{
    nearest, seed,
    span::Span,
    test::{HEALTH, Maelstrom, SystemFile, TEMPLATES},
};
use whitewater_systems::described::{Pinned, databases::BuiltInFile};

/// The settings for which a file can have no default: they decide where the file and its runs are.
const NOT_IN_FILE: [&str; 2] = ["system", "out"];
/// The defaults of a machine on which only commands run.
const WITHOUT_SERVER: &str = "nodes = 1\nnemesis = 'kill,power'";
/// The defaults of a server that speaks SQL. Several such nodes would not replicate without further settings.
const WITH_SQL: &str = "nodes = 1\nworkload = 'rows'\nnemesis = 'kill'";
/// The defaults of a server that speaks the protocol of Kafka.
const WITH_BROKERS: &str = "nodes = 1\nworkload = 'kafka'\nnemesis = 'kill'";
const OF_PROTOCOLS: [(&str, &str); 3] = [("postgres", WITH_SQL), ("mysql", WITH_SQL), ("kafka", WITH_BROKERS)];
const VARIANT: &str = "variant";
/// The time between two faults for nodes of Maelstrom that state no fail-over, for which a fault could wait.
const NEMESIS_INTERVAL: &str = "10s";

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub struct SystemDefaults {
    test: Table,
    variants: BTreeMap<String, Variant>,
    maelstrom: Option<Maelstrom>,
    node: Table,
    pinned: BTreeMap<String, Pinned>,
    client: Option<Table>,
    http: Option<IgnoredAny>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct Variant {
    test: Table,
}

impl SystemDefaults {
    /// As [`SystemDefaults::of`], also for a built-in system that is a file.
    pub(crate) fn of_system(name: &str, file: Option<&SystemFile>) -> Result<SystemDefaults, String> {
        let built_in = BuiltInFile::find(name).map(|it| SystemFile { path: name.into(), text: it.text.to_owned() });
        SystemDefaults::of(file.or(built_in.as_ref()))
    }

    /// Reads the defaults in the file of a system.
    ///
    /// # Errors
    /// If a setting is unknown or has a wrong value. The error names the line.
    pub fn of(file: Option<&SystemFile>) -> Result<SystemDefaults, String> {
        let Some(SystemFile { text, path }) = file else { return Ok(SystemDefaults::default()) };
        let mut defaults: SystemDefaults = toml_text::parse(text)?;
        if let Some(nodes) = &defaults.maelstrom {
            nodes.check().map_err(|(field, sentence)| toml_text::at(text, &["maelstrom", field], &sentence))?;
            defaults.test = of_maelstrom(nodes).into_iter().chain(defaults.test).collect();
        } else if let Some(usual) = defaults.of_protocol().filter(|_| !defaults.test.contains_key("commands")) {
            defaults.test = toml_text::parse::<Table>(usual)?.into_iter().chain(defaults.test).collect();
        } else if !defaults.pinned.is_empty() {
            defaults.use_templates()?;
        } else if !defaults.node.contains_key("command") {
            defaults.test = toml_text::parse::<Table>(WITHOUT_SERVER)?.into_iter().chain(defaults.test).collect();
        }
        for table in defaults.variants.values_mut().map(|variant| &mut variant.test).chain([&mut defaults.test]) {
            if let Some(toml::Value::String(folder)) = table.get_mut("commands") {
                *folder = path.with_file_name(&folder).display().to_string();
            }
        }
        let of_variants =
            defaults.variants.iter().map(|(name, variant)| (vec!["variants", name, "test"], &variant.test));
        for (path, table) in of_variants.chain([(vec!["test"], &defaults.test)]) {
            for (name, value) in table {
                let checked = match (name.as_str(), value.as_str()) {
                    (VARIANT, _) if path.len() > 1 => Err("a variant cannot choose a variant".to_owned()),
                    (VARIANT, Some(variant)) => defaults.find(variant).map(drop),
                    (name, _) if NOT_IN_FILE.contains(&name) => Err(format!("a system file cannot set `{name}`")),
                    _ => config::check(name, value),
                };
                checked.map_err(|error| toml_text::at(text, &[&path[..], &[name]].concat(), &error))?;
            }
        }
        Ok(defaults)
    }

    fn of_protocol(&self) -> Option<&'static str> {
        let protocol = self.client.as_ref()?.get("protocol")?.as_str()?;
        OF_PROTOCOLS.into_iter().find(|(name, _)| *name == protocol).map(|(_, defaults)| defaults)
    }

    /// Makes the test templates in the images the workload, unless the file has one. Several templates become variants,
    /// because a run has only one of them.
    fn use_templates(&mut self) -> Result<(), String> {
        let has_workload = |table: &Table| table.contains_key("commands") || table.contains_key("workload");
        let names_workload =
            has_workload(&self.test) || self.variants.values().any(|variant| has_workload(&variant.test));
        if names_workload || self.client.is_some() || self.http.is_some() {
            return Ok(());
        }
        let templates = BTreeSet::from_iter(self.pinned.values().flat_map(|pinned| pinned.templates.keys()));
        if templates.len() > 1 && !self.variants.is_empty() {
            return Err(format!(
                "the images have several test templates; set `test.commands` of each variant to a folder in {TEMPLATES}"
            ));
        }
        for name in &templates {
            let table = match templates.len() {
                1 => &mut self.test,
                _ => &mut self.variants.entry(name.to_string()).or_default().test,
            };
            table.insert("commands".to_owned(), format!("{TEMPLATES}/{name}").into());
        }
        Ok(())
    }

    /// Returns the variant that the user has named, or else the one that the file or the seed chooses.
    ///
    /// # Errors
    /// If there is no variant with the given name.
    pub fn variant(&self, named: Option<&str>, seed: u64) -> Result<Option<String>, String> {
        match named.or_else(|| self.test.get(VARIANT)?.as_str()) {
            Some(name) => self.find(name).map(Some).map_err(|error| format!("--variant {name}: {error}")),
            None => {
                let position = seed::derive(seed, VARIANT) % self.variants.len().max(1) as u64;
                Ok(self.variants.keys().nth(position as usize).cloned())
            }
        }
    }

    /// Returns the variants from which [`SystemDefaults::variant`] chooses.
    pub fn choices(&self, named: Option<&str>) -> Vec<String> {
        let chosen = named.or_else(|| self.test.get(VARIANT)?.as_str());
        chosen.map_or_else(|| self.variants.keys().cloned().collect(), |name| vec![name.to_owned()])
    }

    /// Returns the names of the settings in the table `test` of a variant.
    pub fn set_by(&self, variant: Option<&str>) -> impl Iterator<Item = &String> {
        variant.and_then(|name| self.variants.get(name)).into_iter().flat_map(|variant| variant.test.keys())
    }

    pub(crate) fn variants(&self) -> impl Iterator<Item = String> {
        self.variants.keys().cloned()
    }

    /// Returns whether the file or this variant has a default for a setting.
    pub fn has(&self, variant: Option<&str>, setting: &str) -> bool {
        self.test.keys().chain(self.set_by(variant)).any(|name| name == setting)
    }

    fn find(&self, name: &str) -> Result<String, String> {
        match self.variants.keys().map(String::as_str) {
            _ if self.variants.contains_key(name) => Ok(name.to_owned()),
            _ if self.variants.is_empty() => Err("the system has no variants".to_owned()),
            names => Err(format!("no variant is named `{name}`{}", nearest(name, names))),
        }
    }

    pub(crate) fn settings(&self, variant: Option<&str>) -> Table {
        let mut settings = self.test.clone();
        settings.extend(variant.and_then(|name| self.variants.get(name)).map(|it| it.test.clone()).unwrap_or_default());
        settings
    }
}

/// Returns the defaults of a system that has a server, but neither a client nor commands.
pub(crate) fn for_health() -> Table {
    let settings = [("workload", HEALTH), ("nemesis", "kill,stop,pause,partition,power")];
    settings.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect()
}

/// Returns the defaults that follow from the table `maelstrom`.
fn of_maelstrom(nodes: &Maelstrom) -> Table {
    let settings: [(&str, Option<toml::Value>); 5] = [
        // Maelstrom demands no durability.
        ("may_lose_commits", Some(true.into())),
        ("workload", Some(nodes.own_workload().into())),
        ("operation_timeout", Some(Span(nodes.operation_timeout()).to_string().into())),
        ("nodes", (!nodes.names.is_empty()).then(|| (nodes.names.len() as i64).into())),
        ("nemesis_interval", nodes.fail_over.is_none().then(|| NEMESIS_INTERVAL.into())),
    ];
    settings.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}
