// Package reading decides which messages a user has read at one terminal. It prints nothing. Package timeline reports
// what it has printed, and why.
//
//  1. What a login or a command prints is read at once.
//  2. What arrives unasked is read at the next key, so an unattended terminal reads nothing.
//  3. A mention or direct message must be on the screen at that key. Otherwise it is printed again first.
//  4. A place has one read position, which stops before the first message that must stay unread.
//  5. A program reads the ordinary messages of its place as they are printed.
//  6. If a person was mentioned in a room before joining, its position stays until they have entered it.
//
// A position is reported to the cluster once the client has acknowledged the output.
//
//	tracker.go    the position of the current place: rules 1, 2 and 5
//	unseen.go     mentions and direct messages that wait for a key: rule 3
//	elsewhere.go  the positions of other places: rule 6
//	unlisted.go   mentions and direct messages that were too many to print
package reading
