//! The settings of a test, as options of a command and as entries of a file.

mod base;

pub use base::{SpanRange, TestOptions};

use clap::Args;
use serde::{Deserialize, Serialize};
use std::{
    ops::{Deref, DerefMut},
    path::PathBuf,
};
use toml::Table;
use whitewater_model::shell;

// The released options, and all others. clap would show a doc comment in the help.
#[derive(Clone, Debug, Default, Args, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    #[command(flatten)]
    #[serde(flatten, skip_deserializing)]
    pub base: TestOptions,
    /// The ways to use a SQL database or Kafka, such as forms of statements, separated by commas, or `none` [default: the seed
    /// chooses a few]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    #[serde(deserialize_with = "base::name_list")]
    pub features: Option<Vec<String>>,
    /// A folder with schema.sql and your transactions as scripts of pgbench; a SQL database runs each pair in each order
    #[arg(long, value_name = "DIR")]
    pub transactions: Option<PathBuf>,
    // Only a saved test has them.
    #[arg(skip)]
    pub cases: Option<Vec<String>>,
    // The same, in the saved tests of earlier versions.
    #[arg(skip)]
    pub sql_cases: Option<Vec<String>>,
}

for_all_settings! { Options with base: features transactions cases sql_cases }

impl Options {
    /// Leaves out all options that [`TestOptions`] lacks. To change those of a user, use [`Options::with`].
    pub fn new(base: TestOptions) -> Options {
        Options::default().with(|_| base)
    }

    /// Returns a copy with changes to its [`TestOptions`].
    pub fn with(&self, change: impl FnOnce(TestOptions) -> TestOptions) -> Options {
        let mut copy = self.clone();
        copy.base = change(copy.base);
        copy
    }

    /// Parses options as they are written on the command line.
    pub fn parse(options: &str) -> Result<Options, String> {
        parse(options)
    }

    pub(crate) fn from_table(settings: Table) -> Result<Options, toml::de::Error> {
        let mut options: Options = settings.clone().try_into()?;
        // Through `flatten`, an error would not name its key.
        options.base = settings.try_into()?;
        Ok(options)
    }
}

impl Deref for Options {
    type Target = TestOptions;

    fn deref(&self) -> &TestOptions {
        &self.base
    }
}

impl DerefMut for Options {
    fn deref_mut(&mut self) -> &mut TestOptions {
        &mut self.base
    }
}

fn parse<T: Args>(options: &str) -> Result<T, String> {
    let command = T::augment_args(clap::Command::new("whitewater test").no_binary_name(true));
    let matches = command.try_get_matches_from(shell::split(options));
    matches.and_then(|matches| T::from_arg_matches(&matches)).map_err(|error| error.to_string())
}

/// Defines the methods that treat all settings alike. The compiler refuses a list that lacks a field.
macro_rules! for_all_settings {
    ($type:ident $(with $base:ident)?: $($name:ident)*) => {
        impl $type {
            /// Returns these settings, and those of `below` where these have none.
            pub fn or(self, below: &$type) -> $type {
                $type {
                    $($base: self.$base.or(&below.$base),)?
                    $($name: if is_set(&self.$name) { self.$name } else { below.$name.clone() }),*
                }
            }

            /// Returns the settings whose names pass a test.
            pub fn only(self, is_kept: impl Fn(&str) -> bool) -> $type {
                $type {
                    $($base: self.$base.only(&is_kept),)?
                    $($name: if is_kept(stringify!($name)) { self.$name } else { Default::default() }),*
                }
            }

            /// Returns the names of the settings that have a value.
            pub fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
                let names: [Option<&str>; _] = [$(is_set(&self.$name).then_some(stringify!($name))),*];
                names.into_iter().flatten()$(.chain(self.$base.names()))?
            }
        }
    };
}
use for_all_settings;

fn is_set<T: Default + PartialEq>(value: &T) -> bool {
    *value != T::default()
}
