//! Systems that promise less than the strongest consistency.
