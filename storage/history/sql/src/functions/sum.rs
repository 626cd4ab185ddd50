//! A `sum` that cannot overflow. DataFusion's wraps around, so this one first converts its argument to a type with ten
//! spare digits. No query reads 10^10 rows within its time limit.

use std::sync::Arc;

use datafusion::arrow::datatypes::{DECIMAL128_MAX_PRECISION, DECIMAL256_MAX_PRECISION, DataType, FieldRef};
use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::functions_aggregate::sum::sum_udaf;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::utils::AggregateOrderSensitivity;
use datafusion::logical_expr::{
    Accumulator, AggregateUDF, AggregateUDFImpl, GroupsAccumulator, ReversedUDAF, Signature, Volatility,
};

pub(super) const SPARE_DIGITS: u8 = 10;
/// The digits of the largest 64-bit integer.
const INTEGER_DIGITS: u8 = 20;

pub(crate) fn widening() -> AggregateUDF {
    WideningSum { inner: sum_udaf(), signature: Signature::user_defined(Volatility::Immutable) }.into()
}

#[derive(PartialEq, Eq, Hash, Debug)]
struct WideningSum {
    inner: Arc<AggregateUDF>,
    signature: Signature,
}

impl AggregateUDFImpl for WideningSum {
    fn name(&self) -> &str {
        "sum"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, arguments: &[DataType]) -> Result<Vec<DataType>> {
        let [argument] = arguments else { return plan_err!("sum takes one argument") };
        Ok(vec![match *argument {
            DataType::Decimal128(digits, scale) | DataType::Decimal256(digits, scale) => match digits
                + SPARE_DIGITS
            {
                ..=DECIMAL128_MAX_PRECISION => DataType::Decimal128(digits, scale),
                needed if needed <= DECIMAL256_MAX_PRECISION => DataType::Decimal256(digits, scale),
                _ => return plan_err!("a sum of {argument} could overflow: cast the values to fewer digits"),
            },

            _ if argument.is_integer() || argument.is_null() => DataType::Decimal128(INTEGER_DIGITS, 0),
            _ if argument.is_floating() => DataType::Float64,
            _ => return plan_err!("sum takes numbers or intervals, not {argument}"),
        }])
    }

    fn return_type(&self, arguments: &[DataType]) -> Result<DataType> {
        self.inner.inner().return_type(arguments)
    }

    fn accumulator(&self, arguments: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        self.inner.accumulator(arguments)
    }

    fn state_fields(&self, arguments: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        self.inner.state_fields(arguments)
    }

    fn groups_accumulator_supported(&self, arguments: AccumulatorArgs<'_>) -> bool {
        self.inner.groups_accumulator_supported(arguments)
    }

    fn create_groups_accumulator(
        &self,
        arguments: AccumulatorArgs<'_>,
    ) -> Result<Box<dyn GroupsAccumulator>> {
        self.inner.create_groups_accumulator(arguments)
    }

    fn create_sliding_accumulator(&self, arguments: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        self.inner.create_sliding_accumulator(arguments)
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::Insensitive
    }

    fn reverse_expr(&self) -> ReversedUDAF {
        ReversedUDAF::Identical
    }
}
