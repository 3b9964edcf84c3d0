//! The state that users see of an order whose content was appended again.

use super::ErasureState;

/// Returns the state and the reason that users see. A restore replaces the states that promise that content goes.
pub fn state_and_reason(standing: &ErasureState, is_restored: bool) -> (&'static str, Option<String>) {
    match standing.state() {
        state @ ("hidden" | "destroyed") if is_restored => {
            ("restored", Some(format!("the content was appended again; only the earlier copy is {state}")))
        }
        state => (state, standing.reason()),
    }
}
