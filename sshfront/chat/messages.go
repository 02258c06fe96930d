package chat

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/keycode"
	"moniker/sshfront/lang"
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
			Posts: func(args string) bool {
				_, text := cutWord(args)
				return text != ""
			},
			Help: "write TEXT to NAME in private. A user who is not connected sees it at the next login, but can be written to only " +
				"while the name is theirs: for {lease.grace}, or {registration.ttl} if it is registered. Without TEXT, the same as /query. At " +
				"most {limit.text} characters",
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
			Help: "write TEXT to the user who last wrote to you in private, however long ago. At most {limit.text} characters. To reply to a " +
				"message here, pick it with Alt-Up and type your text",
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
			Name: "edit", Usage: "[N] [TEXT]", FreeText: true, Posts: hasText, Points: true,
			Help: "replace the message that you have picked with Alt-Up, your last message here, or the Nth last, up to 20, by TEXT. Without TEXT, " +
				"or with Tab, the old text comes into your prompt. s/OLD/NEW/ changes a part of your newest message that has OLD. The old text is " +
				"deleted on every node, but stays on screens that already show it. For a TEXT that begins with a number: /edit 1 TEXT",
			Run:      edit,
			Complete: completeText,
			Synonyms: []string{"correct", "fix", "s"},
		},
		{
			Name: "delete", Usage: "[NAME] [N | all]", MaxWords: 2, Points: true,
			Help: "delete the message that you have picked with Alt-Up, your last message here, or the Nth last. /delete [3], with the " +
				"brackets, deletes the message that /search has marked so, however old it is. Operators of the room " +
				"can delete those of NAME, also all of them. The text is deleted on every node, but stays on screens that already show it",
			Run:      deleteMessage,
			Complete: completeNick,
			Also:     []string{"del", "unsend"},
			Synonyms: []string{"rm", "redact"},
		},
		{
			Name: "react", Usage: "[N|NAME] EMOJI|WORD", MaxWords: 2, Points: true,
			Help: "add an emoji, its short code or a short word to the message that you have picked with Alt-Up, to the last message of others, " +
				"to the Nth last, or to the last one of NAME. The same command again removes it",
			Run:      react,
			Complete: completeText,
			Synonyms: []string{"reaction", "emoji", "+1"},
		},
		{
			Name: "raw", Usage: "[N|NAME]", Points: true, Reads: always,
			Help: "print a message as it was typed, for copying: the one that you have picked with Alt-Up, the last one here, the Nth last, or " +
				"the last one of NAME",
			Run:      raw,
			Complete: completeNick,
		},
	}
}

// Say posts a text to the place where its author is, as a reply if c.Target has a pick. In a conversation it goes to the
// partner's identity, whatever name the partner has now.
func Say(c Call, text string, emote bool) Outcome {
	if why := CodeRefusal(c, text); why != "" {
		return refuse(why)
	}
	if code, is := keycode.Said(text); is && codesMayBeOpen(c) { // it may be an open code with a typo
		return c.refusef("That looks like a code of /key add. To use it: /key %s\nTo send it as a message, put a word before it.", code)
	}
	who, private := Partner(c.Place, c.Who)
	if !private {
		word := roomWord(c, text)
		if word == hereWord {
			c.Form |= fsm.Here
		}
		notes := func() string {
			m := history.Message{Text: text, Verbatim: c.form()&fsm.Verbatim != 0}
			if c.Target.Picked() {
				answered, _ := picked(c)
				m.Answers = answered.From
			}
			return strings.TrimSpace(hereNote(c, word, text) + "\n" + mentionNotes(c, m, history.Message{}))
		}
		return Outcome{Done: notes, Propose: fsm.Post{Room: c.Place, Emote: emote, Text: text, ReplyTo: c.Target.Pick, Form: c.form()}.By}
	}
	var to lease.Status
	var named bool
	c.View(func(st *fsm.State) { to, named = nameOf(st, who, c.With) })
	if !named {
		return refuseGone(c, user{who, c.With}, lang.New("You cannot write to %s, who no longer has a name.", c.With))
	}
	return Outcome{With: to.Display, Done: func() string { return partnerNote(c, to) }, Propose: fsm.Post{To: to.Key, Owner: who, Emote: emote, Text: text, ReplyTo: c.Target.Pick, Form: c.form()}.By}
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
		return refuse(c.Lang.Error(err))
	}
	return write(c, n, text)
}

func reply(c Call) Outcome {
	if c.Target.Picked() && c.Args != "" { // it could be meant for this place, or for the last private message
		return c.refusef("Not sent, because /reply writes in private, and you have picked a message. " +
			"To reply to that message, type the text without /reply. To use /reply, press Esc first.")
	}
	var to lease.Status
	var named bool
	last, wrote := lastToUser(c)
	c.View(func(st *fsm.State) {
		if wrote {
			to, named = nameOf(st, last.From, last.Nick)
		}
		if w := c.Wrote; w.At.After(last.ID) && w.From.Guest() { // the state forgets guests who have left
			if _, here := nameOf(st, w.From, w.Nick); !here {
				last.From = w.From
				last.Nick = w.Nick
				wrote = true
				named = false
			}
		}
	})
	switch {
	case !wrote:
		return c.refusef("Nobody has written to you in private yet. To begin: /msg NAME TEXT")
	case !named:
		return refuseGone(c, user{last.From, last.Nick},
			lang.New("You cannot reply to %s, who no longer has a name. To write to another user: /msg NAME TEXT", last.Nick))
	case c.Args == "":
		return refuse(explain(c, c.command) + "\n" + c.Lang.Text("It would go to %s now.", to.Display))
	}
	return write(c, to.Nick, c.Args)
}

// lastToUser returns the newest private message that others have written to the user.
func lastToUser(c Call) (last history.Message, found bool) {
	q := archival.Query{Partner: c.Who, Match: func(r *archival.Row) bool { return r.From != c.Who }, Limit: 1}
	if p := c.past().Collect(q); len(p.Rows) > 0 {
		return p.Rows[0].Message, true
	}
	return last, false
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
	has, why := recipient(c, n, c.Lang.Text("To write to another user: /msg NAME TEXT"), c.Lang.Text("/msg %s TEXT", n.Display))
	if why != "" {
		return refuse(why)
	}
	return Outcome{Done: func() string { return partnerNote(c, has) }, Propose: fsm.Post{To: has.Key, Owner: has.Owner, Text: text, Form: c.form()}.By}
}

// recipient returns the owned name n, or says why the user cannot write to its owner. other
// tells users who name themselves what to do, and command is what they typed. A name that
// only looks like n is refused, so that no private message goes to the wrong person.
func recipient(c Call, n lease.Nick, other, command string) (has lease.Status, why string) {
	var ok bool
	c.View(func(st *fsm.State) { has, ok = ownerOf(st, n) })
	switch {
	case !ok:
		return has, unreachable(c, n)
	case has.Owner == c.Who:
		return has, c.Lang.Text("%s is you. %s", has.Display, other)
	case has.Key != n.Key:
		return has, c.Lang.Text("Nobody has the name %s, but %s%s looks like it. To write to that user: %s",
			n.Display, has.Display, UnlikeIn(c.Lang, n.Display, has.Display), strings.Replace(command, n.Display, has.Display, 1))
	}
	return has, ""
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
		return c.refusef("/query takes one name and no text. To write to that user: /msg %s TEXT", shorten(c.words[0]))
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
		return c.answerf("You are already in the conversation with %s. /query goes back to %s.", with, c.Room)
	}
	return Outcome{Go: place, With: with}
}

// conversation returns the place where the user talks to the owner of a name, and that name
// as its owner writes it; or why there is none.
func conversation(c Call, typed string) (place, with, why string) {
	n, err := typedName(typed)
	if err != nil {
		return "", "", c.Lang.Error(err)
	}
	has, why := recipient(c, n, c.Lang.Text("To talk to another user: /query NAME"), "/query "+n.Display)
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
		in = st.Rooms().In(to, c.Who)
		if !in {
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
		return c.Lang.Text("Private conversation with %s. %s", c.With, text)
	}
	var connected bool
	var gone *lang.Phrase
	c.View(func(st *fsm.State) {
		connected = Connected(st, who)
		if len(st.Lease().Owned(who)) == 0 {
			gone = userGone(c, st, user{who, c.With})
		}
	})
	if gone != nil {
		return c.Lang.Text("Private conversation with %s. %s", c.With, gone)
	}
	if a, is := isAway(c, who); is {
		return c.Lang.Text("Private conversation with %s, who is %s.", c.With, a.full())
	}
	if connected {
		return c.Lang.Text("Private conversation with %s, who is connected.", c.With)
	}
	return c.Lang.Text("Private conversation with %s, who is not connected and will see it at the next login.", c.With)
}
