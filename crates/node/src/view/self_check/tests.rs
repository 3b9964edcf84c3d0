use gundb_core::Datum;
use gundb_core::health::Status;
use gundb_core::view::encode_key;
use gundb_replication::reports::Reporter;
use gundb_transport::file::{Directory, prepare};
use gundb_transport::url::PeerUrl;

use super::*;
use crate::peers::config::Config;
use crate::peers::courier_sync::CourierSync;
use crate::site::SiteReader;
use crate::store::tables::keyed_bytes;
use crate::{New, Options};

fn store(directory: &Path, rows: usize) -> Edge {
    let edge = Edge::create(directory, "a", Options::default()).unwrap();
    edge.create_stream("s", false).unwrap();
    let columns = r#"{"v": {"fold": "sum", "value": "v"}}"#.to_owned();
    edge.create_view("v", Definition { stream: "s".into(), key: "key".into(), columns, ..Definition::default() })
        .unwrap();
    let event = |n| New {
        stream: "s".into(),
        kind: "Set".into(),
        data: format!(r#"{{"key": "{n}", "v": {n}}}"#),
        ..New::default()
    };
    edge.append((0..rows).map(|n| event(n).key(n.to_string())).collect(), None).unwrap();
    edge
}

fn key(text: &str) -> Vec<u8> {
    encode_key(&[Datum::Text(text.to_owned())])
}

/// Changes a row, removes one, spoils one, adds one, and hides the event of a fifth key from the view.
fn damage(edge: &Edge) {
    let group = edge.view("v").unwrap().group;
    let plant = move |writing: &mut StoreTransaction<'_, '_>| {
        writing.change();
        let (state, mut hidden) = (writing.tables.row(group, &key("1"))?.unwrap(), EventAddress(0));
        writing.tables.each_keyed(group, Some(hash(&key("5"))), &mut |_, place| {
            hidden = place;
            Ok(false)
        })?;
        writing.tables.keyed.remove(&keyed_bytes(group, hash(&key("5")), hidden))?;
        for (name, state) in
            [("2", Some(&state[..])), ("3", None), ("4", Some(&[255])), ("z", Some(&state)), ("5", None)]
        {
            match state {
                Some(state) => writing.tables.row.insert((group, &key(name)[..]), state)?,
                None => writing.tables.row.remove((group, &key(name)[..]))?,
            };
        }
        Ok(())
    };
    edge.writer.call(true, plant).unwrap();
}

fn status(edge: &Edge) -> Status {
    SiteReader::health(edge, &[]).unwrap().into_iter().find(|finding| finding.check == "self_check").unwrap().status
}

#[test]
fn damage_is_in_health_and_in_the_report_until_the_view_is_rebuilt() {
    let directory = tempfile::tempdir().unwrap();
    let rows = AT_ONCE + 100;
    let edge = store(directory.path(), rows);
    let walk = || edge.self_check().unwrap().pop().map(|one| (one.record.keys, one.record.differing)).unwrap();
    assert_eq!((walk(), status(&edge)), ((rows as u64, 0), Status::Ok));
    damage(&edge);
    assert_eq!((walk().1, status(&edge)), (5, Status::Critical));
    let alerts = edge.own_report().unwrap().unwrap().alerts;
    assert!(alerts.iter().any(|alert| alert.message.starts_with("View v differed from its events in 5 rows")));
    edge.rebuild_view("v").unwrap();
    assert_eq!((status(&edge), walk().1), (Status::Ok, 0));
}

#[test]
fn open_store_finds_damage_by_itself() {
    let directory = tempfile::tempdir().unwrap();
    damage(&store(directory.path(), 6));
    let options = Options { self_check_interval: Duration::from_millis(1), ..Options::default() };
    let (edge, begun) = (Edge::open(directory.path(), options).unwrap(), Instant::now());
    while status(&edge) != Status::Critical {
        assert!(begun.elapsed() < Duration::from_secs(120), "no walk has ended");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn courier_of_an_idle_site_carries_the_alarm_and_its_end() {
    let directories = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let [here, there, stick] = directories.each_ref().map(tempfile::TempDir::path);
    let (edge, hub) = (store(here, 6), Edge::create(there, "hub", Options::default()).unwrap());
    prepare(stick).unwrap();
    let mut couriers = [(&edge, "a", "hub"), (&hub, "hub", "a")].map(|(store, own, other)| {
        let text = format!("[[peer]]\nname = '{other}'\nurl = 'file://{}'", stick.display());
        let config = Config::parse(&text, Path::new("test")).unwrap();
        let peer = &config.peers[0];
        let Ok(PeerUrl::File(target)) = peer.url() else { panic!("no directory") };
        let (courier, link) = (Directory::new(target, own, other, 1 << 24), config.link_configuration(peer).unwrap());
        (store, CourierSync::new(other, Box::new(courier), link, Edge::limits(), peer.resend()))
    });
    let mut time_ms = now_ms();
    let mut problems_after = |rounds: usize| {
        for _ in 0..rounds {
            time_ms += 60_000;
            couriers.iter_mut().for_each(|(store, courier)| drop(courier.round(*store, time_ms).unwrap()));
        }
        hub.site_states(&[]).unwrap().into_iter().find(|site| site.name == "a").unwrap().problems.unwrap_or_default()
    };
    assert!(!problems_after(6).contains("View v"));
    damage(&edge);
    edge.self_check().unwrap();
    assert!(problems_after(1).contains("View v differed"));
    edge.rebuild_view("v").unwrap();
    assert!(!problems_after(1).contains("View v"));
}
