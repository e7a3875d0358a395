//! `whitewater init`: writes one of the examples under `examples/`, to start from.

macro_rules! text {
    ($path:literal) => {
        include_str!(concat!("../../../examples/", $path))
    };
}

mod libraries;

use super::print;
use crate::{Failure, exit::Exit};
use std::{
    fmt::Write as _,
    fs,
    io::Write as _,
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};
use whitewater_model::{nearest, shell::quote, similar};
use whitewater_plan::{registry::SYSTEMS, start_command};

/// Options of `init`.
#[derive(Debug, clap::Args)]
pub struct InitOptions {
    /// The example: postgres, mongodb, rabbitmq, pysyncobj, galera, hashicorp-raft, sqlite, worker, compose, s3, kafka or kafka-app. Any other single word is the folder for the small
    /// example mykv, which is the default
    #[arg(value_name = "NAME")]
    pub name: Option<PathBuf>,
    /// Where to write the files [default: .]
    #[arg(value_name = "DIR")]
    pub folder: Option<PathBuf>,
    /// The language of mykv's client (python, go, rust or node), or the client library for kafka [default: python, or java]
    #[arg(long, value_name = "NAME")]
    pub client: Option<ClientName>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum ClientName {
    Python,
    Go,
    Rust,
    Node,
    Java,
    Librdkafka,
    KafkaPython,
    Aiokafka,
    FranzGo,
    Sarama,
    Kafkajs,
}

#[derive(Clone, Copy)]
struct File {
    /// The path in the user's folder.
    path: &'static str,
    text: &'static str,
    /// Completes a sentence that begins with the path.
    purpose: &'static str,
}

/// A step that the user takes before the first test.
#[derive(Clone, Copy)]
enum Preparation {
    /// Installs these packages of Debian.
    Packages(&'static str),
    /// Runs a command, in which each word that begins with `./` is a path in the user's folder.
    Command(&'static str),
    /// Installs packages, and then runs a command.
    Both(&'static str, &'static str),
}

struct Example {
    name: &'static str,
    /// The name and the text of the system file.
    system_name: &'static str,
    system: &'static str,
    files: &'static [File],
    preparation: Option<Preparation>,
    /// The command of Whitewater with which to test it.
    test: &'static str,
}

/// A client of mykv, or an adapter for Kafka.
struct Client {
    /// The first words of its command in the system file.
    command: &'static str,
    files: &'static [File],
    build: Option<Preparation>,
}

const fn client(path: &'static str, text: &'static str) -> File {
    File { path, text, purpose: "is its client" }
}

const MYKV: Example = Example {
    name: "mykv",
    test: "test",
    system_name: "mykv.toml",
    system: text!("mykv/mykv.toml"),
    files: &[File { path: "mykv.py", text: text!("mykv/mykv.py"), purpose: "is a small server with an error" }],
    preparation: None,
};

const REAL_SYSTEMS: &[Example] = &[
    Example {
        name: "postgres",
        test: "test",
        system_name: "postgres.toml",
        system: text!("postgres/postgres.toml"),
        files: &[client("client.py", text!("postgres/client.py"))],
        preparation: Some(Preparation::Packages("postgresql python3-psycopg2")),
    },
    Example {
        name: "mongodb",
        test: "test",
        system_name: "mongodb.toml",
        system: text!("mongodb/mongodb.toml"),
        files: &[
            client("client.py", text!("mongodb/client.py")),
            File { path: "admin.py", text: text!("mongodb/admin.py"), purpose: "founds and changes the replica set" },
        ],
        preparation: Some(Preparation::Command("micromamba create -y -p ./env -c conda-forge mongodb pymongo")),
    },
    Example {
        name: "rabbitmq",
        test: "test",
        system_name: "rabbitmq.toml",
        system: text!("rabbitmq/rabbitmq.toml"),
        files: &[client("client.py", text!("rabbitmq/client.py"))],
        preparation: Some(Preparation::Packages("rabbitmq-server python3-pika")),
    },
    Example {
        name: "pysyncobj",
        test: "test",
        system_name: "pysyncobj.toml",
        system: text!("pysyncobj/pysyncobj.toml"),
        files: &[
            client("client.py", text!("pysyncobj/client.py")),
            File { path: "server.py", text: text!("pysyncobj/server.py"), purpose: "is a server on the library" },
        ],
        preparation: Some(Preparation::Command("python3 -m venv ./env && ./env/bin/pip install pysyncobj==0.3.17")),
    },
    Example {
        name: "galera",
        test: "test",
        system_name: "galera.toml",
        system: text!("galera/galera.toml"),
        files: &[client("client.py", text!("galera/client.py"))],
        preparation: Some(Preparation::Packages("mariadb-server galera-4 rsync python3-pymysql")),
    },
    Example {
        name: "hashicorp-raft",
        test: "test",
        system_name: "hashicorp-raft.toml",
        system: text!("hashicorp-raft/hashicorp-raft.toml"),
        files: &[File {
            path: "server.go",
            text: text!("hashicorp-raft/server.go"),
            purpose: "is a server on the library",
        }],
        preparation: Some(Preparation::Both(
            "golang-go golang-github-hashicorp-raft-dev golang-github-hashicorp-raft-boltdb-dev",
            "GO111MODULE=off GOPATH=/usr/share/gocode go build -o ./server ./server.go",
        )),
    },
    Example {
        name: "sqlite",
        test: "test",
        system_name: "sqlite.toml",
        system: text!("sqlite/sqlite.toml"),
        files: &[
            File {
                path: "commands/helper_db.py",
                text: text!("sqlite/commands/helper_db.py"),
                purpose: "opens the database",
            },
            File {
                path: "commands/first_create.py",
                text: text!("sqlite/commands/first_create.py"),
                purpose: "creates a table",
            },
            File {
                path: "commands/parallel_driver_insert.py",
                text: text!("sqlite/commands/parallel_driver_insert.py"),
                purpose: "inserts rows under faults",
            },
            File {
                path: "commands/eventually_check.py",
                text: text!("sqlite/commands/eventually_check.py"),
                purpose: "looks for each committed row",
            },
        ],
        preparation: None,
    },
    Example {
        name: "worker",
        test: "search --fail-fast",
        system_name: "worker.toml",
        system: text!("worker/worker.toml"),
        files: &[
            File { path: "schema.sql", text: text!("worker/schema.sql"), purpose: "has the tables" },
            File {
                path: "worker.py",
                text: text!("worker/worker.py"),
                purpose: "charges the orders in the outbox, with an error",
            },
            File {
                path: "commands/parallel_driver_order.sh",
                text: text!("worker/commands/parallel_driver_order.sh"),
                purpose: "places orders under faults",
            },
            File {
                path: "commands/eventually_charged.sh",
                text: text!("worker/commands/eventually_charged.sh"),
                purpose: "checks that each order is charged once",
            },
        ],
        preparation: Some(Preparation::Packages("postgresql python3-psycopg2")),
    },
    Example {
        name: "compose",
        test: "search --fail-fast",
        system_name: "compose.yaml",
        system: text!("compose/compose.yaml"),
        files: &[
            File { path: "app/shop.py", text: text!("compose/app/shop.py"), purpose: "takes orders" },
            File {
                path: "app/payments.py",
                text: text!("compose/app/payments.py"),
                purpose: "charges them, with an error",
            },
            File {
                path: "commands/parallel_driver_order.sh",
                text: text!("compose/commands/parallel_driver_order.sh"),
                purpose: "places orders under faults",
            },
            File {
                path: "commands/eventually_charged.sh",
                text: text!("compose/commands/eventually_charged.sh"),
                purpose: "checks that each order is charged once",
            },
        ],
        preparation: Some(Preparation::Command("docker pull python:3-slim")),
    },
    Example {
        name: "s3",
        test: "search --fail-fast",
        system_name: "s3.toml",
        system: text!("s3/s3.toml"),
        files: &[
            File { path: "ledger.py", text: text!("s3/ledger.py"), purpose: "keeps a ledger in S3, with an error" },
            File {
                path: "commands/parallel_driver_append.py",
                text: text!("s3/commands/parallel_driver_append.py"),
                purpose: "appends entries under faults",
            },
            File {
                path: "commands/eventually_stored.py",
                text: text!("s3/commands/eventually_stored.py"),
                purpose: "checks that the ledger has what its callers were told",
            },
        ],
        preparation: Some(Preparation::Command("micromamba create -y -p ./env -c conda-forge minio-server boto3")),
    },
    libraries::EXAMPLE,
    Example {
        name: "kafka-app",
        test: "search --fail-fast",
        system_name: "compose.yaml",
        system: text!("kafka-app/compose.yaml"),
        files: &[
            File { path: "Dockerfile", text: text!("kafka-app/Dockerfile"), purpose: "adds the library to Python" },
            File { path: "app/shop.py", text: text!("kafka-app/app/shop.py"), purpose: "sends orders to Kafka" },
            File {
                path: "app/warehouse.py",
                text: text!("kafka-app/app/warehouse.py"),
                purpose: "ships them, with an error",
            },
            File {
                path: "commands/parallel_driver_order.sh",
                text: text!("compose/commands/parallel_driver_order.sh"),
                purpose: "places orders under faults",
            },
            File {
                path: "commands/eventually_shipped.sh",
                text: text!("kafka-app/commands/eventually_shipped.sh"),
                purpose: "checks that each order is shipped once",
            },
        ],
        preparation: Some(Preparation::Command("docker pull apache/kafka:4.4.0 && docker build -t kafka-app ./")),
    },
];

/// The client that `examples/mykv/mykv.toml` names.
const PYTHON: Client = Client {
    command: r#""python3", "client.py""#,
    files: &[client("client.py", text!("mykv/client.py"))],
    build: None,
};

const GO: Client = Client {
    command: r#""./client""#,
    files: &[client("client.go", text!("mykv/client.go"))],
    build: Some(Preparation::Command("go build -o ./client ./client.go")),
};

// It has a folder of its own, because the user's folder may have a Cargo.toml.
const RUST: Client = Client {
    command: r#""./client/target/debug/client""#,
    files: &[
        client("client/src/main.rs", text!("mykv/client.rs")),
        File { path: "client/Cargo.toml", text: text!("mykv/client.cargo.toml"), purpose: "is the client's manifest" },
    ],
    build: Some(Preparation::Command("cargo build --manifest-path ./client/Cargo.toml --target-dir ./client/target")),
};

const NODE: Client = Client {
    command: r#""node", "client.mjs""#,
    files: &[client("client.mjs", text!("mykv/client.mjs"))],
    build: None,
};

impl Example {
    /// Returns the text of its system file, and the client that this names.
    fn with_client(&self, chosen: Option<ClientName>) -> Result<(String, Option<&'static Client>), Failure> {
        let name = self.name;
        let found = match (name == MYKV.name, chosen) {
            (true, _) => match chosen.unwrap_or(ClientName::Python) {
                ClientName::Python => Some(&PYTHON),
                ClientName::Go => Some(&GO),
                ClientName::Rust => Some(&RUST),
                ClientName::Node => Some(&NODE),
                _ => None,
            }
            .map(|client| (self.system.replace(PYTHON.command, client.command), client)),
            _ if name == libraries::EXAMPLE.name => libraries::with_adapter(chosen.unwrap_or(ClientName::Java)),
            (false, None) => return Ok((self.system.to_owned(), None)),
            (false, Some(_)) => {
                return Err(Failure::bad_input(format!("--client is only for mykv and kafka, and not for {name}")));
            }
        };
        let wrong = "--client is python, go, rust or node for mykv, and any other value for kafka";
        found.map(|(system, client)| (system, Some(client))).ok_or_else(|| Failure::bad_input(wrong.to_owned()))
    }
}

impl Preparation {
    /// Returns the line for a shell in the current folder.
    fn line(self, folder: &Path) -> String {
        match self {
            Preparation::Packages(names) => {
                let sudo = if nix::unistd::geteuid().is_root() { "" } else { "sudo " };
                format!("{sudo}apt-get install {names}")
            }
            Preparation::Both(names, command) => {
                [Preparation::Packages(names), Preparation::Command(command)].map(|step| step.line(folder)).join("\n")
            }
            Preparation::Command(command) => {
                let word =
                    |word: &str| word.strip_prefix("./").map_or(word.to_owned(), |path| quote(folder.join(path)));
                command.split(' ').map(word).collect::<Vec<_>>().join(" ")
            }
        }
    }
}

impl InitOptions {
    /// Returns the chosen example, and the folder for it.
    fn choice(&self) -> Result<(&'static Example, &Path), Failure> {
        let here = Path::new(".");
        // As text, because the paths `postgres/` and `postgres` are equal.
        let real = |name: &Path| REAL_SYSTEMS.iter().find(|example| name.as_os_str() == example.name);
        match (self.name.as_deref(), self.folder.as_deref()) {
            (None, _) => Ok((&MYKV, here)),
            (Some(word), None) => Ok(real(word).map_or((&MYKV, word), |example| (example, here))),
            (Some(name), Some(folder)) if name.as_os_str() == MYKV.name => Ok((&MYKV, folder)),
            (Some(name), Some(folder)) => real(name).map(|example| (example, folder)).ok_or_else(|| {
                let name = name.to_string_lossy();
                let known = REAL_SYSTEMS.iter().chain([&MYKV]).map(|example| example.name);
                Failure::bad_input(format!("no example is named `{name}`{}", nearest(&name, known)))
            }),
        }
    }
}

/// Returns a line for a folder whose name was probably meant as that of a system.
fn misunderstanding(word: &str) -> Option<String> {
    let start = start_command();
    let by_first_word = || SYSTEMS.iter().map(|(name, _)| name).find(|name| name.split('-').next() == Some(word));
    let hint = match SYSTEMS.find("system", word).ok().or_else(by_first_word) {
        Some(name) => format!("that system is built in, and needs no files:\n{start} test --system {name}"),
        None => {
            let name = similar(word, REAL_SYSTEMS.iter().map(|example| example.name))?;
            format!("for the example {name}, run\n{start} init {name}")
        }
    };
    Some(format!("\nno example is named `{word}`, so mykv is in a folder of that name;\n{hint}\n"))
}

/// Writes the files, and prints what to do next. Existing files are never changed.
pub fn run(options: &InitOptions) -> Result<Exit, Failure> {
    let (example, folder) = options.choice()?;
    let name = example.name;
    let is_small = name == MYKV.name;
    let (system, client) = example.with_client(options.client)?;
    let client_files = client.map_or(&[][..], |client| client.files);
    let preparations = example.preparation.into_iter().chain(client.and_then(|client| client.build));
    let preparation = Vec::from_iter(preparations.map(|step| step.line(folder))).join("\n");
    let system_path = folder.join(example.system_name);
    let mut files = vec![(system_path.clone(), system.as_str(), "describes the system")];
    files
        .extend(client_files.iter().chain(example.files).map(|file| (folder.join(file.path), file.text, file.purpose)));

    // A link without a target also counts.
    if let Some((path, ..)) = files.iter().find(|(path, ..)| path.symlink_metadata().is_ok()) {
        return Err(Failure::bad_input(format!("{} exists already; name another folder", path.display())));
    }
    for (path, text, _) in &files {
        let mode = if text.starts_with("#!") { 0o777 } else { 0o666 };
        let written = fs::create_dir_all(path.parent().unwrap_or(folder)).and_then(|()| {
            fs::File::options().write(true).create_new(true).mode(mode).open(path)?.write_all(text.as_bytes())
        });
        written.map_err(|error| Failure::bad_input(format!("{}: {error}", path.display())))?;
    }

    let mut said = format!("wrote the example {name}\n");
    let width = files.iter().map(|(path, ..)| path.to_string_lossy().chars().count()).max().unwrap_or(0);
    for (path, _, purpose) in &files {
        let _ = writeln!(said, "  {:width$}  {purpose}", path.to_string_lossy());
    }
    if is_small {
        let others: Vec<&str> = REAL_SYSTEMS.iter().map(|example| example.name).collect();
        let _ = writeln!(said, "other examples for `init NAME`: {}", others.join(", "));
    }
    let (prepare, test) = if is_small {
        ("build the client", "find the error")
    } else {
        ("install the system and its library", "test it")
    };
    let command = |name: &str| format!("{} {name} --system {}", start_command(), quote(&system_path));
    let steps = [
        (!preparation.is_empty()).then_some((prepare, preparation)),
        Some(("try the description", command("doctor"))),
        Some((test, command(example.test))),
    ];
    for (goal, line) in steps.into_iter().flatten() {
        let _ = write!(said, "\nto {goal}, run\n{line}\n");
    }
    let word = options.name.as_deref().filter(|name| is_small && options.folder.is_none() && *name == folder);
    said.extend(word.and_then(Path::to_str).and_then(misunderstanding));
    print(&said);
    Ok(Exit::Valid)
}
