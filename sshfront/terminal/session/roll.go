package session

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/host"
)

// ownRollDelay is how long after a person's call their terminal prints the roll, unless all have answered sooner.
const ownRollDelay = 2 * time.Minute

// scheduleRollOfOwnCall prints the roll once, if the accepted change has called a room from a person's terminal.
// Nothing is printed if the call was refused, or has no roll by then because the caller has deleted it or left the room.
func (b *base) scheduleRollOfOwnCall(accepted chat.Change, message id.Event) {
	post, isPost := accepted.Command(id.Session{}, 0).(fsm.Post)
	if !isPost || post.Form&fsm.Call == 0 || post.Room == "" || !b.kind.IsTerminal() {
		return
	}
	actor := b.user.Actor().WithPlace(post.Room)
	b.tasks.Go(func() {
		roll, err := host.AwaitRoll(b.ctx, actor, message, ownRollDelay)
		if err == nil && len(roll.Answered)+len(roll.Missing) > 0 {
			b.inbox.post(func() { b.showRoll(roll) })
		}
	})
}

func (b *base) showRoll(roll chat.Roll) {
	b.timeline.CatchUp() // The last answer must appear above the roll.
	b.screen.ShowResponse(roll.Text(b.screen.Prefs.Lang, b.screen.FormatTime))
}
