//! The map of the sites: this one, its peers, and the sites behind them. It repeats the list, so it is hidden from
//! screen readers and the keyboard.
//!
//! Invariant: every site is on it, by its name or as a square in a group.

use maud::{Markup, html};

use crate::web::parts::Tone;
use crate::web::text::{name, number, plain};

/// Maximum hubs that have a branch of their own.
const HUBS_MAX: usize = 6;
/// Maximum other peers, and sites behind one hub, that are all drawn with their names.
const PEERS_MAX: usize = 8;
const BEHIND_MAX: usize = 3;
/// Maximum squares of a group. Its legend counts all its sites.
const SQUARES_MAX: usize = 400;

/// A site on the map.
#[derive(Debug, Clone)]
pub struct Node<'a> {
    pub tone: Tone,
    pub name: &'a str,
    /// Address of its page.
    pub address: String,
    /// The sites that are reached through it, however many steps away.
    pub behind: Vec<Node<'a>>,
}

/// Shows the map. Peers, and the sites behind each, must come worst first.
pub fn map(own: &str, peers: Vec<Node>) -> Markup {
    let (mut hubs, mut others): (Vec<Node>, Vec<Node>) = peers.into_iter().partition(|peer| !peer.behind.is_empty());
    hubs.sort_by_key(|hub| hub.behind.iter().map(|site| site.tone).fold(hub.tone, Tone::min));
    for mut hub in hubs.split_off(hubs.len().min(HUBS_MAX)) {
        others.append(&mut hub.behind);
        others.push(hub);
    }
    others.sort_by_key(|site| site.tone);
    let mut left = branches(&others, PEERS_MAX);
    let mut right: Vec<Markup> = hubs.iter().map(branch).collect();
    if right.is_empty() {
        // A group is as high as several names.
        right = left.split_off(if others.len() > PEERS_MAX { left.len() - 1 } else { left.len() / 2 });
    }
    html! {
        div.card.map aria-hidden="true" {
            @if !left.is_empty() { ul.left { @for branch in &left { (branch) } } }
            a.node.own href="/site" tabindex="-1" { (name(own)) }
            ul { @for branch in &right { (branch) } }
        }
    }
}

/// Shows sites by name. Of too many, only the first that have a problem keep their names.
fn branches(sites: &[Node], max: usize) -> Vec<Markup> {
    let in_trouble = sites.iter().take(max / 2).take_while(|site| site.tone <= Tone::Warning).count();
    let (named, rest) = sites.split_at(if sites.len() <= max { sites.len() } else { in_trouble });
    named.iter().map(branch).chain((!rest.is_empty()).then(|| group(rest, !named.is_empty()))).collect()
}

fn branch(site: &Node) -> Markup {
    html! {
        li class=(site.tone.class()) {
            a.node href=(site.address) tabindex="-1" { i { (site.tone.sign()) } (name(site.name)) }
            @if !site.behind.is_empty() { ul { @for branch in branches(&site.behind, BEHIND_MAX) { (branch) } } }
        }
    }
}

fn group(sites: &[Node], follows_others: bool) -> Markup {
    html! {
        li.neutral {
            div.group {
                p {
                    b { (number(sites.len() as u64)) @if follows_others { " more" } @else { " sites" } }
                    @for alike in sites.chunk_by(|a, b| a.tone == b.tone) {
                        @if let Some(Node { tone, .. }) = alike.first() {
                            span class=(tone.class()) { i { (tone.sign()) } (number(alike.len() as u64)) }
                        }
                    }
                }
                div { @for site in sites.iter().take(SQUARES_MAX) { u class=(site.tone.class()) title=(plain(site.name)) {} } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_site_is_drawn_and_few_by_name() {
        let site = |tone, behind| Node { tone, name: "site", address: String::new(), behind };
        for (hubs, behind, others) in [(0, 0, 1), (1, 2, 3), (0, 0, 60), (5, 11, 0), (20, 9, 100)] {
            let hub = site(Tone::Ok, vec![site(Tone::Warning, Vec::new()); behind]);
            let peers = [vec![site(Tone::Critical, Vec::new()); others], vec![hub; hubs]].concat();
            let markup = map("own", peers).0;
            let (named, squares) = (markup.matches("class=\"node\"").count(), markup.matches("<u ").count());
            assert_eq!(named + squares, hubs * (behind + 1) + others);
            assert!(named <= 16, "{named}");
        }
    }
}
