//! Lets an adapter declare the configurations in which its Raft library is to be tested.
//!
//! A *setting* is a field of the library's configuration, or a choice of the application. The
//! adapter declares each with its possible values in `Node::configure`. The checker raft-ref draws
//! values anew for each run, and names them in its findings. The user can pin one with `--option`.

use crate::Id;
use crate::protocol::{self, Init, PerServer};
use std::collections::{BTreeMap, BTreeSet};
use std::{fmt::Display, str::FromStr};

/// The option that selects the `wide` values, in runs that propose thousands of commands at once.
pub(crate) const WIDE_LIMITS: &str = "wide_limits";

/// Declares settings, and gives their values at one server.
///
/// ```ignore
/// let config = Config {
///     id: settings.id(),
///     check_quorum: settings.declare("check_quorum", false, [true]).shared().get(),
///     max_inflight: settings.declare("max_inflight", 256, [1, 2]).wide(8192).get(),
/// };
/// ```
pub struct Settings<'i> {
    init: &'i mut Init,
    pub(crate) id: Id,
    values: BTreeMap<&'static str, PerServer<String>>,
    pub(crate) has_wide_limits: bool,
    /// The first invalid option.
    pub(crate) error: Option<String>,
}

impl<'i> Settings<'i> {
    /// Returns the server's id.
    pub fn id(&self) -> Id {
        self.id
    }

    /// Returns all servers, including those that may join later.
    pub fn servers(&self) -> &BTreeSet<Id> {
        &self.init.nodes
    }

    /// Declares a setting, which must not depend on a condition. Give the library's default, and
    /// then other valid values, above all limits that one or two entries reach. A repeated value is
    /// drawn more often. Each server may get its own value.
    pub fn declare<T: Display + FromStr>(
        &mut self,
        name: &'static str,
        default: T,
        others: impl IntoIterator<Item = T>,
    ) -> Setting<'_, 'i, T> {
        let mut draw = Vec::from_iter(others.into_iter().map(|value| value.to_string()));
        draw.push(default.to_string());
        Setting {
            settings: self,
            name,
            about: None,
            default,
            fixed: draw.clone(),
            draw,
            wide: None,
            is_shared: false,
        }
    }

    pub(crate) fn new(init: &'i mut Init) -> Self {
        Self { init, id: 1, values: BTreeMap::new(), has_wide_limits: false, error: None }
    }

    /// Declares a fault of the kit. It is off by default, so that a finding names those it needs.
    pub(crate) fn fault(
        &mut self,
        name: &'static str,
        about: &'static str,
        draw: &[bool],
    ) -> Setting<'_, 'i, bool> {
        Setting { about: Some(about), ..self.declare(name, false, draw.iter().copied()) }
    }
}

/// A field of the library's configuration, or a choice of the application.
#[must_use = "`get` completes the declaration"]
pub struct Setting<'s, 'i, T> {
    settings: &'s mut Settings<'i>,
    name: &'static str,
    about: Option<&'static str>,
    default: T,
    /// The values for runs that draw their settings. `fixed` has those for all other runs.
    draw: Vec<String>,
    fixed: Vec<String>,
    wide: Option<String>,
    is_shared: bool,
}

impl<T: Display + FromStr> Setting<'_, '_, T> {
    /// Gives all servers of a cluster the same value.
    pub fn shared(mut self) -> Self {
        self.fixed.truncate(1);
        Self { is_shared: true, ..self }
    }

    /// Sets the value for the searches that draw no settings, and for runs that they have saved.
    /// Without it, the servers there take the values after the default in turn.
    pub fn fixed(self, value: T) -> Self {
        Self { fixed: vec![value.to_string()], ..self }
    }

    /// Gives a limit a value for thousands of entries, which runs with large bursts then use. Set
    /// it for all limits on batches and windows, or for none.
    pub fn wide(self, value: T) -> Self {
        Self { wide: Some(value.to_string()), ..self }
    }

    /// Returns the value at this server.
    pub fn get(mut self) -> T {
        self.read().unwrap_or_else(|error| {
            self.settings.error.get_or_insert(error);
            self.default
        })
    }

    fn read(&mut self) -> Result<T, String> {
        if !self.settings.values.contains_key(self.name) {
            let declaration = self.declaration()?;
            self.settings.values.insert(self.name, self.settings.init.setting(declaration)?);
        }
        let Self { name, default, settings, .. } = self;
        let text = settings.values[name].at(settings.id);
        if self.is_shared && text != settings.values[name].at(1) {
            return Err(format!("the option {name} must have one value for all servers"));
        }
        let invalid =
            |_| format!("the option {name} must be a value such as {default}, not {text:?}");
        text.parse().map_err(invalid)
    }

    fn declaration(&mut self) -> Result<protocol::Setting, String> {
        let mut setting =
            protocol::Setting::new(self.name, &self.default).draw(&self.draw).fixed(&self.fixed);
        if let Some(wide) = &self.wide {
            self.settings.has_wide_limits = true;
            if self.settings.init.option(WIDE_LIMITS)? == Some(true) {
                setting = setting.draw([wide, &self.default.to_string()]).fixed([wide]);
            }
        }
        setting = match self.about {
            Some(about) => setting.about(about),
            None => setting.name(self.name),
        };
        Ok(if self.is_shared { setting } else { setting.per_server() })
    }
}
