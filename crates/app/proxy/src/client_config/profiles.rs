//! Decides which settings of a framework's files apply, by its profiles and Spring's order of files.

use std::collections::{BTreeMap, BTreeSet};

use super::key::{self, ACTIVE, PARENT, PROFILE};
use super::locations::Role;
use super::placeholders::Placeholders;
use super::{Setting, SettingsFile, Sources};

const INCLUDE: &str = "spring.profiles.include";

/// A setting that no other file is known to override.
pub(crate) struct FileSetting<'s> {
    pub(crate) key: &'s str,
    pub(crate) value: &'s str,
    /// None for the file that the proxy was given.
    pub(crate) file: Option<&'s SettingsFile>,
    pub(crate) standing: Standing,
}

/// Whether the client uses a setting.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Standing {
    Applies,
    DependsOnProfile,
    Likely,
    Possible,
}

struct Document<'s> {
    settings: &'s [Setting],
    file: Option<&'s SettingsFile>,
    role: Role,
    group: usize,
    /// In the name of its file.
    profile: Option<&'s str>,
}

struct Profiles {
    /// Later ones take precedence.
    positions: BTreeMap<String, usize>,
    /// None is set, but the application's code could set one.
    are_default: bool,
}

/// `given` are the documents of the given file. The result is sorted by standing.
pub(super) fn settings<'s>(sources: &Sources<'s>, given: &'s [Vec<Setting>]) -> Vec<FileSetting<'s>> {
    let mut documents = documents(sources, given);
    let profiles = Profiles::find(sources, &documents);
    let position = |name| profiles.as_ref().and_then(|it| it.positions.get(name).copied()).unwrap_or(usize::MAX);
    documents.sort_by_key(|document| (document.role, document.group, document.profile.map(position)));
    let (mut settings, mut overridden) = (Vec::new(), BTreeSet::new());
    for document in documents.iter().rev() {
        let is_active = document.is_active(profiles.as_ref());
        let standing = match (is_active, document.role) {
            (Some(false), _) if !profiles.as_ref().is_some_and(|it| it.are_default) => continue,
            (Some(false), _) | (_, Role::Possible) => Standing::Possible,
            (None, _) => Standing::DependsOnProfile,
            (_, Role::Likely) => Standing::Likely,
            // The user has chosen another file of the same name.
            (_, Role::Given) if document.file.is_some() && document.profile.is_none() => Standing::Likely,
            _ => Standing::Applies,
        };
        let identity = |key: &str| (document.role, key::is_variable(key), key::letters(key));
        let rest = document.settings.iter().filter(|(key, _)| !overridden.contains(&identity(key)));
        settings.extend(rest.map(|(key, value)| FileSetting { key, value, file: document.file, standing }));
        if is_active == Some(true) && (document.role != Role::Given || standing == Standing::Applies) {
            overridden.extend(document.settings.iter().map(|(key, _)| identity(key)));
        }
    }
    settings.sort_by_key(|setting| (setting.standing, setting.file.is_some()));
    let mut seen = BTreeSet::new();
    settings.retain(|setting| seen.insert((setting.key, setting.value)));
    settings
}

fn documents<'s>(sources: &Sources<'s>, given: &'s [Vec<Setting>]) -> Vec<Document<'s>> {
    let first = |settings: &'s Vec<_>| Document { settings, file: None, role: Role::Given, group: 0, profile: None };
    let mut documents: Vec<_> = given.iter().map(first).collect();
    for found in sources.application.iter().flat_map(|application| &application.files) {
        let is_given = sources.file.is_some_and(|file| file.is_at(&found.file.path));
        let (file, all) = if is_given { (None, given) } else { (Some(&found.file), found.file.documents.as_slice()) };
        let (role, group, profile) = (found.role, found.group, found.profile.as_deref());
        if !is_given || role != Role::Given {
            documents.extend(all.iter().map(|settings| Document { settings, file, role, group, profile }));
        }
    }
    documents
}

impl Document<'_> {
    /// None if that isn't known.
    fn is_active(&self, profiles: Option<&Profiles>) -> Option<bool> {
        if let Some(name) = self.profile
            && !profiles?.positions.contains_key(name)
        {
            return Some(false);
        }
        let mut is_active = Some(true);
        for (key, value) in self.settings {
            match key::letters(key).as_str() {
                "springconfigactivateonprofile" | "springprofiles" if !profiles?.accept(value)? => return Some(false),
                "springconfigactivateoncloudplatform" => is_active = None,
                _ => {}
            }
        }
        is_active
    }
}

impl Profiles {
    /// None if they aren't known: a guess could lead a test to the brokers of production.
    fn find(sources: &Sources<'_>, documents: &[Document<'_>]) -> Option<Self> {
        let (mut values, mut included) = (BTreeMap::new(), Vec::new());
        for (key, value) in documents.iter().filter(|it| it.is_active(None) == Some(true)).flat_map(|it| it.settings) {
            values.insert(key.as_str(), value.as_str());
            included.extend((key == INCLUDE).then_some(value.as_str()));
        }
        let mut known =
            Placeholders::new(&sources.arguments, sources.environment.unwrap_or_default(), sources.is_complete());
        for (key, value) in &values {
            known.add(key, value, true);
        }
        let get = |key: &str| known.of_command(key).or_else(|| values.get(key).copied());
        let names = |list: &str| -> Option<Vec<String>> {
            Some(known.expand(list)?.split(',').map(str::trim).filter(|it| !it.is_empty()).map(Into::into).collect())
        };
        let option = |name: &str| {
            let chosen = sources.options.iter().rfind(|(key, _)| key::letters(key) == key::letters(name));
            chosen.map(|(_, list)| list.as_str())
        };
        let chosen = option(ACTIVE);
        if chosen.is_none() && sources.has_hidden_profiles && !sources.is_complete() {
            return None;
        }
        // Without a client, it isn't known what the variables in placeholders are.
        let written = |name: &str| get(name).filter(|list| !list.is_empty() && !list.contains("${"));
        let has_no_client = sources.application.is_some_and(|application| application.has_no_client);
        let active = if let Some(list) = chosen.or_else(|| known.of_command(ACTIVE)) {
            list.to_owned()
        } else if sources.is_complete() {
            get(ACTIVE).unwrap_or_default().to_owned()
        } else if has_no_client && let Some(list) = written(ACTIVE) {
            list.to_owned()
        } else {
            // Quarkus names the files of its profiles as Spring does.
            let of_quarkus = |name| option(name).or_else(|| written(name));
            format!("{},{}", of_quarkus(PARENT).unwrap_or_default(), of_quarkus(PROFILE)?)
        };
        included.extend(known.of_command(INCLUDE));
        included.reverse();
        let mut waiting = names(&format!("{},{active}", included.join(",")))?;
        let are_default = waiting.is_empty();
        if are_default {
            waiting = names(get("spring.profiles.default").unwrap_or("default"))?;
        }
        waiting.reverse();
        let mut positions = BTreeMap::new();
        while let Some(name) = waiting.pop() {
            if !positions.contains_key(&name) {
                let members = names(get(&format!("spring.profiles.group.{name}")).unwrap_or_default())?;
                waiting.extend(members.into_iter().rev());
                positions.insert(name, positions.len());
            }
        }
        Some(Self { positions, are_default })
    }

    /// Evaluates a list like `test, cloud & !prod`. None if it has parentheses or placeholders.
    fn accept(&self, list: &str) -> Option<bool> {
        let has = |name: &str| self.positions.contains_key(name.trim());
        let holds = |term: &str| term.trim().strip_prefix('!').map_or_else(|| has(term), |name| !has(name));
        (!list.contains(['(', '$']) && !list.is_empty())
            .then(|| list.split([',', '|']).any(|all| all.split('&').all(holds)))
    }
}
