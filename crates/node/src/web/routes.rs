//! The address of each page, and what answers it.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Extension, Path, RawQuery, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, LOCATION, SET_COOKIE};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get, post};
use axum::{Router, middleware};
use gundb_transport::grpc::Token;
use maud::Markup;

use crate::error::Result;
use crate::site::inspect::Inspect;
use crate::web::compress::compress;
use crate::web::form::field;
use crate::web::guard::{cookie, cookie_attributes, guard};
use crate::web::layout;
use crate::web::login::Person;
use crate::web::pages::{
    confirm, conflicts, consumers, devices, dry_run, event, events, forgetting, invite, order, pending, row, rows,
    site, sites, streams, tables,
};
use crate::web::public::{self, File};
use crate::web::section::Section;
use crate::web::server::App;
use crate::web::viewer::Viewer;

/// Maximum bytes of a form.
const FORM_BYTES_MAX: usize = 16 << 10;
/// Pause after a wrong token, which slows down guesses.
const AFTER_WRONG_TOKEN: Duration = Duration::from_secs(1);

pub fn routes(app: Arc<App>) -> Router {
    Router::new()
        .route("/", of_overview(Section::Sites, sites::page))
        .route("/site", of_site(Section::Sites, site::page))
        .route("/pending", of_overview(Section::Pending, pending::page))
        // Address up to version 0.3.4.
        .route("/waiting", of_overview(Section::Pending, pending::page))
        .route("/streams", get(streams_page))
        .route("/events", of_site(Section::Streams, events::page))
        .route("/event", of_site(Section::Streams, event::page))
        .route("/tables", get(tables_page))
        .route("/rows", of_site(Section::Tables, rows::page))
        .route("/row", of_site(Section::Tables, row::page))
        .route("/conflicts", get(conflicts_page))
        .route("/consumers", of_site(Section::Consumers, consumers::page))
        .route("/forgetting", of_site(Section::Forgetting, forgetting::page))
        .route("/forget", of_site(Section::Forgetting, dry_run::page))
        .route("/order", of_site(Section::Forgetting, order::page))
        .route("/receipt", of_site(Section::Forgetting, order::receipt))
        .route("/devices", of_site(Section::Devices, devices::page))
        .route("/invite", of_site(Section::Devices, invite::page))
        .route("/action", get(confirm::ask).post(confirm::run))
        .route("/login", get(login_page).post(login_by_token))
        .route("/login/{secret}", get(login))
        .route("/logout", post(logout))
        .route(public::STYLE.path, file(public::STYLE))
        .route(public::SCRIPT.path, file(public::SCRIPT))
        .route(public::ICON.path, file(public::ICON))
        .fallback(async || public::not_found())
        .layer(DefaultBodyLimit::max(FORM_BYTES_MAX))
        .layer(middleware::from_fn_with_state(Arc::clone(&app), guard))
        .layer(middleware::from_fn(compress))
        .with_state(app)
}

/// Serves a page that shows only the shared reading.
fn of_overview(section: Section, page: fn(&Viewer, &str) -> Markup) -> MethodRouter<Arc<App>> {
    get(async move |Extension(person): Extension<Person>, RawQuery(query): RawQuery| {
        let query = query.unwrap_or_default();
        layout::page(person, section, &query, async |viewer: Viewer| Ok(page(&viewer, &query))).await
    })
}

/// Serves a page that asks the site itself.
fn of_site(section: Section, page: fn(&Viewer, &dyn Inspect, &str) -> Result<Markup>) -> MethodRouter<Arc<App>> {
    get(async move |Extension(person): Extension<Person>, RawQuery(query): RawQuery| {
        let (site, query) = (Arc::clone(&person.site), query.unwrap_or_default());
        let asked = query.clone();
        let content =
            async |viewer: Viewer| site.ask(move |source| source.inspect(|site| page(&viewer, site, &asked))).await;
        layout::page(person, section, &query, content).await
    })
}

async fn streams_page(Extension(person): Extension<Person>, RawQuery(query): RawQuery) -> Response {
    let (reader, query) = (Arc::clone(&person.site.streams), query.unwrap_or_default());
    let content = async |_| reader.look().await.shown(|all, age| streams::page(all, age, &query));
    layout::page(person, Section::Streams, &query, content).await
}

async fn tables_page(Extension(person): Extension<Person>, RawQuery(query): RawQuery) -> Response {
    let (site, query) = (Arc::clone(&person.site), query.unwrap_or_default());
    let asked = query.clone();
    let content = async |viewer: Viewer| {
        let found = site.conflicts.look().await.last().filter(|(_, age)| !age.is_old()).map(|(found, _)| found);
        site.ask(move |source| source.inspect(|site| tables::page(&viewer, site, found.as_deref(), &asked))).await
    };
    layout::page(person, Section::Tables, &query, content).await
}

async fn conflicts_page(Extension(person): Extension<Person>, RawQuery(query): RawQuery) -> Response {
    let (reader, query) = (Arc::clone(&person.site.conflicts), query.unwrap_or_default());
    let content =
        async |viewer: Viewer| reader.look().await.shown(|found, age| conflicts::page(&viewer, found, age, &query));
    layout::page(person, Section::Conflicts, &query, content).await
}

fn file(File { kind, content, .. }: File) -> MethodRouter<Arc<App>> {
    get(async move || ([(CONTENT_TYPE, kind), (CACHE_CONTROL, "max-age=31536000, immutable")], content))
}

async fn login_page(State(app): State<Arc<App>>) -> Response {
    public::login(app.people.is_some())
}

async fn login_by_token(State(app): State<Arc<App>>, headers: HeaderMap, form: Bytes) -> Response {
    let token = field(&String::from_utf8_lossy(&form), "token").as_deref().and_then(Token::of_text);
    match token.and_then(|token| app.people.as_ref()?.person(&token)) {
        Some(person) => begin(&app, person, &headers),
        None => {
            tokio::time::sleep(AFTER_WRONG_TOKEN).await;
            public::refused("No person has this token.")
        }
    }
}

/// Begins a session, and leads on to the pages.
fn begin(app: &App, person: Person, headers: &HeaderMap) -> Response {
    match app.logins.begin(person) {
        Ok(secret) => {
            let cookie = format!("{}={secret}; {}", app.cookie, cookie_attributes(headers));
            ([(SET_COOKIE, cookie)], public::welcome()).into_response()
        }
        Err(error) => public::failed(&error),
    }
}

/// Logs in by a link. Only a person's own visit uses the link up, and no preview of it.
async fn login(
    State(app): State<Arc<App>>,
    Path(secret): Path<String>,
    method: Method,
    headers: HeaderMap,
    person: Option<Extension<Person>>,
) -> Response {
    let is_preview = method == Method::HEAD || headers.contains_key("sec-purpose") || headers.contains_key("purpose");
    if is_preview {
        return public::login(app.people.is_some());
    }
    match app.logins.accept(&secret) {
        Some(invited) => begin(&app, invited, &headers),
        // Reloading the page, or a restart of the browser.
        None if person.is_some() => (StatusCode::SEE_OTHER, [(LOCATION, "/")]).into_response(),
        None => {
            public::refused("This link was used already, or is older than a day. To get another one, run: gundb web")
        }
    }
}

async fn logout(State(app): State<Arc<App>>, headers: HeaderMap) -> Response {
    if let Some(secret) = cookie(&headers, &app.cookie) {
        app.logins.end(secret);
    }
    let cookie = format!("{}=; Max-Age=0; {}", app.cookie, cookie_attributes(&headers));
    (StatusCode::SEE_OTHER, [(SET_COOKIE, cookie.as_str()), (LOCATION, "/login")]).into_response()
}
