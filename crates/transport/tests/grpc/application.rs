//! The service for applications over loopback, with a server that has no store.

use super::site::{Site, TOKEN};
use gundb_transport::grpc::wire::application_client::ApplicationClient;
use gundb_transport::grpc::wire::{
    AppendRequest, NewEvent, ReadRequest, StatusRequest, ViewAtRequest, ViewRequest, view_at_request::At,
};
use std::time::Duration;
use tonic::metadata::MetadataValue;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

type Client = ApplicationClient<InterceptedService<Channel, fn(Request<()>) -> Result<Request<()>, Status>>>;

fn with_token(mut request: Request<()>) -> Result<Request<()>, Status> {
    let token: MetadataValue<_> = format!("Bearer {TOKEN}").parse().unwrap();
    request.metadata_mut().insert("authorization", token);
    Ok(request)
}

async fn channel(site: &Site) -> Channel {
    Channel::from_shared(format!("http://{}", site.address)).unwrap().connect().await.unwrap()
}

async fn client(site: &Site) -> Client {
    ApplicationClient::with_interceptor(channel(site).await, with_token)
}

fn append(stream: &str) -> AppendRequest {
    let event = NewEvent { r#type: "Measured".into(), data: "{}".into(), id: "an id".into(), ..Default::default() };
    AppendRequest { stream: stream.into(), event: Some(event), depends_on: String::new() }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_application_appends_and_reads_by_pages_up_to_its_limit() {
    let site = Site::start(Site::settings()).await;
    let mut client = client(&site).await;
    let appended = client.append(append("readings")).await.unwrap().into_inner().appended.unwrap();
    assert_eq!(appended.id, "an id");
    assert_eq!(client.append(append("nothing")).await.unwrap_err().code(), Code::NotFound);
    let nothing = AppendRequest { event: None, ..append("readings") };
    assert_eq!(client.append(nothing).await.unwrap_err().code(), Code::InvalidArgument);
    site.news.send_replace(1_050);
    for (limit, expected) in [(0, 1_050), (200, 200)] {
        let request = ReadRequest { limit, ..Default::default() };
        let mut pages = client.read(request).await.unwrap().into_inner();
        let (mut count, mut clock) = (0, String::new());
        while let Some(page) = pages.message().await.unwrap() {
            count += page.events.len();
            clock = page.clock;
        }
        assert_eq!((count, clock), (expected, expected.to_string()));
    }
    let status = client.status(StatusRequest {}).await.unwrap().into_inner();
    assert_eq!(status.name, "test");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_names_the_event_that_is_too_large_for_the_client() {
    let site = Site::start(Site::settings()).await;
    site.news.send_replace(1);
    let mut client = client(&site).await;
    let request =
        |message_bytes_max| ReadRequest { streams: vec!["large".into()], message_bytes_max, ..Default::default() };
    let refused = client.read(request(4 << 20)).await.unwrap().into_inner().message().await.unwrap_err();
    assert_eq!(refused.code(), Code::ResourceExhausted);
    for said in ["stream \"large\"", "52429", "4194304", "grpc.max_receive_message_length"] {
        assert!(refused.message().contains(said), "{said}: {refused}");
    }
    // A client with a higher limit gets the event, whether it states the limit or not. Smaller events fit any stated
    // limit.
    let mut patient = client.clone().max_decoding_message_size(8 << 20);
    for told in [0, 8 << 20] {
        let page = patient.read(request(told)).await.unwrap().into_inner().message().await.unwrap().unwrap();
        assert_eq!(page.events[0].data.len(), 5 << 20);
    }
    site.news.send_replace(100);
    let mut small = client.clone().max_decoding_message_size(20_000);
    let request = ReadRequest { message_bytes_max: 20_000, ..Default::default() };
    let (mut pages, mut count) = (small.read(request).await.unwrap().into_inner(), 0);
    while let Some(page) = pages.message().await.unwrap() {
        count += page.events.len();
    }
    assert_eq!(count, 100);
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_request_returns_resource_exhausted() {
    let site = Site::start(Site::settings()).await;
    let mut large = append("readings");
    large.event.as_mut().unwrap().data = "x".repeat(Site::settings().message_bytes_max);
    let refused = client(&site).await.append(large).await.unwrap_err();
    assert_eq!(refused.code(), Code::ResourceExhausted, "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn watcher_receives_each_event_and_the_end() {
    let site = Site::start(Site::settings()).await;
    let mut client = client(&site).await;
    site.news.send_replace(3);
    let mut pages = client.watch(ReadRequest { after: "1".into(), ..Default::default() }).await.unwrap().into_inner();
    assert_eq!(pages.message().await.unwrap().unwrap().events.len(), 2);
    for _ in 0..20 {
        client.append(append("readings")).await.unwrap();
        assert_eq!(pages.message().await.unwrap().unwrap().events.len(), 1);
    }
    site.stop.send_replace(true);
    assert_eq!(pages.message().await.unwrap_err().code(), Code::Unavailable);
}

#[tokio::test(flavor = "multi_thread")]
async fn stalled_watcher_is_disconnected_and_buffers_one_page() {
    let site = Site::start(Site::settings()).await;
    let mut client = client(&site).await;
    // A hundred megabytes.
    site.news.send_replace(100_000);
    let mut pages = client.watch(ReadRequest::default()).await.unwrap().into_inner();
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    let mut count = 0;
    let end = loop {
        match pages.message().await {
            Ok(page) => count += page.expect("the stream ends as if it were complete").events.len(),
            Err(status) => break status,
        }
    };
    assert_eq!(end.code(), Code::Unavailable, "{end}");
    assert!((1..20_000).contains(&count), "{count} events came after all");
    assert!(client.append(append("readings")).await.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn current_and_past_view_rows_are_streamed() {
    let site = Site::start(Site::settings()).await;
    let mut client = client(&site).await;
    for (limit, expected) in [(0, 100), (25, 25)] {
        let request = ViewRequest { view: "stock".into(), limit, ..Default::default() };
        let mut pages = client.view(request).await.unwrap().into_inner();
        let mut rows = Vec::new();
        while let Some(page) = pages.message().await.unwrap() {
            rows.extend(page.rows);
        }
        assert_eq!(rows.len(), expected);
        assert_eq!(rows[24], "stock 24 false");
    }
    let at = ViewAtRequest { view: Some(ViewRequest::default()), at: Some(At::TimeMs(1)) };
    let page = client.view_at(at).await.unwrap().into_inner().message().await.unwrap().unwrap();
    assert_eq!(page.rows[0], " 0 true");
    let nowhere = ViewAtRequest { view: None, at: None };
    assert_eq!(client.view_at(nowhere).await.unwrap_err().code(), Code::InvalidArgument);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_health_and_service_description_work_without_a_token() {
    let site = Site::start(Site::settings()).await;
    let channel = channel(&site).await;
    let mut health = tonic_health::pb::health_client::HealthClient::new(channel.clone());
    for service in ["gundb.v1.Peer", "gundb.v1.Application", ""] {
        let request = tonic_health::pb::HealthCheckRequest { service: service.into() };
        assert_eq!(health.check(request).await.unwrap().into_inner().status, 1, "{service}");
    }
    use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
    use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
    use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;
    let request = tonic_reflection::pb::v1::ServerReflectionRequest {
        host: String::new(),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    let mut answers = ServerReflectionClient::new(channel.clone())
        .server_reflection_info(tokio_stream::iter([request]))
        .await
        .unwrap()
        .into_inner();
    let Some(MessageResponse::ListServicesResponse(list)) = answers.message().await.unwrap().unwrap().message_response
    else {
        panic!("no list")
    };
    let names: Vec<String> = list.service.into_iter().map(|service| service.name).collect();
    assert!(
        names.contains(&"gundb.v1.Application".to_owned()) && names.contains(&"gundb.v1.Peer".to_owned()),
        "{names:?}"
    );
    let mut client = ApplicationClient::new(channel);
    assert_eq!(client.append(append("readings")).await.unwrap_err().code(), Code::Unauthenticated);
    assert_eq!(client.watch(ReadRequest::default()).await.unwrap_err().code(), Code::Unauthenticated);
}
