//! The built-in systems that are system files, which users may copy and change.

use crate::{
    described::{DescribedSystem, Description},
    system::Program,
};

pub struct BuiltInFile {
    pub name: &'static str,
    pub text: &'static str,
    programs: &'static [Program],
    /// The words of its commands that `--binary` replaces with folders.
    folders: &'static [&'static str],
}

pub const FILES: &[BuiltInFile] = &[
    BuiltInFile {
        name: "postgres",
        text: include_str!("postgres.toml"),
        programs: &[Program { name: "postgres", package: "postgresql" }],
        folders: &[],
    },
    BuiltInFile {
        name: "mysql",
        text: include_str!("mysql.toml"),
        programs: &[Program { name: "mysqld", package: "mariadb-server" }],
        folders: &[],
    },
    BuiltInFile {
        name: "kafka",
        text: include_str!("kafka.toml"),
        programs: &[Program { name: "java", package: "default-jre-headless" }],
        folders: &["kafka"],
    },
];

impl BuiltInFile {
    pub fn find(name: &str) -> Option<&'static BuiltInFile> {
        FILES.iter().find(|file| file.name == name)
    }

    /// `description` is the parsed text.
    pub fn system(&self, description: Description) -> DescribedSystem {
        DescribedSystem::new(self.name, description, "/").with_programs(self.programs, self.folders)
    }
}
