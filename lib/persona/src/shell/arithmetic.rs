//! Expressions over integers and texts, for `$(( ))`, `expr` and `awk`.

use super::run::ITEM;
use crate::view::View;

const MAX_DEPTH: usize = 32;
const INVALID: &str = "arithmetic syntax error";
/// Operators by rising precedence. The empty one joins two texts.
const LEVELS: [&str; 8] = ["||", "&&", "& | ^", "== != <= >= < >", "<< >>", "", "+ -", "* / %"];

type Value = Result<String, &'static str>;

/// Returns the number with which `text` begins, or 0.
pub(super) fn integer(text: &str) -> i64 {
    let text = text.get(..64).or(text.get(..63)).unwrap_or(text).trim_start();
    let length = text.bytes().take(20).take_while(|byte| byte.is_ascii_digit() || *byte == b'-').count();
    text.strip_prefix("0x")
        .map_or(text[..length].parse(), |digits| i64::from_str_radix(digits, 16))
        .unwrap_or(0)
}

pub(super) fn is_true(value: &str) -> bool {
    !matches!(value, "" | "0")
}

/// Evaluates `text`. `variable` also returns the fields of `awk`, whose names are numbers.
pub(super) fn evaluate(text: &str, variable: &dyn Fn(&str) -> String, view: &View<'_>) -> Value {
    view.spend(text.len());
    let mut expression = Expression { rest: text, variable, view };
    expression.binary(0, 0).and_then(|value| expression.rest.is_empty().then_some(value).ok_or(INVALID))
}

struct Expression<'a, 'm> {
    rest: &'a str,
    variable: &'a dyn Fn(&str) -> String,
    view: &'a View<'m>,
}

impl Expression<'_, '_> {
    fn binary(&mut self, lowest: usize, depth: usize) -> Value {
        let mut left = self.operand(depth + 1)?;
        loop {
            self.rest = self.rest.trim_start();
            let operators = LEVELS
                .iter()
                .zip(0..)
                .flat_map(|(all, level)| all.split(' ').map(move |operator| (operator, level)));
            let found = operators
                .filter(|(operator, _)| self.rest.starts_with(operator))
                .max_by_key(|(operator, _)| operator.len());
            let ends = self.rest.is_empty() || self.rest.starts_with(')');
            let Some((operator, level)) = found.filter(|(_, level)| *level >= lowest && !ends) else {
                return Ok(left);
            };
            self.rest = &self.rest[operator.len()..];
            left = apply(left, operator, &self.binary(level + 1, depth + 1)?)?;
        }
    }

    fn operand(&mut self, depth: usize) -> Value {
        let rest = self.rest.trim_start();
        let length = rest.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || *byte == b'_').count();
        let token;
        (token, self.rest) =
            rest.split_at_checked(length.max(1)).filter(|_| depth <= MAX_DEPTH).ok_or(INVALID)?;
        let value = match token {
            "-" | "+" => apply(String::new(), token, &self.operand(depth + 1)?)?,
            "!" => u8::from(!is_true(&self.operand(depth + 1)?)).to_string(),
            "$" => (self.variable)(&self.operand(depth + 1)?),
            "(" => {
                let value = self.binary(0, depth)?;
                self.rest = self.rest.strip_prefix(')').ok_or(INVALID)?;
                value
            }
            "\"" => {
                let text;
                (text, self.rest) = self.rest.split_once('"').ok_or(INVALID)?;
                text.replace("\\n", "\n").replace("\\t", "\t")
            }
            _ if length == 0 => return Err(INVALID),
            _ if token.starts_with(char::is_numeric) => integer(token).to_string(),
            _ => (self.variable)(token),
        };
        self.view.spend(8 * ITEM + value.len()).then_some(value).ok_or(INVALID)
    }
}

fn apply(left: String, operator: &str, right: &str) -> Value {
    if operator.is_empty() {
        return Ok(left + right);
    }
    let (first, second) = (integer(&left), integer(right));
    let numeric = left.parse::<f64>().is_ok() && right.parse::<f64>().is_ok();
    let order = if numeric { first.cmp(&second) } else { left.as_str().cmp(right) };
    let number = match operator {
        "+" => first.wrapping_add(second),
        "-" => first.wrapping_sub(second),
        "*" => first.wrapping_mul(second),
        "/" => first.checked_div(second).ok_or("divide by zero")?,
        "%" => first.checked_rem(second).ok_or("divide by zero")?,
        "&" => first & second,
        "|" => first | second,
        "^" => first ^ second,
        "<<" => first << (second & 63),
        ">>" => first >> (second & 63),
        "&&" => (is_true(&left) && is_true(right)).into(),
        "||" => (is_true(&left) || is_true(right)).into(),
        "!=" => order.is_ne().into(),
        _ => operator
            .contains(if order.is_eq() {
                '='
            } else if order.is_lt() {
                '<'
            } else {
                '>'
            })
            .into(),
    };
    Ok(number.to_string())
}
