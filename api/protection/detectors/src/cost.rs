//! Estimates what compiling a rule's patterns takes, without compiling them. The size limit of the `regex` crate covers
//! only one automaton of one pattern, and applies after case folding, which can take seconds.
//!
//! Units: bytes of memory. Work that leaves nothing behind counts as the automaton that takes as long to build.

use std::collections::BTreeMap;

use only1mcp_domain::model::InspectionRule;
use regex_syntax::ast::parse::Parser;
use regex_syntax::ast::{Ast, ClassSet, ClassSetItem, Flag, Flags};
use regex_syntax::hir::translate::Translator;
use regex_syntax::hir::{Class, ClassUnicodeRange, Hir, HirKind};
use regex_syntax::utf8::Utf8Sequences;

use crate::patterns::with_ascii_classes;

const PER_PATTERN: usize = 8 << 10;
const PER_PATTERN_BYTE: usize = 256;
const PER_KEYWORD_BYTE: usize = 1 << 10;
/// Looking up a class such as `\w`, and one such as `\p{Greek}`.
const PER_PERL_CLASS: usize = 4 << 10;
const PER_UNICODE_CLASS: usize = 64 << 10;
/// In the forward and the reverse NFA together.
const PER_STATE: usize = 48;
const PER_TRANSITION: usize = 16;
/// The first transitions of a class also need a state each. Later ones mostly share them.
const UNSHARED_TRANSITIONS_MAX: usize = 64;
/// The compiler gives up on a pattern before its two NFAs exceed this.
const NFAS_MAX: usize = 8 << 20;
/// A pattern with groups or Unicode word boundaries may also get a one-pass DFA, which counts as this many times its NFAs.
const ONE_PASS_FACTOR: usize = 2;
const ONE_PASS_MAX: usize = 1 << 20;
const CODE_POINTS: usize = 0x11_0000;

/// Returns the cost of the rule's patterns and custom detectors, or `None` if it exceeds `max`. The time that this takes
/// is bounded by `max` too.
pub fn compile_cost(rule: &InspectionRule, max: usize) -> Option<usize> {
    let custom = rule.custom_detectors.iter().map(|one| with_ascii_classes(&one.regex));
    let mut left = max.checked_sub(keywords_cost(rule))?;
    for pattern in rule.patterns.iter().cloned().chain(custom) {
        left = left.checked_sub(PER_PATTERN + pattern.len() * PER_PATTERN_BYTE)?;
        // The compiler reports errors.
        let Ok(ast) = Parser::new().parse(&pattern) else { continue };
        let mut classes = ClassCost::default();
        classes.visit(&ast);
        left = left.checked_sub(classes.total)?;
        let Ok(hir) = Translator::new().translate(&pattern, &ast) else { continue };
        left = left.checked_sub(automata_cost(&hir))?;
    }
    Some(max - left)
}

/// Each byte is a state, which lists every keyword that ends there. At worst, those are all with that last byte.
fn keywords_cost(rule: &InspectionRule) -> usize {
    let keywords = || rule.custom_detectors.iter().flat_map(|one| &one.keywords);
    let mut endings: BTreeMap<u8, usize> = BTreeMap::new();
    for last in keywords().filter_map(|keyword| keyword.as_bytes().last()) {
        *endings.entry(last.to_ascii_lowercase()).or_default() += PER_TRANSITION;
    }
    let state = |byte: u8| PER_KEYWORD_BYTE + endings.get(&byte.to_ascii_lowercase()).unwrap_or(&0);
    keywords().flat_map(|keyword| keyword.bytes()).map(state).fold(0, usize::saturating_add)
}

fn automata_cost(hir: &Hir) -> usize {
    let (nfas, properties) = (nfas_cost(hir), hir.properties());
    let has_one_pass =
        properties.explicit_captures_len() > 0 || properties.look_set().contains_word_unicode();
    nfas + if has_one_pass { ONE_PASS_MAX.min(nfas * ONE_PASS_FACTOR) } else { 0 }
}

/// The parser bounds the depth.
fn nfas_cost(hir: &Hir) -> usize {
    let content = match hir.kind() {
        HirKind::Empty | HirKind::Look(_) => 0,
        HirKind::Literal(literal) => literal.0.len() * PER_STATE,
        HirKind::Class(Class::Bytes(class)) => class.ranges().len() * PER_TRANSITION,
        HirKind::Class(Class::Unicode(class)) => {
            let sequences = class.iter().flat_map(|range| Utf8Sequences::new(range.start(), range.end()));
            let transitions: usize = sequences.map(|sequence| sequence.len()).sum();
            transitions * PER_TRANSITION + transitions.min(UNSHARED_TRANSITIONS_MAX) * PER_STATE / 2
        }
        HirKind::Repetition(repetition) => {
            let copies = usize::try_from(repetition.max.unwrap_or(repetition.min)).unwrap_or(usize::MAX);
            (PER_STATE + nfas_cost(&repetition.sub)).saturating_mul(copies.max(1))
        }
        HirKind::Capture(capture) => nfas_cost(&capture.sub),
        HirKind::Concat(parts) | HirKind::Alternation(parts) => parts.iter().map(nfas_cost).sum(),
    };
    content.saturating_add(PER_STATE).min(NFAS_MAX)
}

/// The cost of building a pattern's classes. Case folding visits each code point of a class, at each level of brackets.
#[derive(Default)]
struct ClassCost {
    /// Stays set after the first `(?i)`, which can only overestimate.
    ignores_case: bool,
    total: usize,
}

impl ClassCost {
    fn visit(&mut self, ast: &Ast) {
        match ast {
            Ast::Empty(_) | Ast::Literal(_) | Ast::Dot(_) | Ast::Assertion(_) => {}
            Ast::Flags(set) => self.read_flags(Some(&set.flags)),
            Ast::ClassPerl(_) => self.total += PER_PERL_CLASS,
            Ast::ClassUnicode(class) => _ = self.item(&ClassSetItem::Unicode((**class).clone())),
            Ast::ClassBracketed(class) => _ = self.set(&class.kind),
            Ast::Repetition(repetition) => self.visit(&repetition.ast),
            Ast::Group(group) => {
                self.read_flags(group.flags());
                self.visit(&group.ast);
            }
            Ast::Alternation(parts) => parts.asts.iter().for_each(|part| self.visit(part)),
            Ast::Concat(parts) => parts.asts.iter().for_each(|part| self.visit(part)),
        }
    }

    fn read_flags(&mut self, flags: Option<&Flags>) {
        self.ignores_case |= flags.and_then(|flags| flags.flag_state(Flag::CaseInsensitive)) == Some(true);
    }

    /// Counts a set's cost, and returns an upper bound of its code points.
    fn set(&mut self, set: &ClassSet) -> usize {
        let width = match set {
            ClassSet::Item(item) => self.item(item),
            ClassSet::BinaryOp(operation) => self.set(&operation.lhs) + self.set(&operation.rhs),
        };
        self.fold(width.min(CODE_POINTS))
    }

    /// Like [`Self::set`].
    fn item(&mut self, item: &ClassSetItem) -> usize {
        match item {
            ClassSetItem::Empty(_) | ClassSetItem::Literal(_) => 1,
            ClassSetItem::Range(range) => ClassUnicodeRange::new(range.start.c, range.end.c).len(),
            ClassSetItem::Ascii(class) if class.negated => CODE_POINTS,
            ClassSetItem::Ascii(_) => 128,
            ClassSetItem::Perl(class) => {
                self.total += PER_PERL_CLASS;
                width_of(&Ast::class_perl(class.clone()))
            }
            ClassSetItem::Unicode(class) => {
                self.total += PER_UNICODE_CLASS;
                // It is folded before it is negated.
                self.fold(if class.is_negated() {
                    CODE_POINTS
                } else {
                    width_of(&Ast::class_unicode(class.clone()))
                })
            }
            ClassSetItem::Bracketed(class) => {
                let width = self.set(&class.kind);
                if class.negated { CODE_POINTS } else { width }
            }
            ClassSetItem::Union(union) => union.items.iter().map(|item| self.item(item)).sum(),
        }
    }

    fn fold(&mut self, width: usize) -> usize {
        if self.ignores_case {
            self.total += width;
        }
        width
    }
}

/// Returns the number of code points in a named class.
fn width_of(class: &Ast) -> usize {
    match Translator::new().translate("", class).map(Hir::into_kind) {
        Ok(HirKind::Class(Class::Unicode(class))) => class.iter().map(ClassUnicodeRange::len).sum(),
        _ => 1,
    }
}
