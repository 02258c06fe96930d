// Package queue holds what a user has typed and the cluster has not accepted, so that none of it is lost or reaches
// the wrong audience. The whole rule:
//
//  1. A line is a value, Unsent, that gets its audience at its first key and keeps it wherever it waits.
//  2. A line that is begun behind a switch that names its place is for that place. It is held if the switch fails.
//  3. After any other change of audience, a line that was begun before the client's receipt is held.
//  4. After a failed switch, a lost place or a line held for its place, the place is in doubt, and new lines are held.
//  5. The doubt ends when the user switches, presses Ctrl-C or confirms a held line for the place.
//  6. No pause ends the doubt. The lines of a pipe or a script are refused, not held.
//  7. A change holds only the lines that it affects. A doubt about the place holds no direct message.
//  8. A held line returns to the prompt. Enter sends it, Ctrl-C drops it, and a cursor or deleting key opens it. If it
//     is held for its audience, an Enter counts only half a second after the last one. It may be a script's empty line.
//  9. Other typing begins a new line, and the held line waits above. A restored draft is simply continued.
//  10. A line held for its audience moves to the prompt history at a switch, and at a person's next line or Ctrl-C.
//
// A receipt is the client's answer to a ping that follows some output. It proves that the client has that output.
// A user who opens a room, on any of their terminals, needs no receipt for that change.
//
// A line is in one of three stores. The Prompt has the line that is being typed. Entered lines wait in order and run
// one at a time, so that each sees the effect of the one before. Held lines and the drafts of all places are kept
// until the prompt of their place is empty.
//
//	unsent.go    the value, and its form in the cluster's drafts
//	prompt.go    the line that is being typed, its selected message, and the history
//	keys.go      what keys do to a line: rules 1, 8 and 9
//	queue.go     waiting lines and the line that runs
//	switches.go  switches and lost places: rule 2
//	sight.go     receipts and the doubt: rules 3 to 6
//	hold.go      the decision to hold a line: rules 7 and 10
//	drafts.go    kept lines
//	paste.go     unbracketed pastes behind /msg, apart from these rules
//	resume.go    the wire form for "moniker chat"
package queue
