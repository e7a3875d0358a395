//! A connection with its settings. It records each statement, and each error that shows damage.

use crate::{
    Database, Isolation,
    catalog::Statements,
    error::{Class, Error},
    template::fill_with,
    wire::{Connection, Reply},
};
use std::{net::IpAddr, sync::Arc, time::Duration};
use tokio::time::{Instant, timeout_at};
use whitewater_engine::system::{Damage, Excuse};
use whitewater_model::{
    store::{Sender, Statement},
    verdict::Topic,
};

pub(crate) struct Session {
    pub database: Arc<Database>,
    pub node: String,
    pub level: Isolation,
    /// Whether the server has said that it is read-only.
    pub is_replica: bool,
    /// The settings that the server has accepted.
    pub settings: Vec<String>,
    /// The last statement that has failed.
    pub failed: String,
    /// The [row](Statement::row) of the next statements.
    pub row: Option<u64>,
    /// `None` after an error, because a late reply must not be taken for that of the next statement.
    connection: Option<Connection>,
    sender: Sender,
    /// The number of the present transaction or job, and the end of its time.
    pub unit: u64,
    deadline: Instant,
    /// The time of the last answer, in ns since the start of the workload.
    answered_ns: u64,
}

impl Session {
    pub async fn open(
        database: &Arc<Database>,
        (node, host): (&str, IpAddr),
        level: Isolation,
        deadline: Instant,
    ) -> Result<Session, Error> {
        let connection = timeout_at(deadline, database.connect(host)).await.map_err(|_| Error::Timeout)??;
        let mut session = Session {
            database: Arc::clone(database),
            node: node.to_owned(),
            level,
            is_replica: false,
            settings: Vec::new(),
            failed: String::new(),
            row: None,
            connection: Some(connection),
            sender: if level == database.settings.isolation { Sender::Settings } else { Sender::Other },
            unit: database.next_unit(),
            deadline,
            answered_ns: 0,
        };
        for statement in &session.statements().session {
            session.query(&fill_with(statement, &[("level", &level.keywords())])).await?;
        }
        for entry in &database.selection().0 {
            for setting in &entry.settings {
                if session.try_query(setting).await?.is_some() {
                    session.settings.push(setting.clone());
                }
            }
        }
        session.sender = Sender::Other;
        let answer = session.try_query(&session.statements().is_read_only).await?.unwrap_or_default();
        session.is_replica =
            answer.first_value().is_some_and(|it| !["0", "off", "false"].contains(&&*it.to_lowercase()));
        database.note_role(node, session.is_replica);
        Ok(session)
    }

    pub fn statements(&self) -> &'static Statements {
        self.database.statements()
    }

    pub fn begin_unit(&mut self, sender: Sender, limit: Duration) {
        self.sender = sender;
        self.unit = self.database.next_unit();
        self.deadline = Instant::now() + limit;
    }

    pub fn is_usable(&self) -> bool {
        self.connection.as_ref().is_some_and(Connection::is_quiet)
    }

    pub fn close(&mut self) {
        self.connection = None;
    }

    pub async fn query(&mut self, sql: &str) -> Result<Reply, Error> {
        let connection = self.connection.as_mut().ok_or(Error::Io(std::io::ErrorKind::NotConnected.into()))?;
        let sent = Instant::now();
        let result = timeout_at(self.deadline, connection.query(sql)).await.unwrap_or(Err(Error::Timeout));
        self.row = self.row.filter(|_| result.is_ok());
        self.record(sql, sent, &result.as_ref().map_or_else(Error::to_string, Reply::to_string));
        if let Err(error) = &result {
            self.examine(sql, error);
        }
        result
    }

    /// Returns `None` if the server refuses the statement.
    pub async fn try_query(&mut self, sql: &str) -> Result<Option<Reply>, Error> {
        match self.query(sql).await {
            Err(error) if error.ends_session() => Err(error),
            result => Ok(result.ok()),
        }
    }

    pub async fn query_all(&mut self, statements: &[String]) -> Result<(), Error> {
        for statement in statements {
            self.query(statement).await?;
        }
        Ok(())
    }

    pub async fn try_all(&mut self, statements: &[String]) -> Result<(), Error> {
        for statement in statements {
            self.try_query(statement).await?;
        }
        Ok(())
    }

    fn record(&mut self, sql: &str, sent: Instant, answer: &str) {
        let mut journal = self.database.journal();
        self.answered_ns = journal.time(Instant::now().into());
        let Session { sender, unit, answered_ns, row, .. } = *self;
        let sent_ns = journal.time(sent.into());
        journal.add(&Statement { sender, unit, sent_ns, answered_ns, node: &self.node, sql, answer, row });
    }

    fn examine(&mut self, sql: &str, error: &Error) {
        sql.clone_into(&mut self.failed);
        if error.ends_session() {
            self.close();
        }
        let (property, excuse, claim) = match error.class() {
            _ if !self.database.is_prepared() => return,
            Some(Class::Corruption) => ("No Corruption", Excuse::DiskError, "reported corruption"),
            // After a restart, a replica may be at any earlier point of its log.
            Some(Class::MissingTable) if !self.is_replica => {
                ("Table Exists", Excuse::LostCommits, "has lost the table")
            }
            Some(Class::Internal) => {
                return self.database.journal().add_gap(Topic::InternalError, &format!("{}: {error}", self.node));
            }
            _ => return,
        };
        self.accuse(property, excuse, &format!("{claim}: {error}"), vec![format!("The statement was `{sql}`.")]);
    }

    /// Records damage that the last answer shows. `claim` follows the name of the node.
    pub fn accuse(&self, property: &'static str, excuse: Excuse, claim: &str, explanation: Vec<String>) {
        self.accuse_part("", property, excuse, claim, explanation);
    }

    /// The same for one part of the table, such as an index.
    pub fn accuse_part(
        &self,
        part: &str,
        property: &'static str,
        excuse: Excuse,
        claim: &str,
        explanation: Vec<String>,
    ) {
        let (node, time) = (self.node.clone(), self.answered_ns);
        let summary = format!("{node} {claim}");
        self.database.journal().add_damage(part, Damage { property, excuse, node, time, summary, explanation });
    }
}
