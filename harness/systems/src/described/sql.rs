//! The keys of `[client]` for a server that speaks SQL.

use super::{
    description::{Access, Description},
    mistake::{Mistake, mistake},
    template::{Template, Values},
};
use crate::{system::Profile, test::RunSpec};
use whitewater_sql::{Dialect, Isolation, Login, Settings};

#[derive(Clone, Debug)]
pub struct SqlAccess {
    pub dialect: Dialect,
    pub port: u16,
    pub login: Login,
    pub isolation: Option<Template>,
    pub subscribe: Option<Template>,
}

impl SqlAccess {
    fn isolation(&self, values: &Values) -> Result<Isolation, String> {
        self.isolation.as_ref().map_or(Ok(Isolation::default()), |text| text.fill(values).parse())
    }
}

impl Description {
    pub(super) fn sql_settings(&self, variant: Option<&str>) -> Option<Settings> {
        let Access::Sql(access) = &self.client.access else { return None };
        let values = Values::of_variant(self, variant);
        Some(Settings {
            dialect: access.dialect,
            port: access.port,
            login: access.login.clone(),
            // Only the draft of a test lacks the variant.
            isolation: access.isolation(&values).unwrap_or_default(),
            subscribe: access.subscribe.as_ref().map(|text| text.fill(&values)).filter(|text| !text.is_empty()),
        })
    }

    /// Adds the facts that follow from a client for SQL.
    pub(super) fn with_sql(&self, mut profile: Profile, test: &RunSpec) -> Profile {
        let Some(settings) = self.sql_settings(test.variant.as_deref()) else { return profile };
        profile.conventions.has_client_programs = false;
        if test.has_clients() {
            settings.shape(&mut profile.conventions, &test.features);
            profile.promise = Some(settings.dialect.promise(settings.isolation, has_one_server(test)));
            profile.speaks_sql = true;
            profile.features = settings.features(test.nodes);
        }
        profile
    }

    pub(super) fn check_sql(&self) -> Result<(), Mistake> {
        let Access::Sql(access) = &self.client.access else { return Ok(()) };
        for (key, text) in [("isolation", &access.isolation), ("subscribe", &access.subscribe)] {
            text.iter().try_for_each(|text| self.check_text_of_variant(&["client", key], text))?;
        }
        let variants = self.variants.keys().map(|name| Some(name.as_str()));
        for variant in variants.chain(self.variants.is_empty().then_some(None)) {
            access
                .isolation(&Values::of_variant(self, variant))
                .or_else(|error| mistake(&["client", "isolation"], error))?;
        }
        Ok(())
    }
}

/// Returns whether one server answers all reads. Of two nodes, the other one may be a pooler or an application.
fn has_one_server(test: &RunSpec) -> bool {
    let is_unused = |node: &String| test.role_of(node).is_some_and(|role| !role.has_clients);
    test.nodes == 1 || test.nodes == 2 && test.node_names().iter().any(is_unused)
}
