use crate::{Error, Image, Problem, limit::read_document};
use serde::{Deserialize, Serialize};
use std::{
    fs::File,
    path::{Path, PathBuf},
};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    pub user: u32,
    pub group: u32,
    /// The supplementary groups: sorted, and with `group`, as in Docker.
    pub groups: Vec<u32>,
    pub home: PathBuf,
}

impl Image {
    /// `user` is `name|uid[:group|gid]`, and by default that of the image. Only names have to exist in the image.
    pub fn account(&self, user: Option<&str>, more_groups: &[String]) -> Result<Account, Error> {
        let read = |path| self.text(path).map_err(|problem| problem.of(&self.digest));
        let wanted = user.filter(|user| !user.is_empty()).or(self.config.user.as_deref()).unwrap_or_default();
        look_up(&read("/etc/passwd")?, &read("/etc/group")?, wanted, more_groups)
    }

    fn text(&self, path: &str) -> Result<String, Problem> {
        let Some(path) = self.locate(Path::new(path)).filter(|path| path.is_file()) else { return Ok(String::new()) };
        let bytes = read_document(File::open(&path).map_err(Problem::reading(&path))?)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

/// A line of /etc/passwd or /etc/group.
struct Record<'a> {
    name: &'a str,
    id: u32,
    after_id: Vec<&'a str>,
}

fn records(text: &str) -> impl Iterator<Item = Record<'_>> {
    text.lines().map(str::trim).filter(|line| !line.starts_with('#')).filter_map(|line| {
        let mut fields = line.split(':');
        Some(Record { name: fields.next()?, id: number(fields.nth(1)?)?, after_id: fields.collect() })
    })
}

fn number(text: &str) -> Option<u32> {
    // To system calls, the largest number means "no change".
    text.parse().ok().filter(|&id| id != u32::MAX)
}

fn group_id(groups: &str, wanted: &str) -> Result<u32, Error> {
    let named = records(groups).find(|record| record.name == wanted).map(|record| record.id);
    number(wanted).or(named).ok_or_else(|| Error::UnknownGroup(wanted.to_owned()))
}

fn look_up(users: &str, groups: &str, wanted: &str, more_groups: &[String]) -> Result<Account, Error> {
    let (user, group) = wanted.split_once(':').unwrap_or((wanted, ""));
    let id = if user.is_empty() { Some(0) } else { number(user) };
    let known = records(users).find(|record| id.map_or(record.name == user, |id| record.id == id));
    let mut account = Account { home: "/".into(), ..Account::default() };
    if let Some(known) = &known {
        account.user = known.id;
        account.group = known.after_id.first().and_then(|id| number(id)).unwrap_or(0);
        account.home.extend(known.after_id.get(2));
    } else {
        account.user = id.ok_or_else(|| Error::UnknownUser(user.to_owned()))?;
    }
    if !group.is_empty() {
        account.group = group_id(groups, group)?;
    } else if let Some(known) = &known {
        for record in records(groups) {
            let members = record.after_id.first().unwrap_or(&"");
            if members.split(',').any(|member| member == known.name) {
                account.groups.push(record.id);
            }
        }
    }
    account.groups.push(account.group);
    for group in more_groups {
        account.groups.push(group_id(groups, group)?);
    }
    account.groups.sort_unstable();
    account.groups.dedup();
    Ok(account)
}
