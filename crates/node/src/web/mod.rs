//! The console: pages that show in a browser which site is stuck, why, and what mends it.
//!
//! Invariants: nobody sees a page without a login, on loopback neither. One reading of the site serves all viewers, and
//! nothing is read while nobody looks. Every name and value from the site is shown as text. Only an
//! [`action::Action`] changes anything, after its statement was shown.
//!
//! | file | contents |
//! |---|---|
//! | `server` | connections |
//! | `routes` | the address of each page |
//! | `guard` | checks of each request, and headers of each response |
//! | `compress` | compression of responses |
//! | `login` | login links and browser sessions |
//! | `people` | persons who log in with a token |
//! | `form` | fields of forms and queries |
//! | `source` | the site that the pages show |
//! | `overview` | one reading of the site |
//! | `site_state` | the state of each other site, in one word |
//! | `problem` | what needs a person: one problem for each cause |
//! | `trend` | the last hour of a few figures |
//! | `summary` | a reading with its problems and plots |
//! | `reader` | readings that all viewers share |
//! | `age` | the age of a reading, as pages show it |
//! | `action` | the list of what buttons can do, and who may press them |
//! | `plan`, `settle`, `revert`, `admit` | what an action would do now |
//! | `statement` | changes, each as SQL and as a command |
//! | `run` | execution of a statement |
//! | `viewer` | a person, and the buttons that the person gets |
//! | `section` | the entries of the navigation |
//! | `layout` | the frame of all pages |
//! | `public` | pages without a login |
//! | `pages` | the pages |
//! | `parts` | tables, cards, plots, the map and JSON |
//! | `paging` | parts of long lists |
//! | `text` | names, times and numbers for people |

mod action;
mod admit;
mod age;
mod compress;
mod form;
mod guard;
mod layout;
mod login;
mod overview;
mod pages;
mod paging;
mod parts;
mod people;
mod plan;
mod problem;
mod public;
mod reader;
mod revert;
mod routes;
mod run;
mod section;
mod server;
mod settle;
mod site_state;
mod source;
mod statement;
mod summary;
mod text;
mod trend;
mod viewer;

use std::net::SocketAddr;

pub use people::People;
pub use server::Console;
pub use source::Source;

/// Default port of the pages.
pub const PORT: u16 = 7480;

/// Address and names of the pages.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Address to listen at, which must be one of loopback.
    pub address: SocketAddr,
    /// Further names by which browsers may reach the pages.
    pub hosts: Vec<String>,
}
