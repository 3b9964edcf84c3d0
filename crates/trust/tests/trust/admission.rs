//! Pinned keys, lost and changed ones, and codes.

use gundb_core::milliseconds::DAY_MS;
use gundb_trust::{AuthMethod, Claim, Code, Expected, PeerIdentity, Recipient, recipient, usual_terms};

use crate::site::{Site, grant, says, terms};

fn stick(peer: &str) -> AuthMethod {
    AuthMethod::Courier(peer.to_owned())
}

/// Returns a site that has the UUID and the name of another, and a key of its own.
fn impostor(of: &Site) -> Site {
    let mut impostor = Site::numbered(&of.name, 66);
    impostor.id = of.id;
    impostor
}

#[test]
fn site_is_known_by_its_first_key() {
    let (mut hub, mut clinic, mut tablet) = (Site::new("hub"), Site::new("clinic"), Site::new("tablet"));
    assert_eq!([hub.refusal(&mut clinic, grant("shared")), hub.refusal(&mut tablet, grant("shared"))], ["", ""]);
    let mut thief = impostor(&clinic);
    for claim in [Claim::Absent, Claim::Lost] {
        says(
            hub.admit(&PeerIdentity { claim, ..thief.visitor(grant("shared")) }).unwrap_err().message,
            "not proven its key",
        );
    }
    says(hub.refusal(&mut thief, grant("shared")), "shows the key");
    let (known, shown) = (clinic.key().fingerprint(), thief.key().fingerprint());
    says(hub.health(&[]), &format!("CRITICAL clinic has the key {known}, but showed {shown}."));
    says(hub.health(&[]), "gundb.invite('clinic'); If it was stolen, run SELECT gundb.revoke_site('clinic');");
    assert_eq!(hub.refusal(&mut clinic, grant("shared")), "");
    says(hub.health(&[]), "OK");
}

#[test]
fn only_the_pinned_key_is_answered_at_a_peers_address() {
    let (mut paris, mut tokyo, mut other) = (Site::new("paris"), Site::new("tokyo"), Site::numbered("tokyo", 1));
    let address = || AuthMethod::Dialled("tokyo".to_owned());
    assert_eq!(paris.refusal(&mut tokyo, address()), "");
    for site in [&mut tokyo, &mut other] {
        for claim in [Claim::Absent, Claim::Lost] {
            says(
                paris.admit(&PeerIdentity { claim, ..site.visitor(address()) }).unwrap_err().message,
                "not proven its key",
            );
        }
    }
    says(paris.refusal(&mut other, address()), "but the answer is from");
    paris.decide(|_| Ok(((), vec![gundb_trust::reset_peer("tokyo")]))).unwrap();
    assert_eq!(paris.refusal(&mut other, address()), "");
}

#[test]
fn invited_site_without_its_key_receives_only_as_its_own_role() {
    let (mut hub, mut north) = (Site::new("hub"), Site::new("north"));
    let invite = |site: &Site| gundb_trust::invite(site, "hub", &terms("north"), None, Some("gundb_north"), DAY_MS);
    north.join(&Code::Invite(hub.decide(invite).unwrap())).unwrap();
    assert_eq!(hub.refusal(&mut north, AuthMethod::Key), "");
    north.secrets = None;
    let mut login = |hub: &mut Site, role: Option<&str>| {
        hub.admit(&PeerIdentity { role: role.map(Into::into), ..north.visitor(AuthMethod::Key) })
    };
    assert!(login(&mut hub, None).is_err() && login(&mut hub, Some("gundb_south")).is_err());
    assert!(login(&mut hub, Some("gundb_north")).unwrap().only_receives);
    says(hub.health(&[]), "WARNING north has lost its key");
    hub.decide(invite).unwrap();
    assert!(login(&mut hub, Some("gundb_north")).is_err(), "the role has the password of an open code");
}

#[test]
fn device_whose_name_was_given_to_another_is_named_until_it_is_revoked() {
    let (mut hub, mut new) = (Site::new("hub"), Site::numbered("tablet", 1));
    let mut old = hub.enrol("tablet");
    let code = hub.invite(&terms("tablet"));
    assert_eq!(gundb_trust::namesakes(&hub, "tablet").unwrap()[0].site, old.id);
    new.join(&code).unwrap();
    assert_eq!(hub.refusal(&mut new, AuthMethod::Key), "");
    says(hub.health(&[]), "WARNING Another device has joined as tablet");
    says(hub.health(&[]), &format!("revoke_site('{}')", old.id));
    hub.revoke(&old.id.to_string());
    says(hub.refusal(&mut old, AuthMethod::Key), "is revoked");
    assert!(hub.refusal(&mut new, AuthMethod::Key).is_empty() && !hub.health(&[]).contains("Another device"));
}

#[test]
fn revoking_a_name_withdraws_its_open_code() {
    let mut hub = Site::new("hub");
    let mut admitted = hub.enrol("till");
    for name in ["ship", "till"] {
        let (code, mut finder) = (hub.invite(&terms(name)), Site::numbered(name, 1));
        hub.revoke(name);
        finder.join(&code).unwrap();
        says(hub.refusal(&mut finder, AuthMethod::Key), "the code was withdrawn");
        let Code::Invite(invite) = code else { panic!() };
        let parcels = recipient(&hub, name, Some(Expected::Key(invite.one_time().key()))).unwrap();
        says(parcels.unwrap_err().message, "the code was withdrawn");
    }
    says(hub.refusal(&mut admitted, AuthMethod::Key), "is revoked");
    hub.enrol("ship");
}

#[test]
fn failed_code_does_not_bind_a_site_to_its_name() {
    let (mut hub, mut other, mut tablet) = (Site::new("hub"), Site::new("other"), Site::new("wrong"));
    tablet.join(&other.invite(&terms("wrong"))).unwrap();
    let code = hub.invite(&terms("tablet"));
    assert_eq!(tablet.decide(|site| gundb_trust::join(site, &code)).unwrap().unwrap().obsolete_peers, ["other"]);
    assert_eq!(hub.refusal(&mut tablet, AuthMethod::Key), "");
    assert!(tablet.admit(&hub.visitor(AuthMethod::Dialled("hub".to_owned()))).is_ok());
    says(tablet.join(&other.invite(&terms("wrong"))).unwrap_err().message, "but this is site \"tablet\"");
}

#[test]
fn courier_brings_nothing_in_a_peers_name_once_that_has_shown_a_key() {
    let (mut paris, mut tokyo) = (Site::new("paris"), Site::new("tokyo"));
    let unsigned = |site: &mut Site| PeerIdentity { claim: Claim::Absent, ..site.visitor(stick("tokyo")) };
    assert!(paris.admit(&unsigned(&mut tokyo)).is_ok());
    assert_eq!(recipient(&paris, "tokyo", None), Ok(Ok(Recipient::Unknown)));
    says(
        paris.health(&[("tokyo".to_owned(), None)]),
        "WARNING Parcels go in clear to peers that have shown no key: tokyo.",
    );
    says(paris.health(&[]), "OK Peers of earlier releases, without keys: tokyo.");
    assert_eq!(paris.refusal(&mut tokyo, stick("tokyo")), "");
    let mut other = Site::numbered("tokyo", 1);
    for site in [&mut tokyo.clone(), &mut other] {
        says(paris.admit(&unsigned(site)).unwrap_err().message, "in clear and not signed");
    }
    says(paris.refusal(&mut other, stick("tokyo")), "but the parcel is from");
    says(paris.refusal(&mut impostor(&tokyo), stick("tokyo")), "shows the key");
    assert_eq!(recipient(&paris, "tokyo", None), Ok(Ok(Recipient::Known(tokyo.key()))));
    // A person can say that the other one is the peer now.
    let expected = Some(Expected::Key(other.key()));
    assert!(paris.admit(&PeerIdentity { expected, ..other.visitor(stick("tokyo")) }).is_ok());
    assert_eq!(recipient(&paris, "tokyo", expected), Ok(Ok(Recipient::Known(other.key()))));
}

#[test]
fn site_without_its_key_receives_until_it_joins() {
    let (mut hub, mut tokyo, mut paris) = (Site::new("hub"), Site::new("tokyo"), Site::new("paris"));
    assert!(hub.take(&mut paris, false) && tokyo.take(&mut paris, false));
    let recovery = paris.decide(gundb_trust::recovery_code).unwrap();
    paris.secrets = None;
    says(paris.health(&[]), "CRITICAL This site was restored without its key");
    assert!(hub.admit(&paris.visitor(grant("paris"))).unwrap().only_receives);
    says(hub.health(&[]), "WARNING paris has lost its key");

    let mut recovered = paris.clone();
    recovered.join(&recovery.reveal().parse().unwrap()).unwrap();
    assert!(!hub.clone().admit(&recovered.visitor(grant("paris"))).unwrap().only_receives);
    says(tokyo.join(&recovery).unwrap_err().message, "the recovery code is for site");

    paris.join(&hub.invite(&terms("paris"))).unwrap();
    assert!(!hub.admit(&paris.visitor(grant("paris"))).unwrap().only_receives);
    says(tokyo.refusal(&mut paris, grant("paris")), "shows the key");
    assert!(tokyo.take(&mut hub, true) && tokyo.take(&mut paris, false), "the admission has arrived");
    says(tokyo.refusal(&mut recovered, grant("paris")), "a key that it has replaced");
    [hub, tokyo, paris].iter().for_each(|site| says(site.health(&[]), "OK"));
}

#[test]
fn recovery_code_strands_no_device_that_has_missed_the_change_of_the_key() {
    let mut hub = Site::new("hub");
    let mut ship = hub.enrol("ship");
    assert_eq!(ship.refusal(&mut hub, stick("hub")), "");
    let backup = hub.clone();
    let code = hub.invite(&terms("hub"));
    hub.join(&code).unwrap();
    let recovery = hub.decide(gundb_trust::recovery_code).unwrap();
    hub.decide(gundb_trust::signatures::signing_key).unwrap();
    let mut dump = hub.clone();
    dump.secrets = None;
    for mut restored in [backup, dump] {
        restored.join(&recovery).unwrap();
        assert_eq!(restored.key(), hub.key());
        assert_eq!(ship.clone().refusal(&mut restored, stick("hub")), "");
    }
}

#[test]
fn recovery_code_has_the_earlier_keys_that_an_old_backup_lacks() {
    let mut hub = Site::new("hub");
    let mut ship = hub.enrol("ship");
    assert_eq!(ship.refusal(&mut hub, stick("hub")), "");
    let (backup, mut dump) = (hub.clone(), hub.clone());
    dump.secrets = None;
    // One ship for each of the hub's three keys.
    let mut ships = vec![ship.clone()];
    for _ in 0..2 {
        let code = hub.invite(&terms("hub"));
        hub.join(&code).unwrap();
        assert_eq!(ship.refusal(&mut hub, stick("hub")), "");
        ships.push(ship.clone());
    }
    let recovery: Code = hub.decide(gundb_trust::recovery_code).unwrap().reveal().parse().unwrap();
    for mut restored in [backup.clone(), dump.clone()] {
        assert_eq!(gundb_trust::recovery_warning(&restored, &recovery), Ok(None));
        restored.join(&recovery).unwrap();
        for ship in &ships {
            assert_eq!(ship.clone().refusal(&mut restored, stick("hub")), "");
        }
        says(restored.health(&[]), "OK");
    }

    // A code of 0.4.0 has no earlier keys.
    let Code::Recovery(site, secret, lineage) = recovery else { panic!() };
    let old = Code::Recovery(site, secret, Default::default());
    assert_eq!(gundb_trust::recovery_warning(&backup, &old), Ok(None));
    says(gundb_trust::recovery_warning(&dump, &old).unwrap().unwrap(), "is not signed by");

    let of_other_key = Code::Recovery(site, gundb_trust::Secret::new([7; 32]), lineage);
    says(of_other_key.reveal().parse::<Code>().unwrap_err().message, "invalid code");
}

#[test]
fn old_key_vouches_for_the_new_one_and_is_then_refused() {
    let mut hub = Site::new("hub");
    let mut paris = hub.enrol("paris");
    assert_eq!(hub.refusal(&mut paris, stick("paris")), "");
    let (mut backup, expected) = (paris.clone(), Some(Expected::Fingerprint(paris.key().fingerprint())));
    for _ in 0..3 {
        let code = paris.invite(&terms("paris"));
        paris.join(&code).unwrap();
        says(paris.join(&code).unwrap_err().message, "has made the code itself");
    }
    assert_ne!(paris.key(), backup.key());
    assert!(hub.admit(&PeerIdentity { expected, ..paris.visitor(stick("paris")) }).is_ok());
    assert_eq!(hub.refusal(&mut paris, AuthMethod::Key), "");
    assert_eq!(recipient(&hub, "paris", expected), Ok(Ok(Recipient::Known(paris.key()))));
    says(hub.refusal(&mut backup, AuthMethod::Key), "a key that it has replaced");
}

#[test]
fn code_admits_one_key_and_that_one_again() {
    let (mut hub, mut tablet, mut stranger) = (Site::new("hub"), Site::new("tablet"), Site::numbered("tablet", 1));
    let (earlier, code) = (hub.invite(&terms("tablet")), hub.invite(&terms("tablet")));
    stranger.now_ms = 0;
    stranger.join(&earlier).unwrap();
    says(hub.refusal(&mut stranger, AuthMethod::Key), "does not know the code");
    stranger.join(&code).unwrap();
    for _ in 0..2 {
        assert_eq!(hub.admit(&stranger.visitor(AuthMethod::Key)).unwrap().terms, Some(terms("tablet")));
    }
    assert_eq!(hub.events.len(), 1);
    tablet.join(&code).unwrap();
    says(
        hub.refusal(&mut tablet, AuthMethod::Key),
        &format!("used at 2027-01-15T08:00:00Z by {}", stranger.key().fingerprint()),
    );
    hub.revoke("tablet");
    tablet.join(&hub.invite(&terms("tablet"))).unwrap();
    assert_eq!(hub.refusal(&mut tablet, AuthMethod::Key), "");
    says(hub.refusal(&mut stranger, AuthMethod::Key), "is revoked");
}

#[test]
fn code_is_refused_after_its_date_at_another_site_and_for_another_site() {
    let (mut hub, mut other, mut tablet) = (Site::new("hub"), Site::new("other"), Site::new("tablet"));
    let (clinic, code) = (hub.enrol("clinic"), hub.invite(&terms("tablet")));
    tablet.join(&code).unwrap();
    says(other.refusal(&mut tablet, AuthMethod::Key), "this is not the site that made the code");
    let expected = Some(Expected::Fingerprint(hub.key().fingerprint()));
    let answer = PeerIdentity { expected, ..other.visitor(AuthMethod::Dialled("hub".to_owned())) };
    says(tablet.admit(&answer).unwrap_err().message, "this is not the site that made the code");
    says(other.join(&code).unwrap_err().message, "the code is for site \"tablet\"");
    let mut thief = Site::numbered("tablet", 1);
    thief.id = clinic.id;
    thief.join(&code).unwrap();
    says(hub.refusal(&mut thief, AuthMethod::Key), "not for site \"clinic\"");
    hub.now_ms += 2 * DAY_MS;
    says(hub.refusal(&mut tablet, AuthMethod::Key), "expired at 2027-01-16T08:00:00Z");
}

#[test]
fn parcels_are_sealed_for_a_code_until_it_is_used() {
    let (mut office, mut ship) = (Site::new("office"), Site::new("ship"));
    let code = office.invite(&terms("ship"));
    let Code::Invite(invite) = &code else { panic!() };
    let (one_time, awaited) = (invite.one_time().key(), Some(Expected::Fingerprint(invite.inviter)));
    let expected = Some(Expected::Key(one_time));
    assert_eq!(recipient(&office, "ship", expected), Ok(Ok(Recipient::Invited(one_time))));
    assert!(office.admit(&PeerIdentity { expected, ..ship.visitor(stick("ship")) }).is_err(), "it has no code yet");
    ship.join(&code).unwrap();
    assert_eq!(recipient(&ship, "office", awaited), Ok(Ok(Recipient::Awaited)));
    assert!(office.admit(&PeerIdentity { expected, ..ship.visitor(stick("ship")) }).is_ok());
    assert_eq!(recipient(&office, "ship", expected), Ok(Ok(Recipient::Known(ship.key()))));
    let mut finder = Site::numbered("ship", 1);
    finder.join(&Code::Recovery(finder.id, invite.one_time(), Default::default())).unwrap();
    says(
        office.admit(&PeerIdentity { expected, ..finder.visitor(stick("ship")) }).unwrap_err().message,
        "one-time key",
    );
}

/// Returns the site that whoever has a secret can make: a new UUID, and a new key for which the secret vouches.
fn heir(name: &str, code: impl FnOnce(&Site) -> Code) -> Site {
    let mut heir = Site::numbered(name, 77);
    heir.join(&code(&heir)).unwrap();
    let change = heir.invite(&terms(name));
    heir.join(&change).unwrap();
    heir
}

#[test]
fn old_secret_vouches_for_no_other_site() {
    let (mut office, mut ship) = (Site::new("office"), Site::new("ship"));
    let Code::Invite(invite) = office.invite(&terms("camp")) else { panic!() };
    let mut finder = heir("camp", |site| Code::Recovery(site.id, invite.one_time(), Default::default()));
    let expected = Some(Expected::Key(invite.one_time().key()));
    says(
        office.admit(&PeerIdentity { expected, ..finder.visitor(stick("camp")) }).unwrap_err().message,
        "one-time key",
    );

    let expected = Some(Expected::Key(ship.key()));
    assert!(office.admit(&PeerIdentity { expected, ..ship.visitor(stick("ship")) }).is_ok());
    let Ok(Code::Recovery(_, secret, _)) = ship.decide(gundb_trust::recovery_code) else { panic!() };
    let mut thief = heir("ship", |site| Code::Recovery(site.id, secret, Default::default()));
    for _ in 0..2 {
        let visitor = PeerIdentity { expected, ..thief.visitor(stick("ship")) };
        says(office.admit(&visitor).unwrap_err().message, "has the key of another site");
        office.revoke("ship");
    }
}

#[test]
fn stranger_raises_no_alarm_and_a_bad_code_locks_nobody_out() {
    let mut hub = Site::new("hub");
    let mut tablet = hub.enrol("tablet");
    says(hub.refusal(&mut impostor(&tablet), AuthMethod::Key), "shows the key");
    says(hub.health(&[]), "OK");
    tablet.join(&hub.invite(&terms("tablet"))).unwrap();
    hub.now_ms += 2 * DAY_MS;
    assert_eq!(hub.refusal(&mut tablet, AuthMethod::Key), "");
}

#[test]
fn configured_key_follows_an_admission_elsewhere() {
    let (mut hub, mut head) = (Site::new("hub"), Site::new("head"));
    let (mut tablet, expected) = (hub.enrol("tablet"), Some(Expected::Fingerprint(hub.key().fingerprint())));
    let answer = |hub: &mut Site| PeerIdentity { expected, ..hub.visitor(AuthMethod::Dialled("hub".to_owned())) };
    assert!(tablet.admit(&answer(&mut hub)).is_ok());
    hub.secrets = None;
    hub.join(&head.invite(&terms("hub"))).unwrap();
    assert!(head.take(&mut hub, true) && tablet.take(&mut head, true));
    assert!(tablet.admit(&answer(&mut hub)).is_ok());
    assert_eq!(recipient(&tablet, "hub", expected), Ok(Ok(Recipient::Known(hub.key()))));
}

#[test]
fn site_that_is_invited_again_gets_no_more_rights() {
    let (mut hub, mut till, mut clinic) = (Site::new("hub"), Site::new("till"), Site::new("clinic"));
    let narrow = terms("till").with(None, Some(vec!["prices".to_owned()]), None);
    till.join(&hub.invite(&narrow)).unwrap();
    assert!(hub.refusal(&mut till, AuthMethod::Key).is_empty() && hub.take(&mut clinic, false));
    assert_eq!(usual_terms(&hub, "till", true), Ok((narrow, false)));
    let nothing = terms("clinic").with(Some(Vec::new()), Some(Vec::new()), None);
    assert_eq!(usual_terms(&hub, "clinic", false), Ok((nothing, true)));
    assert_eq!(usual_terms(&hub, "new", false), Ok((terms("new"), false)));
}
