//! The shape that JSON, XML and YAML share, so that one set of rules labels the values of all three.

use super::cells::{Cells, Style};
use super::labels;
use crate::bytes::Span;
use crate::unread::{Unread, VALUES_MAX};

/// Deeper values count as members of the container at this depth, and keep their own names.
const DEPTH_MAX: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Object,
    List,
    Leaf(Style),
}

pub(super) struct Node {
    /// Empty if it has none.
    pub(super) name: Span,
    pub(super) span: Span,
    pub(super) kind: Kind,
    descendants: u32,
}

/// A node and its descendants.
#[derive(Clone, Copy)]
pub(super) struct Branch<'n> {
    pub(super) node: &'n Node,
    below: &'n [Node],
}

impl<'n> Branch<'n> {
    pub(super) fn children(self) -> impl Iterator<Item = Branch<'n>> + Clone {
        let mut rest = self.below;
        std::iter::from_fn(move || {
            let (node, others) = rest.split_first()?;
            let (below, after) = others.split_at_checked(node.descendants as usize)?;
            rest = after;
            Some(Branch { node, below })
        })
    }

    pub(super) fn is_leaf(self) -> bool {
        matches!(self.node.kind, Kind::Leaf(_))
    }
}

#[derive(Default)]
pub(super) struct Tree {
    nodes: Vec<Node>,
    open: Vec<usize>,
    /// The open containers that have no node.
    flattened: usize,
    end: usize,
    is_full: bool,
}

impl Tree {
    pub(super) fn open(&mut self, name: Span, kind: Kind, start: usize) {
        if self.open.len() == DEPTH_MAX {
            self.flattened += 1;
        } else {
            self.open.push(self.nodes.len());
            self.push(name, start..start, kind);
        }
    }

    pub(super) fn leaf(&mut self, name: Span, span: Span, style: Style) {
        self.push(name, span, Kind::Leaf(style));
    }

    #[inline]
    fn push(&mut self, name: Span, span: Span, kind: Kind) {
        self.end = span.end;
        self.is_full = self.nodes.len() == VALUES_MAX;
        if !self.is_full {
            self.nodes.push(Node { name, span, kind, descendants: 0 });
        }
    }

    pub(super) fn depth(&self) -> usize {
        self.open.len()
    }

    /// Returns the innermost open container, if it has a node.
    pub(super) fn parent(&self) -> Option<&Node> {
        self.nodes.get(*self.open.last()?).filter(|_| self.flattened == 0)
    }

    /// Lets the open containers start no later than `name`.
    pub(super) fn extend_back(&mut self, name: &Span) {
        for index in self.open.iter().filter(|_| !name.is_empty()) {
            if let Some(node) = self.nodes.get_mut(*index) {
                node.span.start = node.span.start.min(name.start);
            }
        }
    }

    pub(super) fn close(&mut self) {
        let count = self.nodes.len();
        if self.flattened > 0 {
            self.flattened -= 1;
        } else if let Some(index) = self.open.pop()
            && let Some(node) = self.nodes.get_mut(index)
        {
            node.descendants = u32::try_from(count - index - 1).unwrap_or(0);
            node.span.end = self.end;
        }
    }

    /// Closes all containers, and moves the values to `cells`.
    pub(super) fn flush(&mut self, cells: &mut Cells<'_>) {
        while !self.open.is_empty() {
            self.close();
        }
        if self.is_full {
            cells.outcome = Err(Unread);
        }
        if let Some(first) = self.nodes.first() {
            let start = if first.name.is_empty() { first.span.start } else { first.name.start };
            let root = Node { name: 0..0, span: start..self.end, kind: Kind::Object, descendants: 0 };
            labels::assign(cells, Branch { node: &root, below: &self.nodes }, Vec::new(), None);
        }
        self.nodes.clear();
    }
}
