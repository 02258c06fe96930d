package session

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/calls"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/calls/rollcall"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/fsmtime"
)

// ownCallWatch is how long a terminal follows its user's call. It must exceed the minute for which a phone can delay
// a call, plus the time that a node needs to learn of a failed push.
const ownCallWatch = 2 * time.Minute

// watchOwnCall follows the call that an accepted change has made from a person's terminal, if it has made one. It must
// run before the call's answer is computed, so that no failure of pushes falls between the two. A later call of the same
// place takes over.
func (b *base) watchOwnCall(accepted chat.Change, message id.Event) {
	post, isPost := accepted.Command(id.Session{}, 0).(fsm.Post)
	if !isPost || post.Form&fsm.Call == 0 || !b.kind.IsTerminal() {
		return
	}
	place := post.Room
	if place == "" {
		place = room.Conversation(b.client.Identity(), post.Owner)
	}
	b.watchCall(resume.Call{Place: place, ID: message}, b.user.Actor().Caller().PushState())
}

// resumeCallWatches follows the calls that the terminal was following on another node. It may repeat a warning.
func (b *base) resumeCallWatches() {
	for _, ref := range b.calls.takeRestored() {
		b.watchCall(ref, pushstate.Unknown)
	}
}

// watchCall follows a call for the rest of ownCallWatch. told is the state of pushes that the user knows.
func (b *base) watchCall(ref resume.Call, told pushstate.State) {
	var call history.Message
	var age id.Duration
	b.host.View(func(st *fsm.State) {
		call, _ = st.History().Find(ref.Place, ref.ID)
		age = id.Duration(st.Clock() - call.Wall)
	})
	// A call is not found if it was refused, or if its room keeps no messages and therefore has neither pushes nor a roll.
	if !call.Call || call.From != b.client.Identity() {
		return
	}
	actor := b.user.Actor().WithPlace(ref.Place)
	left := ownCallWatch - fsmtime.ToDuration(age)
	ctx := b.calls.add(b.ctx, ref)
	end := func() { b.inbox.post(func() { b.calls.remove(ref) }) }
	if call.To != "" {
		b.tasks.Go(func() {
			defer end()
			actor.Caller().WatchPushes(ctx, told, left, func(pushes pushstate.State) { b.warnOfDirectCall(actor, call, pushes) })
		})
		return
	}
	b.tasks.Go(func() {
		actor.Caller().WatchPushes(ctx, told, left, func(pushstate.State) { b.warnOfRoomCall(actor, call.ID) })
	})
	b.tasks.Go(func() {
		defer end()
		roll, err := rollcall.Await(ctx, actor, call.ID, left)
		if err == nil && len(roll.Answered)+len(roll.Missing) > 0 {
			b.inbox.post(func() { b.showRoll(roll) })
		}
	})
}

// warnOfRoomCall prints the roll, unless all have answered, or the caller has deleted the call or left the room.
func (b *base) warnOfRoomCall(actor chat.Actor, call id.Event) {
	if roll, err := rollcall.Find(actor, call); err == nil && len(roll.Missing) > 0 {
		b.inbox.post(func() { b.showRoll(roll) })
	}
}

// warnOfDirectCall prints a warning, unless the recipient has answered.
func (b *base) warnOfDirectCall(actor chat.Actor, call history.Message, pushes pushstate.State) {
	if warning := actor.Caller().DirectCallWarning(call, pushes); warning != "" {
		b.inbox.post(func() { b.screen.ShowResponse(warning) })
	}
}

func (b *base) showRoll(roll calls.Roll) {
	b.timeline.CatchUp() // The last answer must appear above the roll.
	b.screen.ShowResponse(roll.Text(b.screen.Prefs.Lang, b.screen.FormatTime))
}
