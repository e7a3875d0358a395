//! Loads Compose files with those that they include or extend.

use super::{
    SECTIONS,
    dotenv::{self, Format},
    interpolation::{Usage, interpolate},
    items,
    long_form::{self, Paths, clean, expand},
    merge::{merge, remove},
    settings::default_env_file,
    text,
    yaml::{self, Document},
};
use crate::{EXTENSION, Error, Report, Variables};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// Only a cycle leads to a longer chain of `include` and `extends`.
const DEPTH_MAX: usize = 32;

/// Relative paths start at `root`, the folder of the main file.
pub struct Loader<'a> {
    root: &'a Path,
    pub report: &'a mut Report,
    depth: usize,
    pub usage: Usage,
}

/// A file, with the folder at which its paths start, and the variables that it sees.
#[derive(Clone, Copy)]
struct Context<'a> {
    file: &'a Path,
    folder: &'a Path,
    variables: &'a Variables,
}

pub fn parse(path: &Path) -> Result<Vec<Document>, Error> {
    let invalid = |reason: String| Error::Invalid { path: path.to_owned(), reason };
    if path.exists() && !path.is_file() {
        return Err(invalid(
            "a Compose file has to be a regular file, because its paths start at its folder".to_owned(),
        ));
    }
    let documents = yaml::parse(&text::read(path)?).map_err(|error| invalid(error.to_string()))?;
    for Document { value, .. } in &documents {
        if !value.is_object() {
            return Err(invalid("a Compose file is a mapping with the key `services`".to_owned()));
        }
        if let Some(section) = SECTIONS.into_iter().find(|key| !value[key].is_object() && !value[key].is_null()) {
            return Err(invalid(format!("`{section}` has to be a mapping by name")));
        }
    }
    Ok(documents)
}

impl<'a> Loader<'a> {
    pub fn new(root: &'a Path, report: &'a mut Report) -> Loader<'a> {
        Loader { root, report, depth: 0, usage: Usage::default() }
    }

    /// Completes `outer` by env files.
    pub fn variables(&mut self, files: &[PathBuf], outer: &Variables) -> Result<Variables, Error> {
        let mut variables = Variables::new();
        for file in files {
            dotenv::read(&self.root.join(file), Format::Compose, outer, &mut variables, &mut self.usage)?;
        }
        variables.extend(outer.clone());
        Ok(variables)
    }

    pub fn load(&mut self, files: &[PathBuf], folder: &Path, variables: &Variables) -> Result<Value, Error> {
        let mut merged = json!({});
        for file in files {
            let context = Context { file, folder, variables };
            for mut document in self.read(context)? {
                self.include_all(&mut document, context)?;
                let mut value = document.value.clone();
                for (name, service) in value["services"].as_object_mut().into_iter().flatten() {
                    *service = self.extended(name, &document, context)?;
                }
                apply(&mut merged, value, &document.replaced);
            }
        }
        Ok(merged)
    }

    fn read(&mut self, context: Context<'_>) -> Result<Vec<Document>, Error> {
        let mut documents = parse(&self.root.join(context.file))?;
        for Document { value, .. } in &mut documents {
            self.interpolate(value, &[], context.variables);
            long_form::rewrite(value, &self.paths(context));
            for (_, service) in value["services"].as_object_mut().into_iter().flatten() {
                self.inherit_variables(service, context.variables);
            }
        }
        Ok(documents)
    }

    fn interpolate(&mut self, value: &mut Value, path: &[&str], variables: &Variables) {
        match value {
            Value::String(text) => {
                match (interpolate(text, &|name| variables.get(name).cloned(), &mut self.usage), path) {
                    (Ok(result), _) => *text = result,
                    (Err(mistake), ["services", name, keys @ ..]) => {
                        self.report.refuse(*name, &keys.join("."), mistake.to_string())
                    }
                    (Err(mistake), _) => self.report.refuse(None, &path.join("."), mistake.to_string()),
                }
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.interpolate(item, path, variables)),
            Value::Object(mapping) => {
                for (key, value) in mapping {
                    self.interpolate(value, &[path, &[key]].concat(), variables);
                }
            }
            _ => {}
        }
    }

    /// Fills in the variables of `environment` that have only a name.
    fn inherit_variables(&mut self, service: &mut Value, variables: &Variables) {
        let Some(Value::Object(environment)) = service.get_mut("environment") else { return };
        for (name, value) in environment {
            if let (Value::Null, Some(inherited)) = (&value, variables.get(name)) {
                *value = inherited.as_str().into();
                self.usage.found.insert(name.clone());
            }
        }
    }

    fn include_all(&mut self, document: &mut Document, context: Context<'_>) -> Result<(), Error> {
        let mut all = json!({});
        for entry in items(document.value["include"].take()) {
            let mut included = self.include(&expand(entry, "path"), context)?;
            for section in SECTIONS {
                self.report_conflicts(section, &all[section], &included[section]);
                // As in Compose, an earlier file overrides a later one.
                merge(&mut included[section], all[section].take(), &[section]);
                all[section] = included[section].take();
            }
            if included.get(EXTENSION).is_some() {
                self.report
                    .warn(None, "`x-whitewater` at the top of an included file is ignored; move it to the main file");
            }
        }
        apply(&mut all, document.value.take(), &document.replaced);
        document.value = all;
        Ok(())
    }

    fn report_conflicts(&mut self, section: &str, earlier: &Value, later: &Value) {
        for (name, definition) in later.as_object().into_iter().flatten() {
            if earlier.get(name).is_some_and(|other| other != definition) {
                let text = format!(
                    "several included files define `{section}.{name}`; they are merged, and the first one wins"
                );
                self.report.warn(None, text);
            }
        }
    }

    fn include(&mut self, entry: &Value, context: Context<'_>) -> Result<Value, Error> {
        let files = self.local_paths(&entry["path"], context)?;
        let first = files.first().ok_or_else(|| self.invalid(context, "an entry of `include` has no `path`"))?;
        let folder = self.local_paths(&entry["project_directory"], context)?.pop().unwrap_or(clean(&first.join("..")));
        let mut env_files = self.local_paths(&entry["env_file"], context)?;
        if env_files.is_empty() {
            env_files.extend(default_env_file(&clean(&self.root.join(&folder))));
        }
        let variables = self.variables(&env_files, context.variables)?;
        self.nested(context, "`include`", |loader| loader.load(&files, &folder, &variables))
    }

    /// Returns a service, merged with those that it extends.
    fn extended(&mut self, name: &str, document: &Document, context: Context<'_>) -> Result<Value, Error> {
        let Some(mut service) = document.value["services"].get(name).cloned() else {
            return Err(
                self.invalid(context, &format!("`extends` names the service `{name}`, which is not in this file"))
            );
        };
        let Some(extends) = service.as_object_mut().and_then(|fields| fields.remove("extends")) else {
            return Ok(service);
        };
        let subject = format!("`extends` of the service {name}");
        let mut base = self.nested(context, &subject, |loader| loader.base(&extends, document, context))?;
        let prefix = ["services".to_owned(), name.to_owned()];
        for path in document.replaced.iter().filter_map(|path| path.strip_prefix(&prefix)) {
            remove(&mut base, path);
        }
        merge(&mut base, service, &["services", name]);
        Ok(base)
    }

    fn base(&mut self, extends: &Value, document: &Document, context: Context<'_>) -> Result<Value, Error> {
        let name = extends["service"].as_str().ok_or_else(|| self.invalid(context, "`extends` has no `service`"))?;
        let Some(file) = self.local_paths(&extends["file"], context)?.pop() else {
            return self.extended(name, document, context);
        };
        let context = Context { file: &file, folder: &clean(&file.join("..")), ..context };
        let mut whole = Document { value: json!({}), replaced: Vec::new() };
        for part in self.read(context)? {
            apply(&mut whole.value, part.value, &part.replaced);
            whole.replaced.extend(part.replaced);
        }
        self.extended(name, &whole, context)
    }

    fn nested(
        &mut self,
        context: Context<'_>,
        subject: &str,
        load: impl FnOnce(&mut Self) -> Result<Value, Error>,
    ) -> Result<Value, Error> {
        if self.depth == DEPTH_MAX {
            return Err(self.invalid(context, &format!("{subject} forms a cycle")));
        }
        self.depth += 1;
        let result = load(self);
        self.depth -= 1;
        result
    }

    fn local_paths(&self, written: &Value, context: Context<'_>) -> Result<Vec<PathBuf>, Error> {
        let resolve = |item: &Value| match item.as_str() {
            Some(path) if !path.contains("://") && !path.starts_with("git@") => Ok(self.paths(context).resolve(path)),
            _ => {
                Err(self
                    .invalid(context, &format!("{item} is no local path; test the output of `docker compose config`")))
            }
        };
        items(written.clone()).iter().map(resolve).collect()
    }

    fn paths<'c>(&'c self, context: Context<'c>) -> Paths<'c> {
        Paths { root: self.root, folder: context.folder, home: context.variables.get("HOME") }
    }

    fn invalid(&self, context: Context<'_>, reason: &str) -> Error {
        Error::Invalid { path: self.root.join(context.file), reason: reason.to_owned() }
    }
}

fn apply(base: &mut Value, later: Value, replaced: &[Vec<String>]) {
    for path in replaced {
        remove(base, path);
    }
    merge(base, later, &[]);
}
