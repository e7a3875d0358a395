//! A connection with its settings. It records each statement, and each error that shows damage.

use crate::{
    Database, Isolation,
    catalog::Statements,
    error::{Class, Error, Warning},
    template::fill_with,
    wire::{Connection, Reply},
};
use std::{fmt::Display, net::IpAddr, sync::Arc, time::Duration};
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
    /// Whether the server is read-only.
    pub is_replica: bool,
    /// Whether it is a proxy that sends reads to a replica, and writes to a primary.
    splits_reads: bool,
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
            splits_reads: false,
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
                match session.query(setting).await {
                    Ok(_) => session.settings.push(setting.clone()),
                    Err(error) if error.ends_session() => return Err(error),
                    Err(error) => _ = database.journal().refused_settings.insert(setting, error.to_string()),
                }
            }
        }
        session.sender = Sender::Other;
        session.learn_role().await?;
        database.note_role(node, session.is_replica);
        Ok(session)
    }

    async fn learn_role(&mut self) -> Result<(), Error> {
        let answer = self.try_query(&self.statements().is_read_only).await?.unwrap_or_default();
        let is_read_only = answer.first_value().is_some_and(|it| !["0", "off", "false"].contains(&&*it.to_lowercase()));
        if let (true, Some(write)) = (is_read_only, &self.statements().empty_write) {
            match self.send(write).await {
                Ok(_) => self.splits_reads = true,
                Err(Error::Server { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        self.is_replica = is_read_only && !self.splits_reads;
        Ok(())
    }

    /// Lets the rest of a transaction see each commit. A proxy stays at the primary once a transaction has written.
    pub async fn stay_at_primary(&mut self) -> Result<(), Error> {
        if let (true, Some(write)) = (self.splits_reads, &self.statements().empty_write) {
            self.query(write).await?;
        }
        Ok(())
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
        let result = self.send(sql).await;
        if let Err(error) = &result {
            self.examine(sql, error);
        }
        result
    }

    /// Leaves an error to the caller.
    async fn send(&mut self, sql: &str) -> Result<Reply, Error> {
        let connection = self.connection.as_mut().ok_or(Error::Io(std::io::ErrorKind::NotConnected.into()))?;
        let sent = Instant::now();
        let result = timeout_at(self.deadline, connection.query(sql)).await.unwrap_or(Err(Error::Timeout));
        let mut answer = result.as_ref().map_or_else(Error::to_string, Reply::to_string);
        let warning = connection.warning.take();
        answer.extend(warning.iter().map(|warning| format!("; {warning}")));
        self.row = self.row.filter(|_| result.is_ok());
        self.record(sql, sent, &answer);
        if let Some(warning) = warning.filter(|_| self.database.is_prepared()) {
            self.examine_warning(sql, &warning);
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
        match error.class() {
            _ if !self.database.is_prepared() => {}
            Some(Class::Corruption) => self.accuse_of_corruption(sql, error, Excuse::DiskError),
            // After a restart, a replica may be at any earlier point of its log.
            _ if error.lacks_table("ww_lists") && !self.is_replica && !self.splits_reads => {
                let claim = format!("has lost the table: {error}");
                self.accuse("Table Exists", Excuse::LostCommits, &claim, vec![format!("The statement was `{sql}`.")]);
            }
            Some(Class::Internal) => {
                self.database.journal().add_gap(Topic::InternalError, &format!("{}: {error}", self.node));
            }
            _ => {}
        }
    }

    fn examine_warning(&self, sql: &str, warning: &Warning) {
        if warning.is_about_data() {
            // After a crash, the server may rightly reset a page of a map that has no log.
            self.accuse_of_corruption(sql, warning, Excuse::AnyFault);
        } else {
            self.database.journal().add_gap(Topic::InternalError, &format!("{}: {warning}", self.node));
        }
    }

    fn accuse_of_corruption(&self, sql: &str, said: &dyn Display, excuse: Excuse) {
        let explanation = vec![format!("The statement was `{sql}`.")];
        self.accuse("No Corruption", excuse, &format!("reported corruption: {said}"), explanation);
    }

    /// Notes that the present transaction appends this element.
    pub fn note_append(&self, element: u64) {
        self.database.journal().note_append(element, (self.sender, self.unit));
    }

    /// Adds a comment to the transaction that has appended an element. It has the time of the last answer, so the proof of
    /// damage in that answer shows the transaction.
    pub fn point_to_writer(&self, element: u64) {
        let mut journal = self.database.journal();
        let Some(&(sender, unit)) = journal.appends.get(&element) else { return };
        let (sql, time) = (format!("-- the wrong answer has its element {element}"), self.answered_ns);
        let node = &self.node;
        journal.add(&Statement {
            sender,
            unit,
            sent_ns: time,
            answered_ns: time,
            node,
            sql: &sql,
            answer: "",
            row: None,
        });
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
        self.database
            .journal()
            .add_damage(part, Damage { property, excuse, node, time, summary, explanation, constructs: None });
    }
}
