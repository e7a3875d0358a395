//! The example for Kafka: the built-in system, with an adapter for one client library.

use super::{Client, ClientName, Example, File, Preparation};
use whitewater_systems::described::databases::BuiltInFile;

pub const EXAMPLE: Example = Example {
    name: "kafka",
    test: "search --budget 5m",
    system_name: "kafka.toml",
    // `with_adapter` appends this text to the built-in file.
    system: text!("kafka/library.toml"),
    files: &[File { path: "pom.xml", text: text!("kafka/pom.xml"), purpose: "names the release of Kafka" }],
    preparation: Some(Preparation::Command("mvn -q -f ./pom.xml dependency:copy-dependencies")),
};

const fn adapter(path: &'static str, text: &'static str) -> File {
    File { path, text, purpose: "calls the library" }
}

const fn server(path: &'static str, text: &'static str) -> File {
    File { path, text, purpose: "passes the requests to it" }
}

const fn go_module(text: &'static str) -> File {
    File { path: "adapter/go.mod", text, purpose: "names its release" }
}

const PYTHON_COMMAND: &str = r#""env/bin/python", "-B", "adapter.py""#;
const PYTHON_SERVER: File = server("serve.py", text!("kafka/python/serve.py"));
const GO_COMMAND: &str = r#""adapter/adapter""#;
const GO_SERVER: File = server("adapter/serve.go", text!("kafka/go/serve.go"));
const GO_BUILD: Option<Preparation> = Some(Preparation::Command("go -C ./adapter build -mod=mod -o adapter ."));

// A jar in the folder `client` takes the place of the broker's own client.
const JAVA: Client = Client {
    command: r#""sh", "-c", 'exec "$0" $2 -cp "client/*:$1/*:$1/libs/*" Adapter.java', "java", "kafka",
  # The standard output is for the answers, so the warnings of the JVM must not go there.
  """-Xlog:disable -Xlog:all=warning:stderr -XX:-UsePerfData \
  -Xmx1g -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error""""#,
    files: &[adapter("Adapter.java", text!("kafka/Adapter.java"))],
    build: None,
};

const LIBRDKAFKA: Client = Client {
    command: PYTHON_COMMAND,
    files: &[adapter("adapter.py", text!("kafka/python/with_librdkafka.py")), PYTHON_SERVER],
    build: Some(Preparation::Command("python3 -m venv ./env && ./env/bin/pip install confluent-kafka")),
};

const KAFKA_PYTHON: Client = Client {
    command: PYTHON_COMMAND,
    files: &[adapter("adapter.py", text!("kafka/python/with_kafka_python.py")), PYTHON_SERVER],
    build: Some(Preparation::Command("python3 -m venv ./env && ./env/bin/pip install kafka-python")),
};

const AIOKAFKA: Client = Client {
    command: PYTHON_COMMAND,
    files: &[adapter("adapter.py", text!("kafka/python/with_aiokafka.py")), PYTHON_SERVER],
    build: Some(Preparation::Command("python3 -m venv ./env && ./env/bin/pip install aiokafka")),
};

const FRANZ_GO: Client = Client {
    command: GO_COMMAND,
    files: &[
        adapter("adapter/adapter.go", text!("kafka/go/franz-go.go")),
        GO_SERVER,
        go_module(text!("kafka/go/franz-go.mod")),
    ],
    build: GO_BUILD,
};

const SARAMA: Client = Client {
    command: GO_COMMAND,
    files: &[
        adapter("adapter/adapter.go", text!("kafka/go/sarama.go")),
        GO_SERVER,
        go_module(text!("kafka/go/sarama.mod")),
    ],
    build: GO_BUILD,
};

const KAFKAJS: Client = Client {
    command: r#""node", "adapter.mjs""#,
    files: &[adapter("adapter.mjs", text!("kafka/kafkajs.mjs"))],
    build: Some(Preparation::Command("npm install --prefix ./ kafkajs")),
};

/// Returns the system file for a library, and its adapter.
pub fn with_adapter(library: ClientName) -> Option<(String, &'static Client)> {
    let client = match library {
        ClientName::Java => &JAVA,
        ClientName::Librdkafka => &LIBRDKAFKA,
        ClientName::KafkaPython => &KAFKA_PYTHON,
        ClientName::Aiokafka => &AIOKAFKA,
        ClientName::FranzGo => &FRANZ_GO,
        ClientName::Sarama => &SARAMA,
        ClientName::Kafkajs => &KAFKAJS,
        ClientName::Python | ClientName::Go | ClientName::Rust | ClientName::Node => return None,
    };
    let built_in = BuiltInFile::find(EXAMPLE.name).expect("the system is built in").text;
    let with_command = built_in.replace("[client]\n", &format!("[client]\ncommand = [{}]\n", client.command));
    Some((with_command.replace(r#"variant = "safe""#, r#"variant = "library""#) + EXAMPLE.system, client))
}
