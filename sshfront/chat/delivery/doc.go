// Package delivery hands a user the events and messages that they may read, live or from the history. It does no
// rendering.
//
// # Guarantees
//
//   - Access is decided by the newest applied state, because events can be late or lost.
//   - A reader gets the current text of a message, never a deleted or replaced text. Of the events that happened in a
//     room before its user joined, it gets only the messages that are still in the history.
//   - A reader learns when events or messages are missing.
//
// Events in the pages of the feed's ring are never overwritten, so readers share them without copying.
//
// A Follower reads history up to the position at which it continues in the feed. If the feed has moved on meanwhile,
// it reads history again from there, so no message is missed or repeated.
//
// # Files
//
//	recipient.go     the user who reads
//	access.go        which places a user may read
//	subscription.go  keeps a session's access current, and tells package fanout which events it needs
//	reader.go        reads live events; revisions.go applies later edits and deletions to them
//	position.go      how far a reader has read
//	backlog.go       reads history in pages
//	follower.go      reads history and then live events, for exec commands and bots
//	quote.go         finds the messages that replies quote
//	mentions.go      selects the messages that are addressed to a user
package delivery
