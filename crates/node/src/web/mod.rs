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
//! | `login` | login links and browser sessions |
//! | `people` | persons who log in with a token |
//! | `form` | fields of forms and queries |
//! | `source` | the site that the pages show |
//! | `overview` | one reading of the site |
//! | `reader` | readings that all viewers share |
//! | `age` | the age of a reading, as pages show it |
//! | `problem` | what needs a person, worst first |
//! | `action` | the list of what buttons can do, and who may press them |
//! | `plan`, `settle` | what an action would do now |
//! | `statement` | changes, each as SQL and as a command |
//! | `paging` | parts of long lists |
//! | `layout` | the frame of all pages, and pages without a login |
//! | `pages` | the pages |
//! | `text` | names, times and numbers for people |

mod action;
mod age;
mod form;
mod guard;
mod layout;
mod login;
mod overview;
mod pages;
mod paging;
mod people;
mod plan;
mod problem;
mod reader;
mod routes;
mod server;
mod settle;
mod source;
mod statement;
mod text;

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
