// Package archival defines the data that the state machine passes to a node's message archive, and the types used to
// query the archive. The archive itself is not part of the replicated state or its hash. See cluster/archive.
//
// An archive is a set of rows and erasures. Its content does not depend on the order in which they
// arrive, or on how often:
//
//   - If a message has two rows, the row with the higher version wins.
//   - An erasure removes the rows that it covers, including rows that arrive later (Erasure.Apply).
//   - An erasure is deleted from the archive only if a wider erasure makes it redundant.
//
// To catch up, an archive that has missed some log entries needs only the rows and erasures that those entries
// produced. Coverage records which entries are missing.
//
// A place is identified by its name. Room names can be reused, but no two rooms have the same name at the same time.
// A room's messages are therefore the messages stored under its name after the event that created the room. A Span
// describes such a set of messages.
package archival
