//! A site that is restored, and meets sites that hold what it has lost.

use gundb_trust::{AuthMethod, Change, Code, Expected, Keyring, PeerIdentity, Recipient, Recovery, lost, recipient};

use crate::site::{Site, grant, says, stream, terms};

/// Lets a site say hello with the clock of its events. Returns how it is treated.
fn greet(hub: &mut Site, other: &mut Site, way: AuthMethod) -> Recovery {
    let holds = other.clock().unwrap().iter().filter(|head| head.site == hub.id).collect();
    let accepts_any = way != AuthMethod::Key;
    hub.admit(&PeerIdentity { holds, accepts_any, ..other.visitor(way) }).unwrap().recovery
}

fn take_own(hub: &mut Site, other: &Site) {
    let own = hub.id;
    hub.events.extend(other.events.clone().into_iter().filter(|(dot, _)| dot.site == own));
}

#[test]
fn devices_get_nothing_until_lost_events_are_back() {
    let (mut hub, mut partner) = (Site::new("hub"), Site::new("partner"));
    let (mut good, mut stolen) = (hub.enrol("good"), hub.enrol("stolen"));
    let mut restored = hub.clone();
    hub.write();
    assert!(stolen.take(&mut hub, true));
    hub.revoke("stolen");
    assert!(good.take(&mut hub, true));

    says(restored.decide(|site| lost::take_back(site, "good")).unwrap_err().message, "has shown no events");
    assert_eq!(greet(&mut restored, &mut good, AuthMethod::Key), Recovery::Withholding);
    assert_eq!(greet(&mut restored, &mut stolen, AuthMethod::Key), Recovery::Withholding);
    assert_eq!(greet(&mut restored, &mut partner, grant("partner")), Recovery::None);
    assert_eq!(lost::recovery(&restored, "stick", false), Ok(Recovery::Withholding));
    says(restored.health(&[]), "CRITICAL This site has lost 2 events of its own");
    says(restored.health(&[]), "Held by: good (2), stolen (1).");

    assert_eq!(restored.decide(|site| lost::take_back(site, "good")), Ok(2));
    assert_eq!(greet(&mut restored, &mut good, AuthMethod::Key), Recovery::TakingBack);
    assert_eq!(greet(&mut restored, &mut stolen, AuthMethod::Key), Recovery::Withholding);
    take_own(&mut restored, &good);
    assert_eq!(greet(&mut restored, &mut good, AuthMethod::Key), Recovery::None);
    says(restored.refusal(&mut stolen, AuthMethod::Key), "is revoked");
}

#[test]
fn one_command_covers_only_the_events_that_were_shown_before_it() {
    let mut hub = Site::new("hub");
    let (mut tablet, mut restored) = (hub.enrol("tablet"), hub.clone());
    let mut show_one_more = |restored: &mut Site, tablet: &mut Site| {
        hub.write();
        assert!(tablet.take(&mut hub, true));
        assert_eq!(greet(restored, tablet, AuthMethod::Key), Recovery::Withholding);
    };
    show_one_more(&mut restored, &mut tablet);
    restored.decide(|site| lost::take_back(site, "tablet")).unwrap();
    take_own(&mut restored, &tablet);
    for _ in 0..2 {
        show_one_more(&mut restored, &mut tablet);
        assert_eq!(restored.decide(lost::give_up), Ok(1));
        assert_eq!(greet(&mut restored, &mut tablet, AuthMethod::Key), Recovery::None);
        says(restored.health(&[]), "OK");
    }
}

#[test]
fn site_that_had_heard_of_a_revocation_refuses_the_device_before_the_revocation_is_back() {
    let (mut hub, mut head) = (Site::new("hub"), Site::new("head"));
    let mut stolen = hub.enrol("stolen");
    assert!(head.take(&mut hub, true));
    let mut restored = hub.clone();
    head.revoke("stolen");
    assert!(hub.take(&mut head, true));
    take_own(&mut restored, &hub);
    says(restored.refusal(&mut stolen, AuthMethod::Key), "is revoked");
    head.withdraw("stolen");
    assert!(restored.take(&mut head, true));
    assert_eq!(restored.refusal(&mut stolen, AuthMethod::Key), "");
}

#[test]
fn code_that_is_open_in_the_backup_counts_as_used_once_the_admission_is_back() {
    let (mut hub, mut ship) = (Site::new("hub"), Site::new("ship"));
    let (mut tablet, code) = (hub.enrol("tablet"), hub.invite(&terms("ship")));
    let Code::Invite(invite) = &code else { panic!() };
    let (mut restored, expected) = (hub.clone(), Some(Expected::Key(invite.one_time().key())));
    let hello = |ship: &mut Site| PeerIdentity { expected, ..ship.visitor(AuthMethod::Courier("ship".to_owned())) };
    ship.join(&code).unwrap();
    assert!(hub.admit(&hello(&mut ship)).is_ok() && ship.take(&mut hub, true) && tablet.take(&mut hub, true));
    greet(&mut restored, &mut tablet, AuthMethod::Key);
    assert_eq!(lost::recovery(&restored, "ship", true), Ok(Recovery::Withholding));

    take_own(&mut restored, &hub);
    assert_eq!(recipient(&restored, "ship", expected), Ok(Ok(Recipient::Known(ship.key()))));
    assert!(restored.clone().admit(&hello(&mut ship)).is_ok());
    hub.revoke("ship");
    take_own(&mut restored, &hub);
    says(recipient(&restored, "ship", expected).unwrap().unwrap_err().message, "is revoked");
}

#[test]
fn events_that_were_removed_on_purpose_are_not_lost() {
    let mut hub = Site::new("hub");
    let mut tablet = hub.enrol("tablet");
    hub.write();
    assert!(tablet.take(&mut hub, true));
    let (name, note) = lost::given_up_note(hub.id, &hub.clock().unwrap()).unwrap();
    hub.decide(|_| Ok(((), vec![Change::Note(name, Some(note))]))).unwrap();
    hub.events.retain(|dot, _| dot.stream != stream());
    assert_eq!(greet(&mut hub, &mut tablet, AuthMethod::Key), Recovery::None);
}
