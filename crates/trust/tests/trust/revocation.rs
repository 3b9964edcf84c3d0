//! Revocations: who refuses whom, and which events are reverted.

use std::collections::BTreeSet;

use gundb_core::fold::{REVERTED, revert_id};
use gundb_core::log::NewEvent;
use gundb_trust::arrears::Shown;
use gundb_trust::{AuthMethod, Keyring, PeerIdentity, revocation, revoked_events};
use uuid::Uuid;

use crate::site::{Site, grant, says, stream, terms};

/// Returns a hub, a clinic that trusts it and is trusted, and a tablet that both know.
fn fleet() -> [Site; 3] {
    let (mut hub, mut clinic) = (Site::new("hub"), Site::new("clinic"));
    let mut tablet = hub.enrol("tablet");
    assert!(clinic.take(&mut tablet, false));
    meet(&mut hub, &mut clinic);
    [hub, clinic, tablet]
}

fn meet(a: &mut Site, b: &mut Site) {
    assert!(a.take(b, true) && b.take(a, true) && a.take(b, true) && b.take(a, true));
}

fn not_heard(site: &Site) -> Vec<String> {
    revocation::list(site, &BTreeSet::new()).unwrap().remove(0).not_heard
}

fn revert(site: &mut Site, id: Uuid) -> Uuid {
    let meta = format!(r#"{{"reverts": ["{id}"]}}"#);
    site.append(stream(), NewEvent { id: revert_id(&id), kind: REVERTED.into(), meta, ..site.new_event() });
    revert_id(&id)
}

#[test]
fn late_events_are_reverted_and_can_be_brought_back() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    let known = tablet.write();
    assert!(hub.take(&mut tablet, false));
    let honest = tablet.write();
    hub.revoke("tablet");
    says(hub.refusal(&mut tablet, AuthMethod::Key), "site \"tablet\" is revoked");
    assert_eq!(not_heard(&hub), ["clinic"]);
    tablet.now_ms = 0;
    let stolen: Vec<Uuid> = (0..3).map(|_| tablet.write()).collect();
    assert!(clinic.take(&mut tablet, false), "it has not heard");
    let built_on = clinic.write();
    meet(&mut hub, &mut clinic);
    assert!(not_heard(&hub).is_empty() && !clinic.take(&mut tablet, false));
    let counting = |site: &Site| [known, built_on, honest, stolen[0], stolen[2]].map(|id| site.counts(id));
    assert_eq!([counting(&hub), counting(&clinic)], [[true, true, false, false, false]; 2]);
    assert_eq!(revoked_events::list(&hub, "tablet").unwrap().len(), 4);
    says(hub.health(&[]), "WARNING This site has got 4 events of tablet after revoking it.");
    says(clinic.health(&[]), "OK");

    assert_eq!(hub.decide(|site| revoked_events::restore(site, "tablet", None, Some(&[honest]))), Ok(1));
    hub.run_due();
    assert_eq!(counting(&hub), [true, true, true, false, false]);
    says(hub.health(&[]), "OK");
    assert_eq!(hub.decide(|site| revoked_events::restore(site, "tablet", Some(0), None)), Ok(0));
    says(clinic.decide(|site| revocation::withdraw(site, "tablet")).unwrap_err().told(), "Take it back at \"hub\"");
    hub.withdraw("tablet");
    meet(&mut hub, &mut clinic);
    assert_eq!([counting(&hub), counting(&clinic)], [[true; 5]; 2]);
    assert!(hub.take(&mut tablet, false) && clinic.take(&mut tablet, false));
}

#[test]
fn late_events_that_a_peer_may_not_bring_are_told() {
    let mut hub = Site::new("hub");
    let (mut tablet, mut till) = (hub.enrol("tablet"), hub.enrol("till"));
    hub.revoke("tablet");
    tablet.write();
    assert!(till.take(&mut tablet, false));
    let events = till.clock().unwrap().of_site(tablet.id);
    let shown = Some(Shown { events, streams: ["moves".to_owned()].into(), ..Shown::default() });
    hub.admit(&PeerIdentity { shown, ..till.visitor(AuthMethod::Key) }).unwrap();
    says(hub.health(&[]), "till holds events of the revoked tablet that this site lacks");
    assert!(hub.take(&mut till, true));
    assert!(!hub.health(&[]).contains("this site lacks"));
}

#[test]
fn events_that_either_of_two_revocations_names_count() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    let mut depot = Site::new("depot");
    let named = tablet.write();
    assert!(clinic.take(&mut tablet, false));
    let stolen = tablet.write();
    assert!(depot.take(&mut tablet, false));
    hub.revoke("tablet");
    clinic.revoke("tablet");
    meet(&mut hub, &mut depot);
    assert!(!hub.counts(named) && !hub.counts(stolen));
    meet(&mut hub, &mut clinic);
    assert!([&hub, &clinic].iter().all(|site| site.counts(named) && !site.counts(stolen)));
}

#[test]
fn second_site_goes_on_with_the_revocation_of_one_that_is_gone() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    hub.revoke("tablet");
    let stolen = tablet.write();
    assert!(clinic.take(&mut tablet, false) && clinic.take(&mut hub, true) && clinic.counts(stolen));
    clinic.revoke("tablet");
    assert!(!clinic.counts(stolen));
    meet(&mut hub, &mut clinic);
    assert!(!hub.counts(stolen) && !clinic.counts(stolen));
}

#[test]
fn thief_gains_nothing_by_reverts_or_by_the_ids_of_others() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    let [attacked, copied] = [hub.write(), hub.write()];
    hub.revoke("tablet");
    revert(&mut tablet, attacked);
    tablet.append(stream(), NewEvent { id: copied, ..tablet.new_event() });
    let stolen = tablet.write();
    let undone = revert(&mut tablet, stolen);
    revert(&mut tablet, undone);
    assert!(clinic.take(&mut tablet, false));
    meet(&mut hub, &mut clinic);
    assert_eq!([attacked, copied, stolen].map(|id| clinic.counts(id)), [true, true, false]);
}

#[test]
fn honest_event_counts_although_a_revoked_one_with_its_id_came_first() {
    for others in [0, 50] {
        let [mut hub, mut clinic, mut tablet] = fleet();
        let mut van = Site::new("van");
        hub.revoke("tablet");
        let [shared, unwanted, stolen] = [tablet.write(), tablet.write(), tablet.write()];
        assert!(clinic.take(&mut tablet, false));
        meet(&mut hub, &mut clinic);
        assert!(!clinic.counts(shared));
        (0..others).for_each(|_| _ = clinic.write());
        meet(&mut hub, &mut clinic);
        for id in [shared, unwanted] {
            van.append(stream(), NewEvent { id, ..van.new_event() });
        }
        revert(&mut van, unwanted);
        assert!(hub.take(&mut van, false));
        meet(&mut hub, &mut clinic);
        assert_eq!([shared, unwanted, stolen].map(|id| clinic.counts(id)), [true, false, false]);
    }
}

#[test]
fn revocation_reverts_the_copy_of_an_event_that_another_site_has_restored() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    hub.revoke("tablet");
    let stolen = tablet.write();
    assert!(clinic.take(&mut tablet, false));
    let copy = gundb_core::forget::restored_id(&stolen);
    revert(&mut clinic, stolen);
    clinic.append(stream(), NewEvent { id: copy, ..clinic.new_event() });
    meet(&mut hub, &mut clinic);
    assert_eq!([stolen, copy].map(|id| clinic.counts(id)), [false, false]);
}

#[test]
fn restore_leaves_the_reverts_of_persons() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    hub.revoke("tablet");
    let [good, cancelled, refused, wrong] = [(); 4].map(|()| tablet.write());
    revert(&mut tablet, cancelled);
    assert!(clinic.take(&mut tablet, false));
    revert(&mut clinic, refused);
    meet(&mut hub, &mut clinic);
    assert!(hub.decide(|site| revoked_events::restore(site, "tablet", None, Some(&[good, cancelled]))).is_err());
    assert_eq!(hub.decide(|site| revoked_events::restore(site, "tablet", Some(u64::MAX), None)), Ok(2));
    revert(&mut hub, revert_id(&revert_id(&wrong)));
    assert_eq!(hub.decide(|site| revoked_events::restore(site, "tablet", None, None)), Ok(0));
    assert_eq!([good, cancelled, refused, wrong].map(|id| hub.counts(id)), [true, false, false, false]);
}

#[test]
fn word_of_a_device_counts_nowhere_even_if_a_hub_forwards_it() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    assert!(tablet.take(&mut hub, true) && tablet.take(&mut clinic, true));
    let mut impostor = Site::numbered("clinic", 1);
    impostor.id = clinic.id;
    impostor.join(&tablet.invite(&terms("clinic"))).unwrap();
    assert_eq!(tablet.refusal(&mut impostor, AuthMethod::Key), "");
    tablet.revoke("clinic");
    let mut depot = Site::new("depot");
    assert!(hub.take(&mut tablet, false) && depot.take(&mut hub, true));
    assert!(hub.take(&mut clinic, true) && depot.take(&mut clinic, true));
    says(
        depot.health(&[]),
        "tablet has revoked clinic, which does not count here. Admissions by these sites do not count",
    );
    says(depot.health(&[]), "SELECT gundb.revoke_site('clinic');");
    says(hub.refusal(&mut impostor, grant("clinic")), "shows the key");
}

#[test]
fn revocation_spreads_along_links_that_accept_any() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    let mut outpost = Site::new("outpost");
    hub.revoke("tablet");
    assert!(clinic.take(&mut hub, true) && outpost.take(&mut clinic, true));
    assert!(!outpost.take(&mut tablet, false));
}

#[test]
fn shared_role_lets_in_no_new_site_after_a_revocation() {
    let (mut hub, mut clinic) = (Site::new("hub"), Site::new("clinic"));
    let (mut stolen, mut honest) = (Site::new("stolen"), Site::new("honest"));
    assert_eq!([hub.refusal(&mut stolen, grant("shared")), hub.refusal(&mut honest, grant("shared"))], ["", ""]);
    hub.revoke("stolen");
    assert!(clinic.take(&mut hub, true));
    let mut renamed = Site::new("renamed");
    for site in [&mut hub, &mut clinic] {
        says(site.refusal(&mut renamed, grant("shared")), "a revoked site has used the same role");
    }
    assert_eq!([hub.refusal(&mut honest, grant("shared")), hub.refusal(&mut renamed, grant("another"))], ["", ""]);
}

#[test]
fn original_of_a_stolen_backup_goes_on_under_a_new_identity() {
    let [mut hub, mut clinic, _] = fleet();
    let (written, mut thief) = (hub.write(), hub.clone());
    let new = Site::new("new hub").id;
    hub.decide(|site| gundb_trust::new_identity(site, new)).unwrap();
    (hub.id, hub.name) = (new, "new hub".to_owned());
    assert_ne!(hub.key(), thief.key());
    hub.join(&clinic.invite(&terms("new hub"))).unwrap();
    hub.revoke("hub");
    meet(&mut hub, &mut clinic);
    assert!(clinic.counts(written) && !clinic.take(&mut thief, true));
    says(hub.decide(|site| revocation::revoke(site, &new.to_string())).unwrap_err().message, "cannot revoke itself");
}

/// Sites meet at random, revoke the tablet and take that back, while the tablet writes and reverts wherever it is let
/// in.
#[test]
fn sites_agree_and_come_to_rest_whatever_happens_to_a_tablet() {
    let seeds = std::env::var("GUNDB_CASES_TIMES").map_or(1, |times| times.parse().unwrap()) * 12;
    for seed in 0..seeds {
        let mut random = fastrand::Rng::with_seed(seed);
        let ([hub, clinic, mut tablet], mut own, mut written) = (fleet(), Vec::new(), Vec::new());
        let mut sites = [hub, clinic, Site::new("depot")];
        assert!(sites[2].take(&mut tablet, false));
        for _ in 0..40 {
            let [site, other] = sites
                .get_disjoint_mut(*random.choice(&[[0, 1], [1, 0], [0, 2], [2, 0], [1, 2], [2, 1]]).unwrap())
                .unwrap();
            match random.u8(..10) {
                0 => site.revoke("tablet"),
                1 => drop(site.decide(|site| revocation::withdraw(site, "tablet")).map(|_| site.run_due())),
                2 => own.push(site.write()),
                3..6 => {
                    written.push(tablet.write());
                    site.take(&mut tablet, false);
                }
                _ => assert!(site.take(other, true), "seed {seed}"),
            }
        }
        let mut rounds = 0;
        while sites.iter().any(|site| site.clock() != sites[0].clock()) || rounds == 0 {
            for pair in [[0, 1], [1, 2], [2, 0]] {
                let [a, b] = sites.get_disjoint_mut(pair).unwrap();
                meet(a, b);
            }
            rounds += 1;
            assert!(rounds < 5, "seed {seed}: the sites do not come to rest");
        }
        let revoked: Vec<Uuid> = revoked_events::list(&sites[0], "tablet")
            .unwrap_or_default()
            .iter()
            .map(|revoked| revoked.event.id)
            .collect();
        written.retain(|id| sites[0].events.values().any(|event| event.id == *id));
        for id in written.iter().chain(&own) {
            assert!(sites.iter().all(|site| site.counts(*id) != revoked.contains(id)), "seed {seed}: {id}");
        }
    }
}

#[test]
fn stolen_site_that_may_bring_any_events_does_not_turn_the_tables() {
    let (mut hub, mut clinic, mut relay) = (Site::new("hub"), Site::new("clinic"), Site::new("relay"));
    let any = |name| terms(name).with(None, None, Some(true));
    relay.join(&hub.invite(&any("relay"))).unwrap();
    assert!(hub.take(&mut relay, true) && relay.take(&mut hub, true) && clinic.take(&mut hub, true));
    hub.revoke("relay");
    let mut puppet = Site::new("puppet");
    puppet.join(&relay.invite(&any("puppet"))).unwrap();
    assert!(relay.take(&mut puppet, true) && puppet.take(&mut hub.clone(), true));
    relay.revoke("hub");
    puppet.revoke("hub");
    let stolen = relay.write();
    clinic.events.extend(relay.events.clone().into_iter().chain(puppet.events.clone()).chain(hub.events.clone()));
    meet(&mut hub, &mut clinic);
    assert!(!clinic.take(&mut relay, true) && !clinic.counts(stolen));
}

#[test]
fn device_does_not_choose_the_events_that_a_later_revocation_names() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    assert!(tablet.take(&mut clinic, false));
    tablet.revoke("clinic");
    let written = clinic.write();
    assert!(hub.take(&mut clinic, true) && hub.take(&mut tablet, false));
    hub.revoke("clinic");
    assert!(hub.counts(written));
}

#[test]
fn event_whose_revert_has_a_taken_id_holds_up_no_other() {
    let [mut hub, mut clinic, mut tablet] = fleet();
    hub.revoke("tablet");
    let (shielded, other) = (tablet.write(), tablet.write());
    tablet.append(stream(), NewEvent { id: revert_id(&shielded), ..tablet.new_event() });
    assert!(clinic.take(&mut tablet, false));
    meet(&mut hub, &mut clinic);
    let revoked = revoked_events::list(&hub, "tablet").unwrap();
    assert!(!hub.counts(other) && revoked.iter().any(|revoked| revoked.event.id == shielded && !revoked.is_reverted));
}
