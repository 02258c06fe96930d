package chat

import (
	"fmt"
	"math"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/keycode"
)

// messageCommands are the commands to write, edit and react.
func messageCommands() []Command {
	return []Command{
		{
			Name: "me", Usage: "TEXT", FreeText: true, Posts: hasText, Here: true,
			Help:     "describe what you do: /me pours coffee. At most {limit.text} characters",
			Run:      emote,
			Complete: completeText,
			Synonyms: []string{"emote", "action"},
		},
		{
			Name: "msg", Usage: "NAME [TEXT]", FreeText: true, Private: true,
			Posts: func(args string) bool { _, text := cutWord(args); return text != "" },
			Help: "write TEXT to NAME in private. Users who are not connected see it at their next login. Without TEXT, the same as /query. At " +
				"most {limit.text} characters. The server keeps at most the last {limit.history.messages} messages of a conversation",
			Run: msg,
			Complete: func(c Call, before, word string) []string {
				if before == "" {
					return nicks(c, word)
				}
				return completeText(c, before, word)
			},
			Also: []string{"m", "w", "tell", "whisper", "pm", "dm", "privmsg", "message"},
		},
		{
			Name: "reply", Usage: "TEXT", FreeText: true, Private: true, Posts: hasText,
			Help:     "write TEXT to the user who last wrote to you in private, however long ago. At most {limit.text} characters",
			Run:      reply,
			Complete: completeText,
			Also:     []string{"r"},
			Synonyms: []string{"re", "answer"},
		},
		{
			Name: "query", Usage: "[NAME]", MaxWords: anyWords, Moves: true, Private: true,
			Help: "go to a private conversation with NAME. What you type there goes to that user, also under another name, and never to a later " +
				"owner of NAME. /query alone, or /join #ROOM, goes back",
			Run:      query,
			Complete: completeNick,
			Synonyms: []string{"chat", "talk"},
		},
		{
			Name: "edit", Usage: "[N] TEXT", FreeText: true, Posts: hasText,
			Help: "replace your last message here, or the Nth last, up to 20, by TEXT. s/OLD/NEW/ changes a part of it. The old text is deleted " +
				"on every node, but stays on screens that already show it. For a TEXT that begins with a number: /edit 1 TEXT",
			Run:      edit,
			Complete: completeText,
			Synonyms: []string{"correct", "fix", "s"},
		},
		{
			Name: "delete", Usage: "[NAME] [N | all]", MaxWords: 2,
			Help: "delete your last message here, or the Nth last, up to 20. Operators of the room can delete those of NAME, also all of " +
				"them. The text is deleted on every node, but stays on screens that already show it",
			Run:      deleteMessage,
			Complete: completeNick,
			Also:     []string{"del", "unsend"},
			Synonyms: []string{"rm", "redact"},
		},
		{
			Name: "react", Usage: "[N|NAME] EMOJI|WORD", MaxWords: 2,
			Help: "add an emoji, its short code or a short word to the last message of others, to the Nth last, or to the last one of NAME. The " +
				"same command again removes it",
			Run:      react,
			Complete: completeText,
			Synonyms: []string{"reaction", "emoji", "+1"},
		},
	}
}

// Say posts a text to the place where its author is. In a conversation it goes to the
// partner's identity, whatever name the partner has now.
func Say(c Call, text string, emote bool) Outcome {
	if code, is := OpenCode(c, text); is {
		return refuse(codeInText(code))
	}
	if code, is := keycode.Said(text); is && codesMayBeOpen(c) { // it may be an open code with a typo
		return refusef("That looks like a code of /key add. To use it: /key %s\nTo send it as a message, put a word before it.", code)
	}
	who, private := Partner(c.Place, c.Who)
	if !private {
		return Outcome{Propose: fsm.Post{Room: c.Place, Emote: emote, Text: text, Form: c.form()}.By}
	}
	var to lease.Status
	var named bool
	c.View(func(st *fsm.State) { to, named = nameOf(st, who, c.With) })
	if !named {
		return refusef("You cannot write to %s, who no longer has a name.", c.With)
	}
	return Outcome{With: to.Display, Done: func() string { return awayNote(c, to) }, Propose: fsm.Post{To: to.Key, Owner: who, Emote: emote, Text: text, Form: c.form()}.By}
}

func emote(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	return Say(c, c.Args, true)
}

func msg(c Call) Outcome {
	to, text := cutWord(c.Args)
	switch {
	case to == "":
		return usage(c)
	case text == "":
		return converse(c, to)
	}
	n, err := typedName(to)
	if err != nil {
		return refuse(err.Error())
	}
	return write(c, n, text)
}

func reply(c Call) Outcome {
	var last history.Message
	var to lease.Status
	var wrote, named bool
	c.View(func(st *fsm.State) {
		if last, wrote = lastToUser(st, c.Who); wrote {
			to, named = nameOf(st, last.From, last.Nick)
		}
		if w := c.Wrote; w.At.After(last.ID) && w.From.Guest() { // the state forgets guests who have left
			if _, here := nameOf(st, w.From, w.Nick); !here {
				last.Nick, wrote, named = w.Nick, true, false
			}
		}
	})
	switch {
	case !wrote:
		return refuse("Nobody has written to you in private yet. To begin: /msg NAME TEXT")
	case !named:
		return refusef("You cannot reply to %s, who no longer has a name. To write to another user: /msg NAME TEXT", last.Nick)
	case c.Args == "":
		return refusef("%s\nIt would go to %s now.", explain(c, c.command), to.Display)
	}
	return write(c, to.Nick, c.Args)
}

// lastToUser returns the newest private message that others have written to an identity.
func lastToUser(st *fsm.State, who id.Identity) (last history.Message, found bool) {
	for _, place := range conversations(st, who) {
		said := Heard(st, who, st.History().Last(place, math.MaxInt))
		for i := len(said) - 1; i >= 0 && (!found || said[i].ID.After(last.ID)); i-- {
			if said[i].From != who {
				last, found = said[i], true
			}
		}
	}
	return last, found
}

// conversations returns the places where an identity talks to one other.
func conversations(st *fsm.State, who id.Identity) (places []string) {
	for _, place := range st.Rooms().Reads(who) {
		if _, _, private := room.Partners(place); private {
			places = append(places, place)
		}
	}
	return places
}

// write sends a private message to the owner of a name.
func write(c Call, n lease.Nick, text string) Outcome {
	has, why := recipient(c, n, "To write to another user: /msg NAME TEXT", "/msg "+n.Display+" TEXT")
	if why != "" {
		return refuse(why)
	}
	return Outcome{Done: absenceNote(c, has.Key), Propose: fsm.Post{To: has.Key, Owner: has.Owner, Text: text, Form: c.form()}.By}
}

// recipient returns the owned name n, or says why the user cannot write to its owner. other
// tells users who name themselves what to do, and command is what they typed. A name that
// only looks like n is refused, so that no private message goes to the wrong person.
func recipient(c Call, n lease.Nick, other, command string) (has lease.Status, why string) {
	var ok bool
	c.View(func(st *fsm.State) { has, ok = ownerOf(st, n) })
	switch {
	case !ok:
		return has, noSuchName(c, n)
	case has.Owner == c.Who:
		return has, fmt.Sprintf("%s is you. %s", has.Display, other)
	case has.Key != n.Key:
		return has, fmt.Sprintf("Nobody has the name %s, but %s%s looks like it. To write to that user: %s",
			n.Display, has.Display, Unlike(n.Display, has.Display), strings.Replace(command, n.Display, has.Display, 1))
	}
	return has, ""
}

// absenceNote returns a function that shows the author of a private message what cannot be
// seen: that its reader is away or not connected, or is ignored.
func absenceNote(c Call, key string) func() string {
	return func() string {
		var n lease.Status
		c.View(func(st *fsm.State) { n = st.Lease().Name(key) })
		if n.State == lease.Held || n.State == lease.Free {
			return awayNote(c, n)
		}
		if text := ignoredNote(c, n.Owner, n.Display); text != "" {
			return text
		}
		return n.Display + " is not connected and will see this at the next login."
	}
}

// Partner returns the other identity in a private conversation, and false for a room.
func Partner(place string, who id.Identity) (id.Identity, bool) {
	a, b, private := room.Partners(place)
	if a == who {
		a = b
	}
	return a, private
}

// With returns the present name of the other user in a private conversation. It returns "" for a
// room, and if that user has no name any more.
func With(st *fsm.State, place string, who id.Identity) string {
	other, private := Partner(place, who)
	if !private {
		return ""
	}
	p, _ := st.People().Get(other)
	n, _ := nameOf(st, other, p.Nick)
	return n.Display
}

func query(c Call) Outcome {
	switch {
	case len(c.words) > 1:
		return refusef("/query takes one name and no text. To write to that user: /msg %s TEXT", shorten(c.words[0]))
	case c.Args != "":
		return converse(c, c.Args)
	case c.With == "":
		return usage(c)
	}
	return backToRoom(c)
}

// converse goes to the conversation with the owner of a name.
func converse(c Call, typed string) Outcome {
	place, with, why := conversation(c, typed)
	switch {
	case why != "":
		return refuse(why)
	case place == c.Place:
		return answerf("You are already in the conversation with %s. /query goes back to %s.", with, c.Room)
	}
	return Outcome{Go: place, With: with}
}

// conversation returns the place where the user talks to the owner of a name, and that name
// as its owner writes it; or why there is none.
func conversation(c Call, typed string) (place, with, why string) {
	n, err := typedName(typed)
	if err != nil {
		return "", "", err.Error()
	}
	has, why := recipient(c, n, "To talk to another user: /query NAME", "/query "+n.Display)
	if why != "" {
		return "", "", why
	}
	return room.Conversation(c.Who, has.Owner), has.Display, ""
}

// backToRoom goes from a conversation to the room before it. If the user is not in that room
// any more, it goes to another one.
func backToRoom(c Call) Outcome {
	to, in := c.Room, false
	c.View(func(st *fsm.State) {
		if in = st.Rooms().In(to, c.Who); !in {
			to = nextRoom(st.Rooms().Of(c.Who))
			in = st.Rooms().In(to, c.Who)
		}
	})
	if in {
		return Outcome{Go: to}
	}
	return Outcome{Go: to, Propose: JoinRoom(to).By}
}

// Alone says with whom a conversation is, and whether that user is connected.
func Alone(c Call) string {
	who, _ := Partner(c.Place, c.Who)
	if text := ignoredNote(c, who, c.With); text != "" {
		return fmt.Sprintf("Private conversation with %s. %s", c.With, text)
	}
	connected := false
	c.View(func(st *fsm.State) { connected = len(st.Lease().Of(who)) > 0 })
	if a, is := isAway(c, who); is {
		return fmt.Sprintf("Private conversation with %s, who is %s.", c.With, a.full())
	}
	if connected {
		return fmt.Sprintf("Private conversation with %s, who is connected.", c.With)
	}
	return fmt.Sprintf("Private conversation with %s, who is not connected and will see it at the next login.", c.With)
}
