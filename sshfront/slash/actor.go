package slash

import (
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/chat/texts"
)

// CallOf returns a Call initialized from an actor. The caller fills in the fields about the terminal and the node.
func CallOf(a chat.Actor) Call {
	return Call{
		View: a.View, Archive: a.Archive, Self: a.Node, pushURL: a.PushURL, Who: a.Who, Key: a.Key, Nick: a.Nick, Lang: a.Lang,
		Place: a.Place, Room: a.Room, With: a.PartnerNick, Kind: a.Kind, Warned: a.PendingConfirmation,
	}
}

// actor returns the calling user as a chat.Actor.
func (c Call) actor() chat.Actor {
	return chat.Actor{
		View: c.View, Archive: c.Archive, Node: c.Self, PushURL: c.pushURL, Stale: c.Trouble != "",
		Who: c.Who, Key: c.Key, Nick: c.Nick, Lang: c.Lang, Clock: c.Clock,
		Place: c.Place, Room: c.Room, PartnerNick: c.With, Kind: c.Kind, PendingConfirmation: c.Warned,
		Screen: chat.Screen{Target: c.Target, LastSent: c.Sent, LastDeletion: c.Deleted, LastDirectMessage: c.Wrote, Seen: c.Seen},
	}
}

// toOutcome converts the return values of a chat operation to an Outcome.
func (c Call) toOutcome(change chat.Change, err error) Outcome {
	if err := change.Check(err); err != nil {
		return c.errorOutcome(err)
	}
	if change.NoOpReason != nil {
		return answer(change.NoOpReason.In(c.Lang))
	}
	return Outcome{Propose: change.Command, Done: change.Note, audit: change.Audit, hasLateCallWord: change.HasLateCallWord,
		nextStep: change.NextStep, afterRefusal: change.AfterRefusal, skippedStepsText: change.SkippedStepsText}
}

// Change returns the outcome's proposal as a chat.Change.
func (o Outcome) Change() chat.Change {
	return chat.Change{Command: o.Propose, Note: o.Done, Audit: o.audit, HasLateCallWord: o.hasLateCallWord,
		NextStep: o.nextStep, AfterRefusal: o.afterRefusal, SkippedStepsText: o.skippedStepsText}
}

// errorOutcome converts the error of a chat operation to a refused Outcome.
func (c Call) errorOutcome(err error) Outcome {
	r := chat.AsRefusal(err)
	out := Outcome{Refused: true, Answer: r.In(c.Lang), Warned: r.ConfirmationKey, Returns: r.AmbiguousAudience}
	if r.Hint != nil {
		out.Answer = texts.JoinSentences(out.Answer, r.Hint.In(c.Lang))
	}
	return out
}

// readPositionFunc returns the function that looks up the caller's read position in a place, or nil if there is none.
func (c Call) readPositionFunc() func(place string) id.Event {
	if c.Read != nil {
		return c.Read
	}
	return c.Seen
}

// OpenCode searches text for a "/key add" code that is still valid.
func OpenCode(c Call, text string) (keycode.Code, bool) { return c.actor().FindPendingKeyCode(text) }
