package bot

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/slash"
)

// doCommand is the request for a slash command.
const doCommand = "command"

func (j *requestJob) changeName() (requestPlan, error) {
	n, err := j.actor().ParseNickToClaim(j.Nick)
	if err != nil || n.Display == j.user.Nick().Display {
		return requestPlan{}, err
	}
	return requestPlan{claimNick: &n}, j.actor().ConfirmNickIsNotKeyCode(n)
}

// slashCommandState carries state from one slash command to the next, as a terminal does.
type slashCommandState struct {
	hostKeys      func() slash.HostKeys // may be nil
	server        context.Context       // canceled when the server is stopping
	searchCursor  *search.Recall
	historyCursor *slash.Bookmark
}

// resolveCommandPlace returns an actor whose place is where a slash command runs. If the request specifies no place,
// the lobby is used. For a human user, a command that needs a place is refused instead, because the user may be
// viewing another place than the lobby.
func (j *requestJob) resolveCommandPlace(line slash.Line) (chat.Actor, error) {
	if j.hasPlace() {
		c, err := j.resolveReadablePlace()
		if _, private := chat.Partner(c.Place, c.Who); private {
			c.Room, c.PartnerNick = room.Lobby, cmp.Or(c.PartnerNick, j.To, j.ToOwner)
		}
		return c, err
	}
	c := j.actor().WithPlace(room.Lobby)
	if c.Kind == clientkind.Bridge && line.NeedsPlace() {
		return c, refusal{codeNoPlace, "That command needs a room or a DM, and none is named."}
	}
	if !j.canRead(c.Place) {
		c.Place = "" // like a terminal, prevent commands from reading a lobby that the user has left
	}
	return c, nil
}

// runSlashCommand runs a slash command as if it had been typed in the request's place.
func (j *requestJob) runSlashCommand() (requestPlan, error) {
	text, err := j.messageText()
	if err != nil {
		return requestPlan{}, err
	}
	line, m := slash.Parse(text), &j.state.slash
	if !line.Command {
		return requestPlan{}, badRequestf("The field text must be a slash command, such as /help.")
	}
	actor, err := j.resolveCommandPlace(line)
	if err == nil && line.Plain() { // such as /me
		err = j.checkRecipient(actor)
	}
	if err != nil {
		return requestPlan{}, err
	}
	c := slash.Call{Actor: actor}
	c.PendingConfirmation = cmp.Or(j.confirmationKey, j.state.confirmation.key) // the only confirmation that applies to a bot is the /forget code
	c.Now = j.user.Client().Now()
	c.Clock = actor.FormatDayAndTime
	c.Leader = j.host.Health().Leader
	c.Searched = m.searchCursor
	c.Bookmark = m.historyCursor
	c.Seen = j.state.positions.get
	if m.hostKeys != nil {
		c.HostKeys = m.hostKeys()
	}
	out := line.Run(c)
	j.state.confirmation = pendingConfirmation{out.ConfirmationKey, time.Now()}
	m.searchCursor = cmp.Or(out.Search, m.searchCursor)
	m.historyCursor = cmp.Or(out.Bookmark, m.historyCursor)
	switch {
	case out.Refused && out.ConfirmationKey != "":
		return requestPlan{}, refusal{codeConfirm, out.Answer}
	case out.Refused:
		return requestPlan{}, refusal{eventRefused, out.Answer}
	case out.Code != "":
		return requestPlan{}, refusal{eventRefused, "Type a code at a terminal, because it changes who you are."}
	case out.TryDesktop:
		return j.testPush()
	case out.Raw != nil:
		out.Shown = []chathistory.Said{{Place: c.Place, Message: *out.Raw}}
		if m, found := j.user.Client().HistoryReader().Find("", out.Raw.ID); found { // An ID may name a message of another place.
			out.Shown[0].Place = m.Place
		}
	}
	return j.planFromOutcome(line, out), nil
}

// testPush implements /notify test. If the user has push off, it succeeds and explains why nothing is sent.
func (j *requestJob) testPush() (requestPlan, error) {
	client := j.user.Client()
	test := j.host.PushNode.PrepareTest(client.Identity(), client.Lang())
	if test == nil {
		text := texts.PushOff(client.Lang())
		if j.host.Push.URL == "" {
			text = texts.NoPush(client.Lang(), j.host.NodeName)
		}
		return requestPlan{doneText: func() string { return text }}, nil
	}
	text, ok := test(j.state.slash.server)
	if !ok {
		return requestPlan{}, refusal{eventRefused, text}
	}
	return requestPlan{doneText: func() string { return text }}, nil
}

// planFromOutcome converts the outcome of an accepted slash command to a requestPlan.
func (j *requestJob) planFromOutcome(line slash.Line, out slash.Outcome) requestPlan {
	s := requestPlan{change: out.Change, claimNick: out.ClaimNick, noRetry: out.ClaimNick != nil, leaves: line.Parts(), quit: out.Quit, releaseNick: out.ReleaseNick}
	s.results.Messages = newAnnotator(j.user.Client(), nil).annotateMessages(out.Shown)
	s.doneText = appendNote(out.Answer, out.Note)
	if out.Command != nil {
		s.noRetry, j.idempotencyKey = !line.Posts(), cmp.Or(j.idempotencyKey, rand.Text())
	}
	return s
}
