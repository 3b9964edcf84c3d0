//! Login links and browser sessions.
//!
//! Invariants: a link works once and for a day. Secrets are kept only as hashes, and only in memory.

use std::fmt::Write;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use gundb_transport::grpc::Token;

use crate::error::Result;
use crate::peers::config::ConsoleRights;
use crate::store::transaction::random;
use crate::web::reader::Readers;

/// Time for which a login link works.
const LINK_LASTS: Duration = Duration::from_secs(86_400);
/// Time after which an unused session ends.
const SESSION_LASTS: Duration = Duration::from_secs(12 * 3_600);
/// Maximum sessions. A further login ends the one that was unused for longest.
const SESSIONS_MAX: usize = 1_000;

/// Somebody who may look at the pages.
#[derive(Clone)]
pub struct Person {
    /// Name for the pages. None for the person who started `gundb web`.
    pub name: Option<String>,
    /// Token with which the person logged in, if not by a link. It must still be valid at each request.
    pub token: Option<Token>,
    pub rights: ConsoleRights,
    /// The site, with this person's role.
    pub site: Arc<Readers>,
}

impl Person {
    /// Returns the name for events and for the log.
    pub fn actor(&self) -> String {
        self.name.clone().or_else(|| std::env::var("USER").ok()).unwrap_or_else(|| "gundb web".to_owned())
    }
}

#[derive(Default)]
pub struct Logins {
    links: Mutex<Vec<(Token, Instant, Person)>>,
    sessions: Mutex<Vec<Session>>,
}

struct Session {
    token: Token,
    person: Person,
    used: Instant,
}

impl Logins {
    /// Creates a login link for a person. Returns its secret.
    pub fn invite(&self, person: Person) -> Result<String> {
        let (secret, token) = secret()?;
        lock(&self.links).push((token, Instant::now() + LINK_LASTS, person));
        Ok(secret)
    }

    /// Uses up a login link. Returns its person, or None if the link is unknown, used or too old.
    pub fn accept(&self, secret: &str) -> Option<Person> {
        let token = Token::of_text(secret)?;
        let mut links = lock(&self.links);
        links.retain(|(_, until, _)| Instant::now() < *until);
        let found = links.iter().position(|(known, ..)| *known == token)?;
        Some(links.swap_remove(found).2)
    }

    /// Begins a session. Returns its secret, for the cookie.
    pub fn begin(&self, person: Person) -> Result<String> {
        let (secret, token) = secret()?;
        let mut sessions = lock(&self.sessions);
        if sessions.len() >= SESSIONS_MAX
            && let Some(oldest) = (0..sessions.len()).min_by_key(|at| sessions.get(*at).map(|session| session.used))
        {
            sessions.swap_remove(oldest);
        }
        sessions.push(Session { token, person, used: Instant::now() });
        Ok(secret)
    }

    /// Returns the person of a session.
    pub fn person(&self, secret: &str) -> Option<Person> {
        let token = Token::of_text(secret)?;
        let mut sessions = lock(&self.sessions);
        sessions.retain(|session| session.used.elapsed() < SESSION_LASTS);
        let session = sessions.iter_mut().find(|session| session.token == token)?;
        session.used = Instant::now();
        Some(session.person.clone())
    }

    /// Ends a session.
    pub fn end(&self, secret: &str) {
        let token = Token::of_text(secret);
        lock(&self.sessions).retain(|session| Some(&session.token) != token.as_ref());
    }
}

/// Draws a secret of 128 bits.
fn secret() -> Result<(String, Token)> {
    loop {
        let mut secret = String::new();
        for byte in random::<16>()? {
            // Writing to a string cannot fail.
            let _ = write!(secret, "{byte:02x}");
        }
        if let Some(token) = Token::of_text(&secret) {
            return Ok((secret, token));
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::web::source::Source;

    fn person() -> Person {
        let source = Source::Database { url: String::new(), role: None };
        Person { name: Some("ana".to_owned()), token: None, rights: ConsoleRights::Look, site: Readers::new(source) }
    }

    #[test]
    fn a_link_works_once() {
        let logins = Logins::default();
        let secret = logins.invite(person()).unwrap();
        assert!(logins.accept("0123456789abcdef0123456789abcdef").is_none());
        assert!(logins.accept(&secret).is_some());
        assert!(logins.accept(&secret).is_none());
    }

    #[test]
    fn a_session_lasts_until_the_logout() {
        let logins = Logins::default();
        let secret = logins.begin(person()).unwrap();
        let other = logins.begin(person()).unwrap();
        assert!(logins.person("").is_none());
        assert_eq!(logins.person(&secret).and_then(|person| person.name).as_deref(), Some("ana"));
        logins.end(&secret);
        assert!(logins.person(&secret).is_none());
        assert!(logins.person(&other).is_some());
    }

    #[test]
    fn sessions_are_bounded() {
        let logins = Logins::default();
        let first = logins.begin(person()).unwrap();
        let second = logins.begin(person()).unwrap();
        for _ in 2..SESSIONS_MAX {
            logins.begin(person()).unwrap();
        }
        assert!(logins.person(&first).is_some());
        logins.begin(person()).unwrap();
        assert!(logins.person(&first).is_some());
        assert!(logins.person(&second).is_none());
    }
}
