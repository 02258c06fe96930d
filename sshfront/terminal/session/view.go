package session

import (
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/terminal/timeline"
)

// replayDelay is how far a receipt can overtake the keys that a client has buffered while it was away.
const replayDelay = 100 * time.Millisecond

// view describes the screen as the user can have seen it. It implements queue.View.
type view struct {
	screen   *screen.Screen
	timeline *timeline.Timeline

	beforeAbsence chat.Target // the target as of the client's last disconnection or suspension; zero if there has been none
	replayedAt    time.Time   // when the keys of that absence have all arrived; zero until that is known
}

// Title returns the title of the current place.
func (v *view) Title() string { return v.timeline.Title() }

// Target returns what a line refers to if its first key arrives now.
func (v *view) Target() chat.Target {
	if v.isInputStale() {
		return v.beforeAbsence
	}
	if !v.screen.Kind.HasPrompt() { // a program does not look at a screen
		return chat.Target{Shown: v.timeline.LastShownEvent()}
	}
	return v.timeline.DefaultTarget()
}

// isInputStale reports whether the input arriving now was typed before the reconnected terminal showed what it had
// missed.
func (v *view) isInputStale() bool {
	return !v.beforeAbsence.Shown.IsZero() && (v.replayedAt.IsZero() || time.Now().Before(v.replayedAt))
}

// markInputStale is called before a reconnected terminal shows what it has missed. The caller must call the returned
// function once the client has received that output.
func (v *view) markInputStale() (onReceived func()) {
	v.beforeAbsence, v.replayedAt = v.Target(), time.Time{}
	return func() { v.replayedAt = time.Now().Add(replayDelay) }
}
