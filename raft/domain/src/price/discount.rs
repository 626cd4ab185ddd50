//! The specification's three discounts, and the factor that they give for one call.
//! Source: specification, "Cost Attribution Engine": (token + compute) x cache x volume x commitment.

use std::num::NonZeroU64;
use std::sync::Arc;

use crate::ids::{DiscountId, TenantId};
use crate::limits::{self, DECIMAL_SCALE_MAX, TIERS_MAX, UNITS_MAX};
use crate::lookup::Lifetime;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::money::{Exact, Overflow, Wide};
use crate::price::tier::{pieces, reachable};
use crate::price::validation::{check_end, check_text, ensure};
use crate::price::{Amounts, Dated as _, Meter, Problem, ValidationError, Validity};
use crate::records::{CountBound, LINE_BYTES, Record, sum, texts};
use crate::time::TimestampMs;

/// A discount for calls whose input came largely from a cache.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CacheDiscount {
    /// The share of all input tokens above which tokens read from a cache earn the discount.
    pub share_above: Exact,
    pub factor: Exact,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VolumeTier {
    /// The number of tokens, of all meters, after which the factor applies to the tenant's further tokens this month.
    pub from: u64,
    pub factor: Exact,
}

/// A discount for the month's tokens. It is marginal: a call gets the mean factor of its tokens, and a call without
/// tokens the factor of the next token. Before the first tier the factor is 1.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VolumeDiscount {
    pub tiers: Vec<VolumeTier>,
}

/// A discount that a tenant gets for a commitment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommitmentDiscount {
    pub factor: Exact,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DiscountKind {
    Cache(CacheDiscount),
    Volume(VolumeDiscount),
    Commitment(CommitmentDiscount),
}

/// A discount. From `valid_from` on it replaces the tenant's older discounts of the same kind and provider.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Discount {
    pub id: DiscountId,
    /// The tenant whose calls get it. Discounts of `system` are for tenants without a discount of that kind.
    pub tenant: TenantId,
    pub kind: DiscountKind,
    /// The provider, or the upstream of tools without a metering, whose calls get it. Empty: all.
    pub provider: String,
    pub valid_from: TimestampMs,
    pub validity: Validity,
    /// Set by `apply`.
    pub version: u64,
}

impl Discount {
    pub(super) fn terms(&self) -> impl PartialEq {
        (&self.kind, &self.provider)
    }

    pub(super) fn series_name(&self) -> String {
        let kind = match self.kind {
            DiscountKind::Cache(_) => "cache",
            DiscountKind::Volume(_) => "volume",
            DiscountKind::Commitment(_) => "commitment",
        };
        format!("{kind} {}", self.provider).trim_end().to_owned()
    }

    pub fn validate(&self) -> Result<(), ValidationError> {
        check_end(self.valid_from, self.validity)?;
        if !self.provider.is_empty() {
            check_text("provider", &self.provider, limits::NAME_BYTES_MAX)?;
        }
        match &self.kind {
            DiscountKind::Cache(CacheDiscount { share_above, factor }) => {
                check_factor(|| "cache.share_above".to_owned(), *share_above)?;
                check_factor(|| "cache.factor".to_owned(), *factor)
            }
            DiscountKind::Volume(volume) => volume.validate(),
            DiscountKind::Commitment(CommitmentDiscount { factor }) => {
                check_factor(|| "commitment.factor".to_owned(), *factor)
            }
        }
    }
}

impl VolumeDiscount {
    fn validate(&self) -> Result<(), ValidationError> {
        const FIELD: &str = "volume.tiers";
        let count = self.tiers.len();
        ensure(count > 0, || FIELD.to_owned(), Problem::Empty)?;
        ensure(count <= TIERS_MAX, || FIELD.to_owned(), Problem::TooMany { count, max: TIERS_MAX })?;
        let mut before = None;
        for (position, VolumeTier { from, factor }) in self.tiers.iter().enumerate() {
            let path = |field: &str| format!("{FIELD}[{position}].{field}");
            ensure(before.is_none_or(|before| before < *from), || path("from"), Problem::TierOutOfOrder)?;
            ensure(*from <= UNITS_MAX, || path("from"), Problem::TooLarge { max: UNITS_MAX })?;
            check_factor(|| path("factor"), *factor)?;
            before = Some(*from);
        }
        Ok(())
    }

    fn largest_after(&self, used: u64) -> Exact {
        let before_first = self.tiers.first().is_none_or(|tier| used < tier.from).then_some(Exact::ONE);
        let reachable = reachable(&self.tiers, |tier| tier.from, used).map(|tier| tier.factor);
        reachable.chain(before_first).max().unwrap_or(Exact::ONE)
    }

    fn apply(&self, all: Multiplier, used: u64, tokens: u64) -> Result<Multiplier, Overflow> {
        let Some(count) = NonZeroU64::new(tokens) else {
            let here = self.tiers.iter().take_while(|tier| tier.from <= used).last();
            return all.times(here.map_or(Exact::ONE, |tier| tier.factor));
        };
        let (mut sum, mut rest) = (Wide::ZERO, tokens);
        for (tier, units) in pieces(&self.tiers, |tier| tier.from, used, tokens) {
            let part = tier.factor.scaled_to(DECIMAL_SCALE_MAX)?.checked_mul(Wide::new(units.into()))?;
            sum = sum.checked_add(part)?;
            rest = rest.checked_sub(units).ok_or(Overflow)?;
        }
        let in_full = Exact::from(rest).scaled_to(DECIMAL_SCALE_MAX)?;
        Ok(Multiplier {
            numerator: all.numerator.checked_mul(sum.checked_add(in_full)?)?,
            scale: all.scale + u32::from(DECIMAL_SCALE_MAX),
            // Only this discount sets a denominator, and a call has at most one of it.
            denominator: count,
        })
    }
}

fn check_factor(field: impl Fn() -> String, factor: Exact) -> Result<(), ValidationError> {
    ensure(factor <= Exact::ONE, field, Problem::NotAFactor)
}

/// Checks a discount together with the others of its tenant.
/// Errors: more than `max`, or another of its kind and provider that is valid from the same time.
pub fn check_discounts(
    new: &Arc<Discount>,
    others: &[&Arc<Discount>],
    max: usize,
) -> Result<(), ValidationError> {
    let count = others.len() + 1;
    ensure(count <= max, || "discounts".to_owned(), Problem::TooMany { count, max })?;
    let overlaps = |other: &&Arc<Discount>| {
        other.valid_from == new.valid_from && !other.is_retained() && other.series() == new.series()
    };
    ensure(!others.iter().any(overlaps), || "valid_from".to_owned(), Problem::DiscountOverlap)
}

/// A discount as it is stored in a hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HeldDiscount<T> {
    pub id: DiscountId,
    pub version: u64,
    pub terms: T,
}

/// The discounts of one call: at most one of each kind.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Discounts {
    pub cache: Option<HeldDiscount<CacheDiscount>>,
    pub volume: Option<HeldDiscount<VolumeDiscount>>,
    pub commitment: Option<HeldDiscount<CommitmentDiscount>>,
}

impl Discounts {
    /// Returns the ids and versions, as a cost record states them.
    pub fn versions(&self) -> Vec<(DiscountId, u64)> {
        let taken = [
            self.cache.as_ref().map(|taken| (taken.id.clone(), taken.version)),
            self.volume.as_ref().map(|taken| (taken.id.clone(), taken.version)),
            self.commitment.as_ref().map(|taken| (taken.id.clone(), taken.version)),
        ];
        taken.into_iter().flatten().collect()
    }

    /// Returns the largest factor that any usage can get after `used_tokens` of the month.
    pub(super) fn for_hold(&self, used_tokens: u64) -> Result<Multiplier, Overflow> {
        let volume = self.volume.as_ref().map_or(Exact::ONE, |taken| taken.terms.largest_after(used_tokens));
        let cache = self.cache.as_ref().map_or(Exact::ONE, |taken| taken.terms.factor.max(Exact::ONE));
        self.commit(Multiplier::ONE.times(cache)?.times(volume)?)
    }

    /// Returns the factor for a call that used `usage`.
    pub(super) fn for_usage(&self, used_tokens: u64, usage: &Amounts) -> Result<Multiplier, Overflow> {
        let mut all = Multiplier::ONE;
        if let Some(cache) = &self.cache
            && cache.terms.is_reached(usage)?
        {
            all = all.times(cache.terms.factor)?;
        }
        if let Some(volume) = &self.volume {
            all = volume.terms.apply(all, used_tokens, usage.tokens()?)?;
        }
        self.commit(all)
    }

    fn commit(&self, all: Multiplier) -> Result<Multiplier, Overflow> {
        self.commitment.as_ref().map_or(Ok(all), |taken| all.times(taken.terms.factor))
    }
}

impl CacheDiscount {
    fn is_reached(&self, usage: &Amounts) -> Result<bool, Overflow> {
        let cached = Exact::from(usage.get(Meter::CacheRead).unwrap_or(0));
        let all = Wide::new(usage.input_tokens()?.into());
        let needed = all.checked_mul(self.share_above.scaled_to(DECIMAL_SCALE_MAX)?)?;
        Ok(cached.scaled_to(DECIMAL_SCALE_MAX)? > needed)
    }
}

/// An exact fraction: `numerator / (10^scale x denominator)`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Multiplier {
    pub(super) numerator: Wide,
    pub(super) scale: u32,
    pub(super) denominator: NonZeroU64,
}

impl Multiplier {
    pub(super) const ONE: Self = Self { numerator: Wide::ONE, scale: 0, denominator: NonZeroU64::MIN };

    fn times(self, factor: Exact) -> Result<Self, Overflow> {
        let numerator = self.numerator.checked_mul(Wide::new(factor.digits()))?;
        Ok(Self { numerator, scale: self.scale + u32::from(factor.scale()), ..self })
    }
}

impl Record for Arc<Discount> {
    const INFO: KindInfo = KindInfo::new("discount", "discount")
        .summary("Reduces token costs by volume, caching or commitment.")
        .listed(KindGroup::Costs, 40)
        .columns("kind provider valid_from valid_until")
        .presets("kind=commitment")
        .impact(ReplayImpact::None);
    /// The discounts of a tenant are checked together.
    const BOUND: CountBound = (|_| usize::MAX, "discounts in one tenant");

    fn size_bytes(&self) -> usize {
        let terms = match &self.kind {
            DiscountKind::Cache(_) | DiscountKind::Commitment(_) => 1,
            DiscountKind::Volume(terms) => terms.tiers.len(),
        };
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            self.provider.len(),
            terms.saturating_mul(LINE_BYTES),
        ])
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime::UntilSuperseded {
            subject: self.series_name(),
            valid_from: self.valid_from,
            kept_from_level: limits::release_24::KEPT_PRICES,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::price::samples::{acme, cache, exact, volume};

    fn discount(id: &str, kind: DiscountKind) -> Discount {
        let id = DiscountId::new(id).unwrap();
        Discount {
            id,
            tenant: acme(),
            kind,
            valid_from: TimestampMs(0),
            version: 1,
            provider: String::new(),
            validity: Default::default(),
        }
    }

    fn fault(kind: DiscountKind) -> Option<(String, Problem)> {
        discount("d", kind).validate().err().map(|fault| (fault.field, fault.problem))
    }

    fn taken<T>(terms: T) -> Option<HeldDiscount<T>> {
        Some(HeldDiscount { id: DiscountId::new("d").unwrap(), version: 1, terms })
    }

    /// Returns the factor in millionths, rounded up.
    fn millionths(multiplier: Multiplier) -> u128 {
        let scaled = multiplier.numerator.times_ten_to(6).unwrap();
        let scaled = scaled.div_ceil_ten_to(multiplier.scale).unwrap();
        scaled.div_ceil(multiplier.denominator).unwrap().to_u128().unwrap()
    }

    #[test]
    fn factors_and_tiers_are_checked() {
        let one_more = "1.000000000000000000000000000001";
        for (kind, field, problem) in [
            (DiscountKind::Cache(cache("1.1", "0.9")), "cache.share_above", Problem::NotAFactor),
            (DiscountKind::Cache(cache("0.5", "2")), "cache.factor", Problem::NotAFactor),
            (
                DiscountKind::Commitment(CommitmentDiscount { factor: exact("1.5") }),
                "commitment.factor",
                Problem::NotAFactor,
            ),
            (DiscountKind::Volume(volume(&[])), "volume.tiers", Problem::Empty),
            (
                DiscountKind::Volume(volume(&[(5, "1"), (5, "1")])),
                "volume.tiers[1].from",
                Problem::TierOutOfOrder,
            ),
            (DiscountKind::Volume(volume(&[(0, "7")])), "volume.tiers[0].factor", Problem::NotAFactor),
        ] {
            assert_eq!(fault(kind), Some((field.to_owned(), problem)));
        }
        assert_eq!(Exact::parse(one_more), Err(crate::money::ExactError::TooManyDigits));
        assert_eq!(fault(DiscountKind::Cache(cache("0.5", "0.9"))), None);
        assert_eq!(fault(DiscountKind::Volume(volume(&[(0, "1"), (UNITS_MAX, "0")]))), None);
        let over = fault(DiscountKind::Volume(volume(&[(UNITS_MAX + 1, "0")])));
        let problem = Problem::TooLarge { max: UNITS_MAX };
        assert_eq!(over, Some(("volume.tiers[0].from".to_owned(), problem)));
    }

    #[test]
    fn tiers_max() {
        let tiers = |count: u64| VolumeDiscount {
            tiers: (0..count).map(|from| VolumeTier { from, factor: Exact::ONE }).collect(),
        };
        let max = TIERS_MAX as u64;
        assert_eq!(fault(DiscountKind::Volume(tiers(max))), None);
        assert!(matches!(fault(DiscountKind::Volume(tiers(max + 1))), Some((_, Problem::TooMany { .. }))));
    }

    #[test]
    fn discounts_per_tenant_max() {
        let max = limits::DISCOUNTS_PER_TENANT_MAX;
        let all = |count: usize| -> Vec<Discount> {
            let one = |n| Discount {
                valid_from: TimestampMs(n),
                ..discount("d", DiscountKind::Cache(cache("0.5", "0.9")))
            };
            (0..count as u64).map(one).collect()
        };
        let problem = |all: Vec<Discount>| {
            let all: Vec<_> = all.into_iter().map(Arc::new).collect();
            check_discounts(&all[0], &all.iter().skip(1).collect::<Vec<_>>(), max).err()
        };
        assert_eq!(problem(all(max)), None);
        let many = ValidationError::new("discounts", Problem::TooMany { count: max + 1, max });
        assert_eq!(problem(all(max + 1)), Some(many));
        let mut twice = all(2);
        twice[1].valid_from = TimestampMs(0);
        assert_eq!(
            problem(twice.clone()),
            Some(ValidationError::new("valid_from", Problem::DiscountOverlap))
        );
        twice[1].kind = DiscountKind::Commitment(CommitmentDiscount { factor: Exact::ONE });
        assert_eq!(problem(twice), None);
    }

    #[test]
    fn cache_discount_needs_more_than_its_share() {
        let discounts = Discounts { cache: taken(cache("0.5", "0.9")), ..Discounts::default() };
        let factor = |read: u64, fresh: u64, written: u64| {
            let usage = Amounts::default().with(Meter::CacheRead, read);
            let usage = usage.with(Meter::UncachedInput, fresh).with(Meter::CacheWrite, written);
            millionths(discounts.for_usage(0, &usage.with(Meter::Output, 9)).unwrap())
        };
        assert_eq!(factor(51, 49, 0), 900_000);
        assert_eq!(factor(50, 50, 0), 1_000_000);
        assert_eq!(factor(51, 40, 11), 1_000_000, "what is written to a cache is input too");
        assert_eq!(factor(0, 0, 0), 1_000_000);
        assert_eq!(millionths(discounts.for_hold(0).unwrap()), 1_000_000);
    }

    #[test]
    fn volume_discount_is_the_mean_over_the_tokens() {
        let terms = volume(&[(1_000, "0.8"), (2_000, "0.5")]);
        let discounts = Discounts { volume: taken(terms), ..Discounts::default() };
        let factor = |used, tokens| {
            let usage = Amounts::default().with(Meter::Output, tokens);
            millionths(discounts.for_usage(used, &usage).unwrap())
        };
        assert_eq!(factor(0, 1_000), 1_000_000);
        assert_eq!(factor(900, 200), 900_000);
        assert_eq!(factor(1_500, 1_000), 650_000);
        assert_eq!(factor(0, 3), 1_000_000);
        assert_eq!((factor(999, 0), factor(1_000, 0)), (1_000_000, 800_000));
        let hold = |used| millionths(discounts.for_hold(used).unwrap());
        assert_eq!((hold(999), hold(1_000), hold(2_000)), (1_000_000, 800_000, 500_000));
        let rising = Discounts { volume: taken(volume(&[(0, "0.5"), (10, "0.8")])), ..Discounts::default() };
        assert_eq!(millionths(rising.for_hold(0).unwrap()), 800_000, "the call may get there");
    }

    #[test]
    fn discounts_of_all_kinds_multiply() {
        let discounts = Discounts {
            cache: taken(cache("0.5", "0.9")),
            volume: taken(volume(&[(0, "0.8")])),
            commitment: taken(CommitmentDiscount { factor: exact("0.5") }),
        };
        let usage = Amounts::default().with(Meter::CacheRead, 1);
        assert_eq!(millionths(discounts.for_usage(0, &usage).unwrap()), 360_000);
        assert_eq!(millionths(discounts.for_hold(0).unwrap()), 400_000);
    }
}
