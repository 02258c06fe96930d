package irc

import (
	"strings"

	"moniker/fsm/room"
	"moniker/sshfront/bot/client"
)

// codeConfirm is the error of a request that is done if the user repeats it.
const codeConfirm = "confirm"

// act identifies a request that may need consent.
type act struct{ do, room, nick, owner, text string }

func actOf(r client.Request) act { return act{r.Do, fold(r.Room), fold(r.Nick), r.Owner, r.Text} }

func (a act) removes() bool { return a.do == "kick" || a.do == "ban" }

// consent remembers the questions that the user was asked.
type consent struct {
	now, before act             // what the present and the previous act of the user were asked about
	closing     map[string]bool // the rooms with a question about leaving, which the node may still hold open
	bounced     map[string]bool // the channels whose last PART was answered with PART and JOIN
}

func newConsent() consent { return consent{closing: map[string]bool{}, bounced: map[string]bool{}} }

// isAct reports whether a line may change something. Clients send the other lines by themselves at any time.
func isAct(l line) bool {
	switch l.Command {
	case "PRIVMSG", "NOTICE", "REDACT", "JOIN", "PART", "INVITE", "KICK", "NICK", "MONIKER":
		return true
	case "TOPIC":
		return len(l.Params) > 1
	case "MODE": // but not a request for the modes or a list
		return len(l.Params) > 2 || strings.Trim(l.param(1), "+bqeI") != ""
	case "TAGMSG":
		return l.HasTag("+draft/react") || l.HasTag("+draft/unreact")
	}
	return false
}

// begin is called for each line. Only the next act can answer a question.
func (c *consent) begin(l line) {
	if isAct(l) || l.Command == "BATCH" {
		c.before, c.now = c.now, act{}
	}
}

func (c *consent) hasAsked() bool { return c.now != act{} }

// repeats reports whether the user was asked about a request at their previous act.
func (c *consent) repeats(r client.Request) bool { return c.before == actOf(r) }

// followsRemoval reports whether a kick or a ban comes after a question about another one in its room, as in /kickban.
// A node would take it for the answer.
func (c *consent) followsRemoval(r client.Request) bool {
	a := actOf(r)
	near := func(asked act) bool { return asked.removes() && asked.room == a.room }
	return a.removes() && (near(c.now) || (near(c.before) && c.before != a))
}

func question(text string) error { return &client.Error{Code: codeConfirm, Text: text} }

// do makes a request. If that may need consent and the node cannot ask, the bridge asks.
func (s *session) do(r client.Request) (client.Event, error) {
	sent := r
	if owner := s.roster.ownerApart(r.Nick); owner != "" {
		sent.Nick, sent.Owner = "", owner
	}
	switch {
	case r.Do != "leave" && r.Do != "command" && !actOf(r).removes():
		return s.cluster.Do(s.ctx, sent)
	case s.consent.followsRemoval(r):
		return client.Event{}, removalQuestion(r.Room)
	}
	answer, err := s.cluster.DoAsking(s.ctx, sent)
	if err != client.ErrNodeCannotAsk {
		return answer, err
	}
	if !s.consent.repeats(r) {
		if err := s.ownQuestion(r); err != nil {
			return client.Event{}, err
		}
	}
	return s.cluster.Do(s.ctx, sent)
}

// doLeave makes the request leave. Only a typed MONIKER command confirms it, because clients send PART for /cycle and
// for a closed window, and some send it twice.
func (s *session) doLeave(r client.Request, typed bool) (client.Event, error) {
	if !typed && s.consent.closing[r.Room] {
		if err := s.ownQuestion(r); err != nil {
			return client.Event{}, err
		}
	}
	answer, err := s.do(r)
	if code, _ := codeOf(err); code == codeConfirm && typed && s.consent.repeats(r) { // the bridge or another node has asked
		answer, err = s.do(r)
	}
	if err == nil {
		delete(s.consent.closing, r.Room)
	}
	return answer, err
}

// ownQuestion returns the bridge's question about a request, or nil. Unlike a node, it does not look whether there
// are messages to lose.
func (s *session) ownQuestion(r client.Request) error {
	name, args := r.Do, ""
	if r.Do == "command" {
		name, args = cutWord(r.Text[1:])
	}
	switch {
	case r.Room == "":
	case name == "leave" && r.Room != room.Lobby:
		found, err := s.cluster.Do(s.ctx, client.Request{Do: "rooms", Room: r.Room})
		if len(found.Places) > 0 && found.Places[0].Joined && found.Places[0].Members == 1 {
			return question("") // showQuestion has the text
		}
		return err
	case (name == "kick" || name == "ban") && !s.placeOf(r.Room).Joined:
		return removalQuestion(r.Room)
	case name == "keep" && args != "":
		return question("This may erase messages of " + r.Room + ", for good." + repeatIt)
	case name == "open":
		return question("This lets everybody enter " + r.Room + " and read all that was said while it was private." + repeatIt)
	case name == "delete" && len(strings.Fields(args)) > 1:
		return question("This deletes messages of a user in " + r.Room + ", for good." + repeatIt)
	}
	return nil
}

const repeatIt = " To do that, repeat the command."

func removalQuestion(room string) error {
	return question("If this removes the last member of " + room + ", no user can read its messages again." + repeatIt)
}

// showQuestion shows a question with the way to confirm it in IRC, and records it.
func (s *session) showQuestion(l line, r client.Request, text string) {
	const again = "type again: " // a node continues with the line for a terminal
	s.consent.now = actOf(r)
	switch start, _, hasLine := strings.Cut(text, again); {
	case r.Do == "leave":
		s.consent.closing[r.Room] = true
		text = "You are still in " + r.Room + ". You are its last member, so leaving closes it, and no user can read its messages again. " +
			"To leave: /quote MONIKER " + r.Room + " part"
	case hasLine && l.Command == "MONIKER":
		text = start + again + "/quote MONIKER " + l.rest
	case hasLine && r.Text == slashFor("-i"):
		text = start + again + "/mode " + r.Room + " -i"
	}
	s.notice(fold(r.Room), text)
}
