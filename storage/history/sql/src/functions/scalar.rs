//! Makes a function of DataFusion from one that computes a single row, or from an Arrow kernel.

use std::hash::{Hash, Hasher};

use datafusion::arrow::array::{ArrayRef, Datum};
use datafusion::arrow::datatypes::DataType;
use datafusion::arrow::error::ArrowError;
use datafusion::common::internal_err;
use datafusion::error::Result;
use datafusion::logical_expr::preimage::PreimageResult;
use datafusion::logical_expr::simplify::SimplifyContext;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use datafusion::physical_expr_common::datum::apply;

use super::{Typed, date_parts};
use crate::values::{Kind, Row, Value};

pub(crate) type Compute = fn(&Row<'_>) -> Result<Value>;
pub(super) type Kernel = fn(&dyn Datum, &dyn Datum) -> Result<ArrayRef, ArrowError>;

/// Calls a function that is NULL if an argument is. Its name and its types must identify it.
pub(crate) fn strict(name: &str, arguments: Vec<Typed>, result: Kind, compute: Compute) -> Typed {
    let kinds = kinds(&arguments);
    let exact = |argument: &Typed| match argument.kind.has_varying_scale() {
        true => argument.printed.clone(),
        false => Some(argument.expr.clone()),
    };
    let printed = result.has_varying_scale().then(|| arguments.iter().map(exact).collect()).flatten();
    let printed = printed.map(|exact| build(name, kinds, exact, Kind::Text, Body::Strict(compute)));
    Typed { printed, ..call(name, arguments, result, Body::Strict(compute)) }
}

/// Calls a function that also sees NULL arguments.
pub(crate) fn lenient(name: &str, arguments: Vec<Typed>, result: Kind, compute: Compute) -> Typed {
    call(name, arguments, result, Body::Lenient(compute))
}

pub(super) fn kernel(name: &str, arguments: Vec<Typed>, result: Kind, kernel: Kernel) -> Typed {
    call(name, arguments, result, Body::Kernel(kernel))
}

pub(super) fn kinds(arguments: &[Typed]) -> Vec<Kind> {
    arguments.iter().map(|argument| argument.kind).collect()
}

pub(crate) fn exprs(arguments: Vec<Typed>) -> Vec<Expr> {
    arguments.into_iter().map(|argument| argument.expr).collect()
}

fn call(name: &str, arguments: Vec<Typed>, result: Kind, body: Body) -> Typed {
    Typed::new(build(name, kinds(&arguments), exprs(arguments), result, body), result)
}

fn build(name: &str, kinds: Vec<Kind>, arguments: Vec<Expr>, result: Kind, body: Body) -> Expr {
    let signature = match arguments.len() {
        0 => Signature::nullary(Volatility::Immutable),
        count => Signature::any(count, Volatility::Immutable),
    };
    ScalarUDF::from(Function { name: name.to_owned(), kinds, result, signature, body: Unkeyed(body) })
        .call(arguments)
}

/// Leaves a function pointer, whose address means nothing, out of comparisons.
#[derive(Clone, Debug)]
pub(super) struct Unkeyed<T>(pub(super) T);

impl<T> PartialEq for Unkeyed<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Unkeyed<T> {}

impl<T> Hash for Unkeyed<T> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

#[derive(Clone, Copy, Debug)]
enum Body {
    Strict(Compute),
    Lenient(Compute),
    Kernel(Kernel),
}

#[derive(PartialEq, Eq, Hash, Debug)]
struct Function {
    name: String,
    kinds: Vec<Kind>,
    result: Kind,
    signature: Signature,
    body: Unkeyed<Body>,
}

impl ScalarUDFImpl for Function {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.result.data_type())
    }

    fn preimage(&self, arguments: &[Expr], value: &Expr, _: &SimplifyContext) -> Result<PreimageResult> {
        Ok((self.name == "extract")
            .then(|| date_parts::period_of_year(arguments, value))
            .flatten()
            .unwrap_or(PreimageResult::None))
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (compute, is_strict) = match (self.body.0, call.args.as_slice()) {
            (Body::Strict(compute), _) => (compute, true),
            (Body::Lenient(compute), _) => (compute, false),
            (Body::Kernel(kernel), [left, right]) => {
                return apply(left, right, kernel)?.cast_to(&self.result.data_type(), None);
            }
            (Body::Kernel(_), _) => return internal_err!("{} takes two operands", self.name),
        };
        let constants = call.args.iter().zip(&self.kinds).map(|(argument, kind)| match argument {
            ColumnarValue::Scalar(value) => Value::read(&value.to_array()?, 0, *kind),
            ColumnarValue::Array(_) => Ok(Value::Null),
        });
        let mut values: Vec<Value> = constants.collect::<Result<_>>()?;
        let results = (0..call.number_rows).map(|row| {
            for ((value, argument), kind) in values.iter_mut().zip(&call.args).zip(&self.kinds) {
                if let ColumnarValue::Array(array) = argument {
                    *value = Value::read(array, row, *kind)?;
                }
            }
            match is_strict && values.iter().any(Value::is_null) {
                true => Ok(Value::Null),
                false => compute(&Row { values: &values, kinds: &self.kinds, result: self.result }),
            }
        });
        Value::array(results, self.result).map(ColumnarValue::Array)
    }
}
