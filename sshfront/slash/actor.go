package slash

import (
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
)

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
