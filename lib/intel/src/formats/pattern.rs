//! Reads those patterns of STIX (version 2.1, section 9) that one value alone fulfils.

/// Maximum length of a pattern in bytes: tens of thousands of values.
const MAX_PATTERN: usize = 1 << 20;

/// Returns the paths and values of which each makes the pattern true. `None` for any other pattern, since one value of
/// `a AND b` accuses more than its author did.
pub(super) fn alternatives(pattern: &str) -> Option<Vec<(&str, String)>> {
    let mut rest = Rest(Some(pattern).filter(|pattern| pattern.len() <= MAX_PATTERN)?);
    let (mut values, mut open) = (Vec::new(), Vec::new());
    // Since the last `OR` between two observations.
    let (mut comparisons, mut has_and, mut has_or) = (0, false, false);
    loop {
        while let Some((_, close)) = [("(", ")"), ("[", "]")].into_iter().find(|(open, _)| rest.skip(open)) {
            open.push(close);
        }
        let (path, compared) = rest.comparison().filter(|_| !open.is_empty())?;
        // MISP writes `dst_ref.type = 'ipv4-addr' AND dst_ref.value = …`, where the type adds no condition. Ports and
        // protocols are ignored, as in all other formats.
        let property = path.strip_prefix("network-traffic:").and_then(|rest| rest.split('[').next());
        if !matches!(property, Some("src_ref.type" | "dst_ref.type" | "src_port" | "dst_port" | "protocols"))
        {
            comparisons += 1;
            values.extend(compared.into_iter().map(|value| (path, value)));
        }
        while open.pop_if(|close| rest.skip(close)).is_some() {}
        let is_simple = !has_and || comparisons == 1 && !has_or;
        if rest.skip("OR") {
            (comparisons, has_and, has_or) =
                if open.is_empty() && is_simple { (0, false, false) } else { (comparisons, has_and, true) };
        } else if rest.skip("AND") {
            has_and = true;
        } else {
            let is_whole = open.is_empty() && rest.0.trim().is_empty();
            return (is_whole && is_simple).then_some(values);
        }
    }
}

struct Rest<'a>(&'a str);

impl<'a> Rest<'a> {
    fn skip(&mut self, token: &str) -> bool {
        self.0 = self.0.trim_start();
        self.0.strip_prefix(token).map(|rest| self.0 = rest).is_some()
    }

    fn comparison(&mut self) -> Option<(&'a str, Vec<String>)> {
        let path;
        (path, self.0) =
            self.0.split_at_checked(self.0.find(|c: char| c.is_whitespace() || "=!<>".contains(c))?)?;
        if self.skip("==") || self.skip("=") || self.skip("ISSUBSET") {
            return Some((path, vec![self.string()?]));
        }
        let mut values = vec![(self.skip("IN") && self.skip("(")).then(|| self.string())??];
        while self.skip(",") {
            values.push(self.string()?);
        }
        self.skip(")").then_some((path, values))
    }

    /// Reads a text in quotes, or a number.
    fn string(&mut self) -> Option<String> {
        let rest = self.0.trim_start();
        if let Some(digits @ 1..) = rest.find(|c: char| !c.is_ascii_digit()) {
            self.0 = rest.get(digits..)?;
            return rest.get(..digits).map(str::to_owned);
        }
        let (mut characters, mut text) = (self.skip("'").then(|| self.0.chars())?, String::new());
        loop {
            match characters.next()? {
                '\'' => break,
                '\\' => text.push(characters.next()?),
                character => text.push(character),
            }
        }
        self.0 = characters.as_str();
        Some(text)
    }
}
