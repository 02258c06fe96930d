// Package fanout wakes the sessions that an event concerns, and lets the other sessions skip it. The cost of a message
// is therefore proportional to the size of its room, and a login does not wake every session on the node.
//
// # Guarantees
//
//   - A subscriber never skips an event of its Interest, even while that interest changes.
//   - A quiet subscriber never falls off the feed's ring, because it skips the events of others.
//   - An event's route is computed once for all subscribers.
//   - A large room does not delay a small one. Wake-ups are combined only while the node is short of CPU time.
//
// A route is no permission. Package delivery decides what a session may receive.
//
//	routes.go    which sessions an event is routed to
//	announce.go  which logins, logouts, joins and renames are announced
//	fanout.go    wakes the sessions on an event's route through the scheduler
package fanout
