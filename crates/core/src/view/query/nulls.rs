//! Finds the expressions that cannot be NULL. A view whose key has only those keeps a primary key.

use super::expression::{Expression, Operator};
use super::operator::{Binary, Unary};
use super::value::Value;
use crate::path::Root;

/// Expressions that are not NULL in any row that passes some conditions.
pub(super) struct NotNull<'a>(Vec<&'a Expression>);

impl<'a> NotNull<'a> {
    pub fn under(conditions: impl Iterator<Item = &'a Expression>) -> NotNull<'a> {
        let mut known = NotNull(Vec::new());
        for condition in conditions {
            if let Expression::Call(Operator::Unary(Unary::Not), negated) = condition
                && let [Expression::Call(Operator::IsNull, tested)] = negated.as_slice()
            {
                tested.iter().for_each(|tested| known.add(tested));
            }
            known.add(condition);
        }
        known
    }

    fn add(&mut self, expression: &'a Expression) {
        self.0.push(expression);
        let Expression::Call(operator, operands) = expression else { return };
        let strict = match operator {
            Operator::Unary(_) | Operator::Binary(_) => operands.len(),
            Operator::Function(function) if function.is_strict() => operands.len(),
            Operator::In | Operator::Between | Operator::NullIf => 1,
            _ => 0,
        };
        operands.iter().take(strict).for_each(|operand| self.add(operand));
    }

    /// Returns true if an expression is never NULL.
    pub fn has(&self, expression: &Expression) -> bool {
        let (operator, operands) = match expression {
            _ if self.0.contains(&expression) => return true,
            Expression::Constant(value) => return *value != Value::Null,
            Expression::Path(path) => return path.root != Root::Key && path.steps.is_empty(),
            Expression::Call(operator, operands) => (operator, operands),
            _ => return true,
        };
        let results = |first| operands.iter().skip(first).step_by(2).chain(operands.last()).all(|one| self.has(one));
        match operator {
            Operator::Unary(Unary::Unquote | Unary::CastJson(_)) | Operator::Binary(Binary::Member) => false,
            Operator::NullIf => false,
            Operator::Function(function) if function.may_give_null() => false,
            Operator::IsNull | Operator::IsDistinct => true,
            Operator::Coalesce | Operator::Extreme(_) => operands.iter().any(|operand| self.has(operand)),
            Operator::Case => results(1),
            Operator::CaseOf => results(2),
            _ => operands.iter().all(|operand| self.has(operand)),
        }
    }
}
