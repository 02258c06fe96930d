// Package session runs the session of one user at a terminal, or of a program whose input is
// piped into `ssh -T`. It logs the user in under a name, sends what they type to the cluster, and
// shows them what happens there. The rules that hold for every way in are in package host.
//
// # What it guarantees
//
//   - A message is shown when it is committed, in the order that all users see. A message that
//     could not be sent comes back to its author.
//   - A user is shown only what they may read at that moment, and a message is sent only to the
//     place that it was typed for.
//   - No session waits for another one. Each has its own goroutines, its own cursor in the feed
//     of events and a bounded buffer.
//   - Each Take of a seat is followed by a Leave when the session ends, for whatever reason.
//
// # The parts
//
// One goroutine runs the loop, which wakes up, lets the parts do what has become possible, and draws
// the screen. A part uses only parts that are below it in this list, and none knows the Session.
//
//	session.go     the loop; deputy.go runs it while a write is stuck
//	ending.go      the last lines, the draft, and the exit status
//	status.go      the prompt, and the row above it
//	resume.go      the state by which moniker chat continues on another node
//	keyboard.go    bytes become keys and lines; paste.go: a long paste becomes several messages
//	runner.go      lines are sent or run, one after the other
//	keeper.go      follows the seat and the state: a new session id, a new name, a lost room, the end
//	suspension.go  a closed laptop or a suspended ssh leaves the cluster, and comes back
//	codes.go       a code adds the key to another user
//	login.go       gets a name; names.go looks up which
//	places.go      enters a place; draft.go keeps the draft of each, also over a lost connection
//	pick.go        which message a line is about; origins.go: whom a waiting draft was begun for
//	idle.go        reports that nothing is typed
//	health.go      reports that the node has no majority
//	base.go        what all parts work on; phase.go: how far the session has come; inbox.go: wake-ups
//
// Below them are the packages timeline (events become lines), queue (what was typed and is not
// done), screen, host and texts. exports.go names what other packages use of these.
//
// # The way of a typed line
//
// keyboard.typed feeds the editor, and keyboard.entered puts the line into the queue. runner.advance
// takes it out when the line before is answered, the user is still in its place and the rate limit
// allows it. runner.propose sends it through the attachment, and runner.answered gives it back if it
// was refused. The author sees it as everybody does, when the timeline reads its event.
package session
