// Package archival has what the state machine hands to a node's archive, and the words in which readers
// ask it. The archive itself is outside the state and its hash: see cluster/archive.
//
// An archive is a set of rows and erasures. Its content does not depend on the order in which they
// arrive, or on how often:
//
//   - Of two rows of one message, the one with the larger version wins.
//   - An erasure removes the rows that it covers, also those that arrive after it (Erasure.Apply).
//   - An erasure is dropped only for one that includes it.
//
// So an archive that has missed some entries needs only the rows and erasures whose versions lie in
// them. Coverage records which entries those are.
//
// A place is known by its name. Names of rooms are used again, but never at the same time. So the
// messages of a room are those of its name after the event that made it, which is a Span.
package archival
