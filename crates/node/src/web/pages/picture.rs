//! The picture of the page Sites: this site, its peers, and the sites behind them. It repeats the list, so it is hidden
//! from screen readers.

use maud::{Markup, html};

use crate::web::problem::Severity;
use crate::web::text::{number, plain};

/// Maximum peers, and sites behind each, that are drawn with their names. The others are a number for each state.
const PEERS_MAX: usize = 9;
const BEHIND_MAX: usize = 3;
/// Maximum characters of a label.
const LABEL_MAX: usize = 16;
/// Height of a line, and the left edges of peers and of the sites behind them.
const LINE: usize = 24;
const PEERS_X: usize = 220;
const BEHIND_X: usize = 460;

/// A site in the picture.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Node {
    pub mark: Severity,
    pub name: String,
    /// The sites that are reached through it, however many steps away.
    pub behind: Vec<Node>,
}

pub fn picture(own: &str, peers: Vec<Node>) -> Markup {
    let mut lines = 0;
    let placed = |peer: Node| {
        let behind: Vec<_> = named(peer.behind, BEHIND_MAX).into_iter().zip(lines..).collect();
        let (first, count) = (lines, behind.len().max(1));
        lines += count;
        (peer.mark, peer.name, first * LINE + count * LINE / 2, behind)
    };
    let peers: Vec<_> = named(peers, PEERS_MAX).into_iter().map(placed).collect();
    let middle = lines * LINE / 2;
    let branch = |from: (usize, usize), x: usize, y: usize, mark: Severity, name: &str| {
        html! {
            line class=(mark.class()) x1=(from.0) y1=(from.1) x2=(x - 6) y2=(y) {}
            text class=(mark.class()) x=(x) y=(y) { (mark.shown().0) " " (label(name)) }
        }
    };
    html! {
        svg.tree viewBox={ "0 0 620 " (lines * LINE) } aria-hidden="true" {
            text.own y=(middle) { (label(own)) }
            @for (mark, name, y, behind) in &peers {
                (branch((width(own), middle), PEERS_X, *y, *mark, name))
                @for (site, line) in behind {
                    (branch((PEERS_X + 16 + width(name), *y), BEHIND_X, line * LINE + LINE / 2, site.mark, &site.name))
                }
            }
        }
    }
}

/// Returns the nodes worst first. Of too many, only hubs and sites in trouble keep their names.
fn named(mut nodes: Vec<Node>, max: usize) -> Vec<Node> {
    let worst = |node: &Node| node.behind.iter().map(|site| site.mark).fold(node.mark, Severity::min);
    nodes.sort_by(|a, b| (worst(a), a.behind.is_empty(), &a.name).cmp(&(worst(b), b.behind.is_empty(), &b.name)));
    if nodes.len() <= max {
        return nodes;
    }
    let is_named = |node: &mut Node| node.mark <= Severity::Warning || !node.behind.is_empty();
    let mut named: Vec<Node> = nodes.extract_if(.., is_named).take(max).collect();
    let mut rest: Vec<Severity> =
        nodes.iter().flat_map(|node| node.behind.iter().chain([node])).map(|one| one.mark).collect();
    rest.sort();
    named.extend(rest.chunk_by(Severity::eq).filter_map(|group| {
        Some(Node { mark: *group.first()?, name: format!("{} more", number(group.len() as u64)), behind: Vec::new() })
    }));
    named
}

fn label(name: &str) -> String {
    let name = plain(name);
    if name.chars().count() > LABEL_MAX { name.chars().take(LABEL_MAX - 1).chain(['…']).collect() } else { name }
}

/// Estimates the width of a label.
fn width(name: &str) -> usize {
    label(name).chars().count() * 8 + 8
}
