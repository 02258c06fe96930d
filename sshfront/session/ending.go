package session

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/resume"
)

// Exit statuses, as the page for users lists them.
const (
	exitRefused     = 1
	exitUnreachable = 3
	exitUnknown     = 4

	// exitBroken is for a terminal whose node stops. ssh itself gives it when a connection breaks, so
	// that scripts which connect again then do so here, too.
	exitBroken = 255
)

// farewell ends a session whose loop is over.
type farewell struct {
	*base
	drafts   *drafts
	runner   *runner
	keyboard *keyboard
	status   *status

	why  reason
	exit int // the exit status so far
}

// run leaves the cluster, shows the user what becomes of their name, and waits for the writer. It
// returns the exit status.
func (f farewell) run() int {
	f.why = f.life.reason
	if f.kind == resumable && f.why.ofNode() {
		return f.moveOn()
	}
	if f.why == inputEnds && !f.user.Named() && !(f.life.away() && f.queue.Idle()) {
		f.why = noName
		if !f.life.asks() { // the login was not answered in time
			f.why = f.nameless(f.queue.Busy())
		}
	}
	if f.why != linkLost {
		f.timeline.CatchUp()
	}
	if f.why == serverStops && f.user.Named() {
		f.screen.System(f.screen.Text("%s is stopping. %s", f.host.NodeName, f.texts().NameKept())+f.otherNodes(f.screen.Text(" Through another node:")), true)
	}
	unsent := f.drafts.all()
	f.showDrafts()
	f.showUnsent()
	f.screen.Flush()
	f.screen.Out.Start()
	f.recordLastRead()
	if f.why == linkLost || f.why == serverStops {
		f.drafts.keep(unsent)
	}
	f.leave()
	exit, trailer := f.exitStatus(), []byte(nil)
	if f.kind == resumable {
		trailer = resume.AppendJSON(nil, resume.End, resume.Ending{Status: exit})
	}
	f.screen.Close(trailer)
	return exit
}

// moveOn ends the session on this node only. What has changed since the last turn is not written,
// so that the next node does it.
func (f *farewell) moveOn() int {
	f.recordLastRead()
	f.screen.Abandon(resume.AppendJSON(nil, resume.End, resume.Ending{MoveOn: true}))
	_ = f.user.Close(fsm.LinkLost, "moves to another node: "+f.why.String(), f.host.Limits.Goodbye)
	return 0
}

// showDrafts shows the drafts of other places, which the user may have forgotten.
func (f *farewell) showDrafts() {
	for _, d := range f.queue.Parked() {
		for _, text := range d.Lines {
			f.screen.Answer(f.screen.Text("Not sent in %s: %s", f.title(d.Place), text))
		}
	}
}

// showUnsent shows what was typed and will never be sent.
func (f *farewell) showUnsent() {
	q := f.queue
	named := f.user.Named()
	stopped := f.why == serverStops && f.kind == pipe
	if f.why == linkLost || (!named && !f.life.away() && len(q.Returned()) == 0 && !stopped) {
		return
	}
	busy := q.Busy() && (named || (!stopped && !f.life.away())) // else it is the login, and no command
	if q.Sending() != "" {
		f.screen.Refuse(f.screen.Text("It is not known whether this was sent: %s", q.Sending()))
	} else if busy {
		f.screen.Refuse(f.screen.Text("It is not known whether your last command was done."))
	}
	unsent := q.Drop()
	piped := f.kind == terminal && f.keyboard.ended // a person leaves with Ctrl-D, which does not end the input
	if draft := strings.TrimSpace(f.screen.Editor.Typed()); piped && draft != "" {
		unsent = slices.Insert(unsent, 0, draft)
		f.screen.Editor.SetDraft("")
	}
	for _, text := range unsent {
		f.screen.Refuse(f.screen.Text("Not sent: %s", text))
		f.exit = exitRefused
	}
	if piped && len(unsent) > 0 {
		f.screen.Refuse(f.screen.Text("To pipe text in, connect without a terminal (-T), or use: ssh HOST send ROOM"))
	}
	if stopped && !f.keyboard.ended {
		f.screen.Refuse(f.screen.Text("Your input was not read to its end, because %s is stopping. The rest was not sent.", f.host.NodeName))
	}
	q.Note = ""
	f.status.update()
	surprise := f.why == serverStops || f.why == nodeLost || f.why == sessionEnded
	if draft := f.screen.Editor.Typed(); surprise && draft != "" && f.kind != pipe {
		f.screen.Answer(f.screen.Text("Not sent: %s", draft))
	}
	if busy {
		f.exit = exitUnknown
	}
}

// recordLastRead records as read what has reached a user who leaves, or whose node stops. Only an
// answer of the client proves that. Typed text may have been in flight for long, and a connection
// that breaks ends the input, too.
func (f *farewell) recordLastRead() {
	if !f.why.wanted() && (f.why != serverStops || !f.user.Named()) {
		return
	}
	f.screen.Out.Settle(maxSettle)
	written := f.screen.Out.TakeWritten() // before the question, because the answer proves no more
	answers := f.conn.Answers(maxSettle)
	if answers {
		recordRead(f.user.Seat(), written)
	}
	if f.why.wanted() && f.keyboard.ended && (!answers || f.ctx.Err() != nil) { // the client may have closed one of several channels
		f.why = linkLost
	}
}

// recordRead reports to the node what the user of a seat has surely been shown.
func recordRead(seat Seat, marks screen.Marks) {
	for _, m := range marks {
		seat.Read(m.Place, m.At)
	}
}

// leave leaves the cluster, and shows what becomes of the name.
func (f *farewell) leave() {
	u, released := f.texts(), f.why == nameReleased
	err := f.user.Close(f.why.parting(), f.why.String(), f.leaveLimit())
	switch {
	case f.kind == pipe && released && err != nil:
		f.screen.Refuse(u.NameAfter(true, err))
		f.exit = exitUnknown
	case f.kind == pipe:
	case f.why == noName:
		f.screen.Answer(f.screen.Text("You have chosen no name, so this session has ended."))
	case f.why.wanted() && u.Name.Key != "":
		f.screen.Answer(f.screen.Text("Bye. %s", u.NameAfter(released, err)))
	}
}

// leaveLimit returns how long to wait until the cluster has answered.
func (f *farewell) leaveLimit() time.Duration {
	if f.why.ofNode() || f.why == linkLost || f.held() {
		return f.host.Limits.Goodbye
	}
	return f.host.Limits.Commit
}

func (f *farewell) exitStatus() int {
	exit := f.exit
	switch f.why {
	case noName, sessionEnded:
		exit = exitRefused
	case noAnswer, nodeLost:
		exit = exitUnreachable
	case unsure:
		exit = exitUnknown
	}
	switch {
	case f.kind != pipe && f.why == serverStops:
		return exitBroken
	case f.kind == pipe && f.runner.unknown:
		return exitUnknown
	case f.screen.Refused():
		return max(exit, exitRefused)
	}
	return exit
}
