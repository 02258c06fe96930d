package irc

import (
	"strings"

	"moniker/sshfront/bot/client"
)

// codeConfirm is the error code for a request that the user must repeat in order to confirm it.
const codeConfirm = "confirm"

// action identifies a request that may need the user's confirmation.
type action struct{ do, room, nick, owner, text string }

func actionOf(r client.Request) action {
	return action{r.Do, foldName(r.Room), foldName(r.Nick), r.Owner, r.Text}
}

func (a action) isKickOrBan() bool { return a.do == "kick" || a.do == "ban" }

// consentState tracks the confirmation prompts that were shown to the user.
type consentState struct {
	current, previous action          // the requests for which the user was asked to confirm, during the current command and during the previous command
	leavePrompted     map[string]bool // rooms for which a prompt to confirm leaving may still be pending at the node
	bounced           map[string]bool // channels for which the bridge answered the last refused PART by echoing the PART and then sending a JOIN
}

func newConsentState() consentState {
	return consentState{leavePrompted: map[string]bool{}, bounced: map[string]bool{}}
}

// isUserAction reports whether a line may change state in the cluster. Clients may send all other lines automatically
// at any time.
func isUserAction(l line) bool {
	switch l.Command {
	case "PRIVMSG", "NOTICE", "REDACT", "JOIN", "PART", "INVITE", "KICK", "NICK", "MONIKER":
		return true
	case "TOPIC":
		return len(l.Params) > 1
	case "MODE": // a MODE line that only queries the modes or a list is not a user action
		return len(l.Params) > 2 || strings.Trim(l.param(1), "+bqeI") != ""
	case "TAGMSG":
		return l.HasTag("+draft/react") || l.HasTag("+draft/unreact")
	}
	return false
}

// beginClientCommand must be called before each line from the client is handled. If the line is a user action,
// beginClientCommand expires all confirmation prompts except the prompt from the previous action, because a
// confirmation must directly follow its prompt.
func (c *consentState) beginClientCommand(l line) {
	if isUserAction(l) || l.Command == "BATCH" {
		c.previous, c.current = c.current, action{}
	}
}

func (c *consentState) hasPrompted() bool { return c.current != action{} }

// isConfirmation reports whether r repeats the request that caused a prompt during the user's previous action.
func (c *consentState) isConfirmation(r client.Request) bool { return c.previous == actionOf(r) }

// isKickOrBanAfterPrompt reports whether r is a kick or ban that arrives just after the user was asked to confirm a
// different kick or ban in the same room. A client's /kickban command causes this sequence. If r were forwarded, the
// node would mistake r for the user's confirmation.
func (c *consentState) isKickOrBanAfterPrompt(r client.Request) bool {
	a := actionOf(r)
	isRemovalInRoom := func(asked action) bool { return asked.isKickOrBan() && asked.room == a.room }
	return a.isKickOrBan() && (isRemovalInRoom(c.current) || (isRemovalInRoom(c.previous) && c.previous != a))
}

func newPromptError(text string) error { return &client.Error{Code: codeConfirm, Text: text} }

// doRequest sends a request to the cluster. It refuses a kick or ban that the node would mistake for a confirmation.
func (s *session) doRequest(r client.Request) (client.Event, error) {
	if s.consent.isKickOrBanAfterPrompt(r) {
		return client.Event{}, newPromptError("If this removes the last member of " + r.Room + ", no user can read its messages again. " +
			"To do that, repeat the command.")
	}
	if owner := s.roster.aliasOwner(r.Nick); owner != "" {
		r.Nick, r.Owner = "", owner
	}
	return s.cluster.Do(s.ctx, r)
}

// doLeave asks the cluster to remove the user from a room. If leaving needs confirmation, the user must confirm by
// typing a MONIKER command. A repeated PART is not a confirmation, because clients send PART automatically for /cycle
// or a closed window, sometimes twice.
func (s *session) doLeave(r client.Request, typed bool) (client.Event, error) {
	if !typed && s.consent.leavePrompted[r.Room] {
		if err := s.withdrawPrompt(); err != nil {
			return client.Event{}, err
		}
	}
	answer, err := s.doRequest(r)
	// the user has already confirmed, in response to the bridge or another node, so repeat the request to answer this
	// node's prompt
	if code, _ := refusalCodeAndText(err); code == codeConfirm && typed && s.consent.isConfirmation(r) {
		answer, err = s.doRequest(r)
	}
	if err == nil {
		delete(s.consent.leavePrompted, r.Room)
	}
	return answer, err
}

// withdrawPrompt makes the node forget its pending prompt, so that it asks again. Any other write has that effect, and a
// request to leave no room is a write that changes nothing.
func (s *session) withdrawPrompt() error {
	_, err := s.cluster.Do(s.ctx, client.Request{Do: "leave"})
	if code, _ := refusalCodeAndText(err); code == "bad request" {
		return nil
	}
	return err
}

// showPrompt shows a confirmation prompt with instructions for confirming it from IRC, and records the prompt as
// pending.
func (s *session) showPrompt(l line, r client.Request, text string) {
	const again = "type again: " // in a node's confirmation prompt, this text precedes the slash command that a terminal user would repeat
	s.consent.current = actionOf(r)
	switch start, _, hasLine := strings.Cut(text, again); {
	case r.Do == "leave":
		s.consent.leavePrompted[r.Room] = true
		text = "You are still in " + r.Room + ". " + start + "type: /quote MONIKER " + r.Room + " part"
	case hasLine && l.Command == "MONIKER":
		text = start + again + "/quote MONIKER " + l.rawParams
	case hasLine && r.Text == slashCommandForMode("-i"):
		text = start + again + "/mode " + r.Room + " -i"
	}
	s.sendNotice(foldName(r.Room), text)
}
