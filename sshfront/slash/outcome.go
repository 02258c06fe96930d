package slash

import (
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/chat/texts"
)

// Outcome describes the actions that the caller must perform after a command runs. Fields that do not apply are zero.
type Outcome struct {
	chat.Change // the command to propose, and the note to show after it is accepted

	Answer            string             // reply text, shown only to the calling user
	Refused           bool               // the command was refused, and the Answer field gives the reason
	AmbiguousAudience bool               // restore the refused line to the prompt, because its audience is uncertain
	Shown             []chathistory.Said // messages to list before the reply text
	Bold              []string           // words to show in bold in the listed messages
	Search            *search.Recall     // cursor of the search that found the listed messages
	Raw               *history.Message   // a message to show as it was typed
	Draft             string             // text to put in the prompt
	Pick              id.Event           // message that the draft edits, or message to select after switching places
	ClaimNick         *lease.Nick        // nickname to claim for the session
	Go                string             // place to switch to after the proposal is accepted
	PartnerNick       string             // current nickname of the conversation partner, after any switch of place; empty for a room or if unchanged
	Focus             Focus              // how the user's focus changes
	Code              keycode.Code       // "/key add" code to redeem for the key that the user logged in with
	ConfirmationKey   string             // identifies a warning that the user can confirm with the next line
	Quit              bool               // end the session
	ReleaseNick       bool               // also release the session's nickname when quitting

	Bookmark *Bookmark // cursor for the page that follows the listed messages

	ListUnread bool // also list the unread mentions that are not in the Shown field
	TryDesktop bool // send a test desktop notification in every supported format, and a test push if push is on
	OfferScan  bool // end the reply, or the text of Note, with a QR code of the user's push address
}

// toOutcome converts the return values of a chat operation to an Outcome.
func (c Call) toOutcome(change chat.Change, err error) Outcome {
	if err := change.Check(err); err != nil {
		return c.errorOutcome(err)
	}
	if change.NoOpReason != nil {
		return answer(change.NoOpReason.In(c.Lang))
	}
	return Outcome{Change: change}
}

// errorOutcome converts the error of a chat operation to a refused Outcome.
func (c Call) errorOutcome(err error) Outcome {
	r := chat.AsRefusal(err)
	out := Outcome{Refused: true, Answer: r.In(c.Lang), ConfirmationKey: r.ConfirmationKey, AmbiguousAudience: r.AmbiguousAudience}
	if r.Hint != nil {
		out.Answer = texts.JoinSentences(out.Answer, r.Hint.In(c.Lang))
	}
	return out
}
