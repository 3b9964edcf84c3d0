//! The method and path of each handler.

use std::sync::Arc;

use axum::extract::rejection::RawPathParamsRejection;
use axum::extract::{RawPathParams, Request, State};
use axum::http::StatusCode;
use axum::response::IntoResponse;
use axum::routing::{MethodFilter, get, on};
use axum::{Router, middleware};
use futures_util::future::BoxFuture;
use gundb_transport::grpc::{Refusal, RefusalKind};

use crate::http::call::{Call, Service};
use crate::http::response::{Answer, json, refused};
use crate::http::{consumers, definitions, events, origins, rows, site};

/// The description of all routes. Anybody may read it, like gRPC's reflection.
const OPENAPI: &str = include_str!("../../openapi.json");
const OPENAPI_PATH: &str = "/v1/openapi.json";

const GET: MethodFilter = MethodFilter::GET;
const POST: MethodFilter = MethodFilter::POST;
const PUT: MethodFilter = MethodFilter::PUT;
const DELETE: MethodFilter = MethodFilter::DELETE;

type Handler = fn(Call) -> BoxFuture<'static, Answer>;

/// All routes that need credentials.
const ROUTES: &[(MethodFilter, &str, Handler)] = &[
    (GET, "/v1/status", |call| Box::pin(site::status(call))),
    (GET, "/v1/health", |call| Box::pin(site::health(call))),
    (POST, "/v1/grants/reload", |call| Box::pin(site::reload_grants(call))),
    (POST, "/v1/tasks", |call| Box::pin(site::run_task(call))),
    (GET, "/v1/events", |call| Box::pin(events::read(call))),
    (POST, "/v1/events/query", |call| Box::pin(events::query(call))),
    (POST, "/v1/streams/{stream}/events", |call| Box::pin(events::append(call))),
    (POST, "/v1/streams/{stream}/transactions", |call| Box::pin(events::append_all(call))),
    (POST, "/v1/streams/{stream}/reverts", |call| Box::pin(events::revert(call))),
    (GET, "/v1/streams/{stream}/history", |call| Box::pin(events::history(call))),
    (GET, "/v1/views", |call| Box::pin(rows::list(call))),
    (GET, "/v1/views/{view}", |call| Box::pin(rows::read(call))),
    (POST, "/v1/views/{view}/query", |call| Box::pin(rows::query(call))),
    (GET, "/v1/views/{view}/history", |call| Box::pin(rows::history(call))),
    (GET, "/v1/consumers", |call| Box::pin(consumers::list(call))),
    (GET, "/v1/streams/{stream}/consumers/{consumer}/events", |call| Box::pin(consumers::consume(call))),
    (POST, "/v1/streams/{stream}/consumers/{consumer}/advance", |call| Box::pin(consumers::advance(call))),
    (DELETE, "/v1/streams/{stream}/consumers/{consumer}", |call| Box::pin(consumers::remove(call))),
    (PUT, "/v1/streams/{stream}", |call| Box::pin(definitions::create_stream(call))),
    (PUT, "/v1/streams/{stream}/types/{type}", |call| Box::pin(definitions::define_event(call))),
    (PUT, "/v1/streams/{stream}/types/{type}/upcasts/{version}", |call| Box::pin(definitions::define_upcast(call))),
    (PUT, "/v1/views/{view}", |call| Box::pin(definitions::create_view(call))),
    (POST, "/v1/views/{view}/rebuild", |call| Box::pin(definitions::rebuild_view(call))),
    (DELETE, "/v1/views/{view}", |call| Box::pin(definitions::drop_view(call))),
    (PUT, "/v1/shared-views/{view}/versions/{version}", |call| Box::pin(definitions::define_view(call))),
    (DELETE, "/v1/shared-views/{view}", |call| Box::pin(definitions::withdraw_view(call))),
];

pub fn router(service: Arc<Service>) -> Router {
    let mut router = Router::new().route(OPENAPI_PATH, get(async || json(OPENAPI.trim_end().to_owned())));
    for &(method, path, handler) in ROUTES {
        let handle = move |State(service): State<Arc<Service>>,
                           path: Result<RawPathParams, RawPathParamsRejection>,
                           request: Request| async move {
            let answer = async { handler(Call::admit(service, path, request).await?).await };
            answer.await.unwrap_or_else(refused)
        };
        router = router.route(path, on(method, handle));
    }
    let unknown =
        |kind, said: &str| refused(Refusal::new(kind, said).hint(format!("{OPENAPI_PATH} lists the routes.")));
    router
        .fallback(move || async move { unknown(RefusalKind::NotFound, "there is no such route") })
        .method_not_allowed_fallback(move || async move {
            let response = unknown(RefusalKind::Invalid, "this route does not have that method");
            (StatusCode::METHOD_NOT_ALLOWED, response).into_response()
        })
        .layer(middleware::from_fn_with_state(Arc::clone(&service), origins::guard))
        .with_state(service)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::Value;

    use super::*;

    #[test]
    fn openapi_file_has_exactly_these_routes() {
        let methods = [(GET, "get"), (POST, "post"), (PUT, "put"), (DELETE, "delete")];
        let name = |method| methods.iter().find(|(known, _)| *known == method).unwrap().1;
        let served = ROUTES.iter().map(|(method, path, _)| (*path, name(*method))).chain([(OPENAPI_PATH, "get")]);
        let file: Value = serde_json::from_str(OPENAPI).unwrap();
        let mut described = BTreeSet::new();
        for (path, item) in file["paths"].as_object().unwrap() {
            let methods = item.as_object().unwrap().keys().filter(|key| *key != "parameters");
            described.extend(methods.map(|method| (path.as_str(), method.as_str())));
        }
        assert_eq!(described, served.collect::<BTreeSet<_>>());
    }
}
