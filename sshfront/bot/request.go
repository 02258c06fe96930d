package bot

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/plain"
	"moniker/sshfront/record"
	"moniker/sshfront/safe"
)

// refusal is why a request is not done.
type refusal struct{ err, text string }

// Error implements error.
func (r refusal) Error() string { return r.text }

// advance asks the cluster for what the bot wants, if it may now.
func (b *link) advance(now time.Time) error {
	if now.Before(b.next) {
		return nil
	}
	b.next = time.Time{}
	if b.now == nil || b.asked {
		return nil
	}
	if !b.paid {
		if b.next = b.user.Wait(host.Line, now); !b.next.IsZero() {
			return nil
		}
		b.paid = true
	}
	if b.now.blank {
		b.now = nil
		return nil
	}
	if b.now.err != nil {
		return b.refuse(badRequest, b.now.err.Error(), 0)
	}
	if !b.user.Seat().Holds().Attached || b.outage.Level > 0 {
		return nil // until the seat or the health of the node changes
	}
	ask, err := b.command(&b.now.request)
	var why refusal
	if errors.As(err, &why) {
		return b.refuse(why.err, why.text, 0)
	}
	b.asked = true
	b.user.Propose(b.now.request.line, ask, func(a fsm.Answer, err error) { b.answers <- result{a, err} })
	return nil
}

// answered reports what became of its request. If that is not known, or if the node has lost
// the bot's session meanwhile, the request is sent again: doing it twice has the same effect.
func (b *link) answered(r result) error {
	switch a, req := r.answer, &b.now.request; {
	case host.Repeats(a, r.err):
		b.next = time.Now().Add(host.RetryPause)
		return nil
	case a.Code == fsm.OK && b.isOfAnother(req, a.Event):
		req.line = req.message.hash()
		return nil
	case a.Code == fsm.OK, a.Code == fsm.NotInRoom && req.Do == doLeave:
		note := ""
		if b.now = nil; req.note != nil {
			note = req.note()
		}
		return b.write(answer{Event: done, Request: req.ID, ID: record.ID(a.Event), Text: note, Ignored: req.ignored})
	case a.Code == fsm.NotInRoom && req.Do == doSay:
		return b.refuse(errorOf(a.Code), fmt.Sprintf(`You are not in %s. To join it: {"do":"join","room":"%[1]s"}`, req.message.place), 0)
	default:
		wait := int64(0)
		if a.Refusal != nil {
			wait = a.Refusal.Wait.Milliseconds()
		}
		return b.refuse(errorOf(a.Code), b.user.Texts().Refused(a), wait)
	}
}

// isOfAnother reports whether the cluster has answered a say with the event of another message.
func (b *link) isOfAnother(r *request, at id.Event) bool {
	return r.message != nil && r.message.lostTo(b.client.Past(), r.line, at)
}

// refuse reports that the request was not done.
func (b *link) refuse(err, text string, wait int64) error {
	in := b.now
	b.now = nil
	if err == badRequest {
		text = in.request.explain(text)
	}
	if e := b.write(answer{Event: refused, Request: in.request.ID, Error: err, Text: text, Wait: wait, Ignored: in.request.ignored}); e != nil || !in.last {
		return e
	}
	return ending{badRequest, text, 2}
}

// command returns what a request asks the state machine for.
func (b *link) command(r *request) (host.Build, error) {
	switch r.Do {
	case doSay:
		return b.say(r)
	case doJoin, doLeave:
		if r.Room == "" {
			return nil, refusal{badRequest, "The field room is missing or empty."}
		}
		name, err := chat.Room(r.Room)
		if err != nil {
			return nil, refusal{badRequest, err.Error()}
		}
		if r.Do == doJoin {
			return chat.JoinOrMake(b.host.View, name).By, nil
		}
		return fsm.Part{Room: name}.By, nil
	case doOffer:
		return b.offer(r)
	case doHello:
		return nil, refusal{badRequest, "Only the first request is a hello."}
	case "":
		return nil, refusal{badRequest, "The field do is missing. It is say, join, leave or offer."}
	}
	return nil, refusal{badRequest, fmt.Sprintf("There is no request %.40s. There are say, join, leave and offer.", r.Do)}
}

// say returns the command for a message. It is sent as a message, even if it begins with a slash.
func (b *link) say(r *request) (host.Build, error) {
	text := strings.Trim(safe.Text(plain.Text(r.Text)), "\n")
	switch {
	case strings.TrimSpace(text) == "":
		return nil, refusal{badRequest, "The field text is missing, or has nothing to show."}
	case strings.Count(text, "\n") >= host.MaxRows:
		return nil, refusal{"too long", fmt.Sprintf("The text has more than %d lines.", host.MaxRows)}
	case r.Room == "" && r.To == "":
		return nil, refusal{badRequest, "The field room or to is missing."}
	case r.Room != "" && r.To != "":
		return nil, refusal{badRequest, "The fields room and to exclude each other."}
	}
	if limit := b.host.TextLimit(); utf8.RuneCountInString(text) > limit {
		return nil, refusal{"too long", b.user.Texts().Refused(fsm.Answer{Code: fsm.TooLong, Refusal: &fsm.Refusal{Limit: int64(limit)}})}
	}
	call := b.user.Call("")
	if r.Room != "" {
		name, err := chat.Room(r.Room)
		if err != nil {
			return nil, refusal{badRequest, err.Error()}
		}
		call.Place, call.Room = name, name
	} else if err := b.address(&call, r); err != nil {
		return nil, err
	}
	call.Target.Pick = id.Event(r.ReplyTo)
	out := chat.Say(call, text, r.Emote)
	if out.Refused {
		return nil, refusal{badRequest, out.Answer}
	}
	if r.message == nil { // it is sent again under the same id
		older := strings.Trim(strings.ReplaceAll(safe.Text(r.Text), "\t", "    "), "\n")
		r.message = &message{call.Who, r.ID.text, cmp.Or(call.Room, strings.ToLower(r.To)), call.Place, text, r.Emote, older, id.Event(r.ReplyTo)}
		r.line = r.message.line(b.client.Past())
	}
	r.note = out.Done
	return out.Propose, nil
}

// address sets the conversation that a private message goes to.
func (b *link) address(call *chat.Call, r *request) error {
	has, err := chat.OwnerFor(*call, r.To)
	switch {
	case err != nil:
		return refusal{errorOf(fsm.NoSuchName), err.Error()}
	case r.ToOwner != "" && id.Identity(r.ToOwner) != has.Owner:
		return refusal{errorOf(fsm.NotTheirs), b.user.Texts().Refused(fsm.Answer{Code: fsm.NotTheirs})}
	case has.Owner == call.Who:
		return refusal{badRequest, has.Display + " is you."}
	}
	call.Place, call.With = room.Conversation(call.Who, has.Owner), has.Display
	return nil
}

// offer marks the bot as one, with the slash commands that it offers.
func (b *link) offer(r *request) (host.Build, error) {
	c := fsm.SetBot{Bot: r.Bot == nil || *r.Bot}
	for _, one := range r.Commands {
		o := bot.Command{Name: one.Name, Usage: oneLine(one.Usage), Help: oneLine(one.Help)}
		switch why := chat.OfferRefusal(o.Name); {
		case o.Name == "":
			return nil, refusal{badRequest, "The field name of a command is missing."}
		case why != "":
			return nil, refusal{badRequest, why}
		case len(o.Usage) > bot.MaxUsage || len(o.Help) > bot.MaxHelp:
			return nil, refusal{"too long", "The usage of a command has at most 160 bytes, and its help 480."}
		}
		c.Commands = append(c.Commands, o)
	}
	if !bot.Whole(c.Commands) || !c.Bot && len(c.Commands) > 0 {
		return nil, refusal{badRequest, "A bot offers at most 16 commands. Their names differ, and have up to 24 of a-z, 0-9 and -, a letter first."}
	}
	return c.By, nil
}

// oneLine returns the usage or the help of a command as users see it.
func oneLine(text string) string { return strings.TrimSpace(safe.Line(plain.Text(text))) }
