package archival

import "moniker/fsm/id"

// Previous returns the position directly before e, which must not be zero.
//
// Deprecated: Use id.Event.Previous.
func Previous(e id.Event) id.Event { return e.Previous() }
