//! The last step of a query: `HAVING`, and the columns as expressions over the aggregates.
//!
//! Invariant: the step reads nothing but the state of a key. So a row that it hides, or cannot compute, loses no event.

use super::aggregate::Aggregate;
use super::expression::{Context, Expression, Input};
use super::rules::Zones;
use super::value::Value;
use crate::datum::DatumType;
use crate::fold::FoldValue;
use crate::json::Json;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LastStep {
    pub having: Option<Expression>,
    pub outputs: Vec<Output>,
}

/// A column that is not part of the key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Output {
    pub name: String,
    pub expression: Expression,
    pub datum_type: DatumType,
    /// True for an SQL array. Its expression gives a JSON array.
    pub is_array: bool,
}

impl LastStep {
    /// Names each aggregate after the first column that needs it. There is no step if each column is an aggregate.
    pub fn with(self, aggregates: Vec<Aggregate>, is_total: bool) -> (Vec<(String, Aggregate)>, Option<LastStep>) {
        let whole = |output: &Output| match output.expression {
            Expression::Slot(slot) if !output.is_array && output.datum_type != DatumType::Timestamp => {
                Some((output.name.clone(), aggregates.get(slot)?.clone()))
            }
            _ => None,
        };
        if let (Some(all), None, false) = (self.outputs.iter().map(whole).collect(), &self.having, is_total) {
            return (all, None);
        }
        let name = |slot| {
            let needs = |output: &&Output| output.expression.contains(|part| *part == Expression::Slot(slot));
            self.outputs.iter().find(needs).map_or("HAVING", |output| &output.name).to_owned()
        };
        ((0..).map(name).zip(aggregates).collect(), Some(self))
    }

    pub fn expressions(&self) -> impl Iterator<Item = &Expression> {
        self.having.iter().chain(self.outputs.iter().map(|output| &output.expression))
    }

    /// Returns the row for the results of the aggregates; None if `HAVING` hides it.
    pub fn row(&self, slots: &[Value<'_>], zones: &Zones) -> Result<Option<Vec<FoldValue>>, String> {
        let context = Context { slots, ..Context::new(zones) };
        let input = Input { event: None, element: None, context: &context };
        if let Some(having) = &self.having
            && !having.is_true(input).map_err(|problem| format!("HAVING: {problem}"))?
        {
            return Ok(None);
        }
        let value =
            |output: &Output| output.value(input).map_err(|problem| format!("column {:?}: {problem}", output.name));
        self.outputs.iter().map(value).collect::<Result<_, _>>().map(Some)
    }
}

impl Output {
    fn value(&self, input: Input<'_>) -> Result<FoldValue, String> {
        let value = self.expression.evaluate(input)?;
        if let (true, Value::Json(json)) = (self.is_array, &value)
            && let Json::Array(items) = &**json
        {
            let items = items.iter().map(|item| self.datum_type.cast(item).map_err(|error| error.to_string()));
            return items.collect::<Result<_, _>>().map(FoldValue::Array);
        }
        Ok(FoldValue::Datum(value.into_column(self.datum_type)))
    }
}
