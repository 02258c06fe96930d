// Package lease decides who owns each nickname. It holds the node leases (incarnations), the sessions that depend on
// those leases, and the nicknames. A session claims a nickname at login or by renaming. The claim is renewed with the
// node's lease until it is released or expires.
//
// A nickname is in one of four states:
//
//   - Free: it has no row, and any user may claim it.
//   - Held: it has a session on a live incarnation.
//   - Grace: it has no live session, and only its owner may claim it until the grace period expires.
//   - Reserved: it is registered, and only its owner may claim it, for much longer than a grace period.
//
// Held and Grace are not stored but derived from the nickname's sessions. Ending an incarnation with
// 100,000 sessions is therefore a single write, and Tick can clean up later.
//
// Check verifies these invariants:
//
//   - A nickname has one owner, and look-alike nicknames have the same owner.
//   - Every session belongs to a known incarnation and holds a nickname that its identity owns.
//   - No fencing token is granted twice, and later grants have larger tokens.
//   - A guest owns a nickname only while one of the guest's sessions holds it.
//
// Leases, grace periods and reservations expire only in Tick.
package lease
