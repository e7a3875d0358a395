//! The services that run, with their images, variables and dependencies completed.

use crate::{
    EXTENSION, Report, Variables,
    error::suggestion,
    keys,
    model::{Condition, Definitions, Dependency, Extension, Flag, Service},
    report::list,
    resolve::{self, Project, dotenv},
};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

pub struct Stack {
    pub project: Project,
    pub definitions: Definitions,
    /// Their `depends_on` names only services of this map.
    pub services: BTreeMap<String, Service>,
    /// The name of a service that builds each image. It may be one that does not run.
    pub builders: BTreeMap<String, String>,
    /// The services in an order in which they can start. Those that wait for a cycle are missing.
    pub order: Vec<String>,
}

/// Why a service of the file does not run.
enum Absence {
    Profile,
    Intended,
    Refused,
}

impl Stack {
    pub fn new(mut project: Project, report: &mut Report) -> Stack {
        let mut document = project.document.take();
        keys::check_top(&document, report);
        let mut written = document["services"].take();
        let definitions = typed(None, "", document, report).unwrap_or_default();
        let mut stack =
            Stack { project, definitions, services: BTreeMap::new(), builders: BTreeMap::new(), order: Vec::new() };
        let mut absent = BTreeMap::new();
        for (name, value) in written.as_object_mut().into_iter().flatten() {
            stack.register_build(name, value);
            match stack.read_service(name, value.take(), report) {
                Ok(service) => drop(stack.services.insert(name.clone(), service)),
                Err(absence) => drop(absent.insert(name.clone(), absence)),
            }
        }
        stack.complete_dependencies(&absent, report);
        stack.sort(report);
        stack.report_variables(report);
        stack
    }

    pub fn services(&self) -> impl Iterator<Item = (&str, &Service)> {
        self.services.iter().map(|(name, service)| (name.as_str(), service))
    }

    pub fn is_awaited(&self, name: &str, condition: Condition) -> bool {
        self.services.values().filter_map(|other| other.depends_on.get(name)).any(|it| it.condition == condition)
    }

    pub fn build_commands(&self) -> BTreeMap<String, String> {
        let mut command = "docker compose".to_owned();
        for file in &self.project.files {
            let file = file.to_string_lossy();
            command += &format!(" -f {}", shlex::try_quote(&file).expect("the path of a file has no NUL"));
        }
        self.builders.iter().map(|(image, service)| (image.clone(), format!("{command} build {service}"))).collect()
    }

    fn register_build(&mut self, name: &str, service: &mut Value) {
        if service["build"].is_null() {
            return;
        }
        let image = match service["image"].as_str() {
            None | Some("") => format!("{}{}{name}", self.project.name, self.project.separator).to_lowercase(),
            Some(image) => image.to_owned(),
        };
        service["image"] = image.as_str().into();
        self.builders.entry(image).or_insert_with(|| name.to_owned());
    }

    fn read_service(&mut self, name: &str, mut value: Value, report: &mut Report) -> Result<Service, Absence> {
        if name.is_empty() || !name.chars().all(is_in_name) {
            report.refuse(
                None,
                "services",
                format!("rename {name:?}: a name has only letters, digits, `.`, `_` and `-`"),
            );
        }
        let extension: Extension = typed(Some(name), EXTENSION, value[EXTENSION].clone(), report)?;
        if extension.skip {
            report.note(name, "left out by `skip`");
            return Err(Absence::Intended);
        }
        for key in &extension.ignore {
            resolve::remove(&mut value, &Vec::from_iter(key.split('.')));
            report.note(name, format!("`{key}` is left out by `ignore`"));
        }
        let profiles: Vec<String> = typed(Some(name), "profiles", value["profiles"].clone(), report)?;
        if !profiles.is_empty() && !profiles.iter().any(|profile| self.is_active(profile)) {
            report.note(name, format!("left out, because COMPOSE_PROFILES lacks {}", list(profiles)));
            return Err(Absence::Profile);
        }
        let service = typed::<Service>(Some(name), "", value.clone(), report);
        if service.as_ref().is_ok_and(|service| service.replicas() == 0) {
            report.note(name, "left out, because the number of replicas is 0");
            return Err(Absence::Intended);
        }
        keys::check_service(name, &value, report);
        let mut service = service?;
        if service.image.is_empty() && !service.extension.role.contains_key("image") {
            report.refuse(name, "image", "it is missing or empty; add `image` or `build`");
        }
        self.read_env_files(name, &mut service, report);
        Ok(service)
    }

    fn is_active(&self, profile: &str) -> bool {
        let Some(active) = self.project.variables.get("COMPOSE_PROFILES") else { return false };
        active.split(',').any(|name| [profile, "*"].contains(&name.trim()))
    }

    fn read_env_files(&mut self, name: &str, service: &mut Service, report: &mut Report) {
        let Project { folder, variables, usage, .. } = &mut self.project;
        let own = service.environment.iter().filter_map(|(key, value)| Some((key.clone(), value.clone()?)));
        let outer = Variables::from_iter(own.chain(variables.clone()));
        let mut values = Variables::new();
        for file in &service.env_file {
            let (path, shown) = (folder.join(&file.path), file.path.display());
            if path.exists() {
                match dotenv::read(&path, file.format, &outer, &mut values, usage) {
                    Ok(()) => report.note(name, format!("run folders will contain the values of {shown}")),
                    Err(error) => report.refuse(name, "env_file", error.to_string()),
                }
            } else if file.required != Some(Flag(false)) {
                report.refuse(name, "env_file", format!("{shown} does not exist; create it, or set `required: false`"));
            }
        }
        for (key, value) in values {
            service.environment.entry(key).or_insert(Some(value));
        }
    }

    fn complete_dependencies(&mut self, absent: &BTreeMap<String, Absence>, report: &mut Report) {
        let running = BTreeSet::from_iter(self.services.keys().cloned());
        for (name, service) in &mut self.services {
            let name = name.as_str();
            let linked = BTreeSet::from_iter(service.links().map(|(other, _)| other.to_owned()));
            let owners = Vec::from_iter(service.volume_owners().filter_map(|(other, _)| running.get(other)));
            for other in linked.iter().chain(owners) {
                service.depends_on.entry(other.clone()).or_default();
            }
            for (other, Dependency { required, .. }) in
                service.depends_on.extract_if(.., |other, _| !running.contains(other))
            {
                let key = if linked.contains(&other) { "links" } else { "depends_on" };
                match (absent.get(&other), required) {
                    (Some(Absence::Refused), _) => {}
                    (Some(Absence::Intended), _) | (Some(Absence::Profile), Some(Flag(false))) => {
                        report.note(name, format!("no wait for {other}, which is left out"));
                    }
                    (Some(Absence::Profile), _) => {
                        report.refuse(name, key, format!("{other} is in no active profile; set COMPOSE_PROFILES"));
                    }
                    (None, _) => {
                        let remedy = suggestion(&other, running.iter().map(String::as_str));
                        report.refuse(name, key, format!("no service is named `{other}`; {remedy}"));
                    }
                }
            }
            for (other, _) in service.depends_on.iter().filter(|(_, it)| it.required == Some(Flag(false))) {
                report.warn(name, format!("{other} has to start in spite of `required: false`, unless it has `skip`"));
            }
        }
    }

    fn sort(&mut self, report: &mut Report) {
        let mut waiting = BTreeSet::from_iter(self.services.keys());
        while let Some(&next) =
            waiting.iter().find(|name| self.services[**name].depends_on.keys().all(|it| !waiting.contains(it)))
        {
            waiting.remove(next);
            self.order.push(next.clone());
        }
        if !waiting.is_empty() {
            report.refuse(
                None,
                "depends_on",
                format!("a cycle keeps {} from starting; remove one of its entries", list(waiting)),
            );
        }
    }

    fn report_variables(&self, report: &mut Report) {
        let usage = &self.project.usage;
        if !usage.unset.is_empty() {
            report.warn(None, format!("these variables are not set, and count as empty: {}", list(&usage.unset)));
        }
        if !usage.found.is_empty() {
            let names = list(&usage.found);
            report.note(
                None,
                format!("run folders can contain these values of the environment or of env files: {names}"),
            );
        }
    }
}

/// Returns whether a character can be in the name of a service, a volume or a host.
pub fn is_in_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || "._-".contains(character)
}

/// Reads the value of a key, or of a whole service or file if `key` is empty. An empty value is the default.
fn typed<T: DeserializeOwned + Default>(
    service: Option<&str>,
    key: &str,
    mut value: Value,
    report: &mut Report,
) -> Result<T, Absence> {
    match &mut value {
        Value::Null => return Ok(T::default()),
        Value::Object(fields) => fields.retain(|_, value| !value.is_null()),
        _ => {}
    }
    serde_path_to_error::deserialize(value).map_err(|error| {
        let path = format!("{key}.{}", error.path());
        let path = path.trim_matches('.');
        report.refuse(service, if path.is_empty() { "services" } else { path }, error.inner().to_string());
        Absence::Refused
    })
}
