package session

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/pushstate"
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
	actor := b.user.Actor().WithPlace(place)
	var call history.Message
	actor.View(func(st *fsm.State) { call, _ = st.History().Find(place, message) })
	if !call.Call { // The call was refused, or the room keeps no messages and therefore has neither pushes nor a roll.
		return
	}
	ctx, stop := b.callWatches.replace(b.ctx, place)
	if post.Room == "" {
		b.watchDirectCall(ctx, actor, call)
	} else {
		b.watchRoomCall(ctx, stop, actor, call.ID)
	}
}

// watchRoomCall prints the roll when all have answered or the time is up, and before that whenever pushes get worse.
// It prints nothing once the caller has deleted the call or left the room.
func (b *base) watchRoomCall(ctx context.Context, stop func(), actor chat.Actor, call id.Event) {
	told := actor.PushState()
	b.tasks.Go(func() {
		host.WatchPushes(ctx, actor, told, ownCallWatch, func(pushstate.State) {
			if roll, err := actor.Roll(call); err == nil && len(roll.Missing) > 0 {
				b.inbox.post(func() { b.showRoll(roll) })
			}
		})
	})
	b.tasks.Go(func() {
		defer stop()
		roll, err := host.AwaitRoll(ctx, actor, call, ownCallWatch)
		if err == nil && len(roll.Answered)+len(roll.Missing) > 0 {
			b.inbox.post(func() { b.showRoll(roll) })
		}
	})
}

// watchDirectCall prints a warning whenever pushes get worse, unless the recipient has answered.
func (b *base) watchDirectCall(ctx context.Context, actor chat.Actor, call history.Message) {
	told := actor.PushState()
	b.tasks.Go(func() {
		host.WatchPushes(ctx, actor, told, ownCallWatch, func(pushes pushstate.State) {
			if warning := actor.DirectCallWarning(call, pushes); warning != "" {
				b.inbox.post(func() { b.screen.ShowResponse(warning) })
			}
		})
	})
}

func (b *base) showRoll(roll chat.Roll) {
	b.timeline.CatchUp() // The last answer must appear above the roll.
	b.screen.ShowResponse(roll.Text(b.screen.Prefs.Lang, b.screen.FormatTime))
}

// callWatches has, for each place that the user has called, the function that stops following the last call.
type callWatches map[string]context.CancelFunc

// replace stops following the earlier call of a place, and returns the context for following a new call.
func (w *callWatches) replace(parent context.Context, place string) (context.Context, context.CancelFunc) {
	if *w == nil {
		*w = callWatches{}
	}
	if stop := (*w)[place]; stop != nil {
		stop()
	}
	ctx, stop := context.WithCancel(parent)
	(*w)[place] = stop
	return ctx, stop
}
