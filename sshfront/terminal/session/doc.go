// Package session runs the session of one user at a terminal, or of a program whose input is piped into `ssh -T`. It
// claims a nickname for the user, sends their input to the cluster, and shows them the cluster's events. The rules
// that terminals, pipes, exec commands and bots have in common are applied by package host.
//
// # Guarantees
//
//   - A message is shown when it is committed, in the order that all users see. A message that
//     could not be sent comes back to its author.
//   - A user is shown only what they may read at that moment, and a message is sent only to the
//     place that it was typed for.
//   - No session waits for another one. Each has its own cursor in the feed of events and a bounded
//     buffer. A worker that blocks is replaced at once.
//   - Every nickname claim (host.Seat.Claim) is followed by host.Seat.Leave when the session ends, for whatever reason.
//
// # Components
//
// Each wake-up runs an iteration of the session loop, which lets the components make progress and redraws the screen.
// A session runs one iteration at a time, on any of the node's workers. A component uses the shared base and the
// components below it in this list. It reaches the Session only through callbacks.
//
//	session.go     runs the loop; workers.go has the goroutines that all loops share
//	shutdown.go    detaches, releases the nickname on /release, and sets the exit status
//	status.go      updates the prompt and the status row
//	resume.go      saves and restores the state with which "moniker chat" fails over
//	keyboard.go    turns bytes into keys and lines; paste.go splits a long paste
//	script.go      handles clients with a pty that end their lines with line feeds
//	runner.go      sends messages and runs commands, one at a time
//	roll.go        follows the user's own call, and prints its roll or that pushes fail
//	owncalls.go    lists the calls that are being followed
//	reconciler.go  reacts to a new session ID, a rename, a lost room or a kick
//	suspension.go  detaches an unresponsive client, and reattaches it later
//	codes.go       redeems a code that adds the key to another user
//	login.go       claims a nickname at login and on /nick; names.go has its lookups
//	places.go      switches places; draft.go stores the draft of each place
//	selection.go   selects a message; view.go says what the user can have seen
//	idle.go        reports idleness to the cluster
//	health.go      notifies the user when the node has no quorum
//	base.go        holds shared state; phase.go has the lifecycle, inbox.go the wake-ups
//
// The components build on the packages timeline (renders events), queue (holds unsent input), screen, host and texts.
//
// # Kinds of client
//
// A session serves four of the kinds in package clientkind. Terminals and "moniker chat" get one wording, whatever
// the terminal can do. Scripts and pipes get output that they can parse.
//
//	                                    terminal      resumable     script           pipe
//	must confirm risky actions          yes           yes           yes              no
//	gives receipts                      yes           yes           yes              no
//	a line in doubt is                  held          held          refused          refused
//	unbracketed pastes are detected     yes           yes           no               no
//	drafts are saved and restored       yes           yes           no               no
//	printing marks a message as read    no            no            yes              yes
//	if the queue is full, input         stays typed   pauses        pauses           pauses
//	after an outage, unsent text is     held          sent          held             refused
//	at EOF, an unfinished line is       a draft       a draft       refused (1)      sent
//	a failed node's session             ends          resumes       ends             ends
//	refusals go to                      the screen    the screen    the screen       stderr
//
// (1) Sent, if the script has ended its lines only with line feeds.
//
// Input that is piped into `ssh -tt` counts as a script. It may use only line feeds, up to 16 KiB, and is then sent at
// its end. Each line is a message or command of its own. expect counts as a terminal, so it must wait for the prompt,
// end each line with a carriage return, and pause for a second after /msg.
//
// # The path of a typed line
//
// keyboard.handleInput feeds the editor, and keyboard.handleEnter queues the line. lineRunner.runQueuedLines dequeues
// it once the previous line has been answered, provided that the user is still in its place and the rate limit allows
// it. lineRunner.propose sends it through the attachment, and lineRunner.handleResult returns it to the prompt if it
// is refused. The author sees the message like every other user, when the timeline reads its event.
// Package queue states when a line is held instead of sent.
package session
