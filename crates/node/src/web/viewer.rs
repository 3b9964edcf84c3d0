//! A person who looks at a page, and the buttons that this person gets.

use std::sync::Arc;

use maud::{Markup, html};

use crate::peers::config::ConsoleRights;
use crate::web::action::Action;
use crate::web::age::Age;
use crate::web::login::Person;
use crate::web::overview::{Access, Overview};
use crate::web::parts::{link_button, notice};
use crate::web::problem::Problem;
use crate::web::section::Section;
use crate::web::site_state::{OtherSite, other_sites};
use crate::web::summary::Summary;

/// Maximum problems above the lists of a section's page.
const PROBLEMS_MAX: usize = 6;

const TOO_FEW_RIGHTS: &str = "Your rights do not include every action.";
const NO_ANSWER: &str = "The site does not answer.";

/// A person, and the state of the site in which the person sees a page.
#[derive(Clone)]
pub struct Viewer {
    pub person: Person,
    pub summary: Arc<Summary>,
    /// Age of the summary.
    pub age: Age,
}

impl Viewer {
    pub fn overview(&self) -> &Overview {
        &self.summary.overview
    }

    pub fn other_sites(&self) -> Vec<OtherSite<'_>> {
        other_sites(self.overview(), self.age.is_old())
    }

    pub fn is_at_database(&self) -> bool {
        self.person.site.source.is_database()
    }

    /// Returns the reason why an action cannot be run now.
    pub fn hindrance(&self, action: &Action) -> Option<&'static str> {
        match self.overview().access {
            _ if self.person.rights < action.rights() => Some(TOO_FEW_RIGHTS),
            _ if self.age.is_superseded => Some(NO_ANSWER),
            Access::BesideDaemon if !action.writes_to_store() => None,
            Access::WithoutDaemon if !matches!(action, Action::Try { .. }) => None,
            access => limit(access),
        }
    }

    /// Returns the reasons why some buttons are off.
    pub fn limits(&self) -> impl Iterator<Item = &'static str> {
        let rights = (self.person.rights < ConsoleRights::Administer).then_some(TOO_FEW_RIGHTS);
        [rights, self.age.is_superseded.then_some(NO_ANSWER), limit(self.overview().access)].into_iter().flatten()
    }

    /// Shows a button, which leads to the statement that it would run.
    pub fn button(&self, action: &Action) -> Markup {
        self.labelled_button(action, action.label())
    }

    pub fn labelled_button(&self, action: &Action, label: &str) -> Markup {
        self.button_to(action, label, &action.address())
    }

    /// Shows a button that leads to a page on the way to an action.
    pub fn button_to(&self, action: &Action, label: &str, address: &str) -> Markup {
        html! {
            @if let Some(why) = self.hindrance(action) { button disabled title=(why) { (label) } }
            @else { a.button.danger[action.is_dangerous()] href=(address) { (label) } }
        }
    }

    /// Shows the button of a form that leads to the question about an action like this one.
    pub fn submit(&self, action: &Action) -> Markup {
        self.labelled_submit(action, action.label())
    }

    pub fn labelled_submit(&self, action: &Action, label: &str) -> Markup {
        let why = self.hindrance(action);
        html! {
            input type="hidden" name="do" value=(action.name());
            button.danger[action.is_dangerous() && label == action.label()] disabled[why.is_some()] title=[why] { (label) }
        }
    }

    /// Shows a problem on a page of a section. It does not link to that page.
    pub fn problem(&self, problem: &Problem, here: Option<Section>) -> Markup {
        let link = problem.link.as_ref().filter(|(_, address)| here.is_none_or(|here| here.path() != address));
        let buttons = html! {
            @if let Some((label, address)) = link { (link_button(label, address)) }
            @if let Some(remedy) = &problem.remedy { span.main-action { (self.button(remedy)) } }
        };
        notice(problem.tone, &problem.title, &problem.body, &buttons)
    }

    /// Shows the problems of a section, on its page.
    pub fn problems_of(&self, section: Section) -> Markup {
        let problems = self.summary.problems.iter().filter(|problem| problem.section == section);
        html! { @for problem in problems.take(PROBLEMS_MAX) { (self.problem(problem, Some(section))) } }
    }
}

fn limit(access: Access) -> Option<&'static str> {
    match access {
        Access::Full => None,
        Access::Standby => Some("This server is a standby, which takes no changes."),
        Access::BesideDaemon => Some("Only the daemon can write events while it runs: use gundb run --web."),
        Access::WithoutDaemon => Some("No daemon is running that could try a peer."),
    }
}
