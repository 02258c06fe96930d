package slash

import (
	"strings"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/calls"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/words"
)

// messageCommands returns the commands for posting, editing and reacting to messages.
func messageCommands() []Command {
	return []Command{
		{
			Name: "me", Usage: "TEXT", FreeText: true, Posts: hasText, Here: true,
			Help:     "describe what you do: /me pours coffee. At most {limit.text} characters",
			Run:      runSlashMe,
			Complete: completeText,
			Synonyms: []string{"emote", "action"},
		},
		{
			Name: "msg", Usage: "NAME [TEXT]", FreeText: true, Private: true,
			Posts: hasTextAfterName,
			moves: func(args string) bool {
				_, text := cutWord(args)
				return args != "" && text == ""
			},
			Help: "send TEXT to NAME as a direct message. A user who is offline sees it at the next login, but can be written to " +
				"only while the nickname is theirs: for {lease.grace}, or {registration.ttl} if it is registered. Without TEXT, the same " +
				"as /query. At most {limit.text} characters",
			Run:      runMsg,
			Complete: completeNickAndText,
			Also:     []string{"m", "w", "tell", "whisper", "pm", "dm", "privmsg", "message"},
		},
		{
			Name: "call", Usage: "NAME TEXT", FreeText: true, Private: true, Posts: hasTextAfterName,
			Help: "send TEXT to NAME as a direct message that rings like a call. With push, their phone gets it at once, " +
				"or a minute after its last call. You are told if nothing alerts them, or if pushes fail. To call a room, write @all in it",
			Run:      runCall,
			Complete: completeNickAndText,
		},
		{
			Name: "reply", Usage: "TEXT", FreeText: true, Private: true, Posts: hasText,
			Help: "send TEXT to the user who last sent you a direct message, however long ago. The prompt turns it into /msg NAME. " +
				"At most {limit.text} characters. To reply to a message here, select it with Alt-Up and type your text",
			Run:      runReply,
			Complete: completeText,
			Also:     []string{"r"},
			Synonyms: []string{"re", "answer"},
		},
		{
			Name: "query", Usage: "[NAME]", MaxWords: unlimitedWords, Moves: true, Private: true,
			Help: "go to a DM with NAME. What you type there goes to that user, also under another nickname, and never to a later " +
				"owner of NAME. /query alone, or /join #ROOM, goes back",
			Run:      runSlashQuery,
			Complete: completeNick,
			Also:     []string{"q"},
			Synonyms: []string{"chat", "talk"},
		},
		{
			Name: "edit", Usage: "[N] [TEXT]", FreeText: true, Posts: hasText, Points: true,
			Help: "change the selected message, your last one here, or your Nth last. Without TEXT, edit it in the prompt. " +
				"s/OLD/NEW/ replaces a part. If TEXT begins with a number: /edit 1 TEXT",
			Run:      runEdit,
			Complete: completeText,
			Synonyms: []string{"correct", "fix", "s"},
		},
		{
			Name: "delete", Usage: "[NAME] [N | all]", MaxWords: 2, Points: true,
			Help: "delete the message that you have selected with Alt-Up, your last message here, or the Nth last. /delete [3], " +
				"with the brackets, deletes the message that /search has marked so, however old it is. Moderators of the room can delete " +
				"those of NAME, also all of them. The text is deleted on every node, but stays on screens that already show it",
			Run:      runDelete,
			Complete: completeNick,
			Also:     []string{"del", "unsend"},
			Synonyms: []string{"rm", "redact"},
		},
		{
			Name: "react", Usage: "[N|NAME] EMOJI|WORD", MaxWords: 2, Points: true, postsWord: true,
			Help: "add an emoji, its short code or a short word to the message that you have selected with Alt-Up, to the last " +
				"message of others, to the Nth last, or to the last one of NAME. The same command again removes it",
			Run:      runReact,
			Complete: completeText,
			Synonyms: []string{"reaction", "emoji", "+1"},
		},
		{
			Name: "raw", Usage: "[N|NAME|ID]", Points: true, Reads: alwaysTrue,
			Help: "print a message as it was typed, for copying: the one that you have selected with Alt-Up, the last one here, " +
				"the Nth last, the last one of NAME, or the one with the ID that a folded message shows",
			Run:      runSlashRaw,
			Complete: completeNick,
		},
		newSlashPickCommand(),
	}
}

// postText posts text to the user's current place. If c.Target selects a message, the text is a reply to it.
func postText(c Call, text string, emote bool) Outcome {
	out := c.toOutcome(c.Post(chat.Message{Text: text, Emote: emote, Form: c.Form, ReplyTo: c.Target.Pick}))
	partner, _ := c.LookUpPartner()
	out.PartnerNick = partner.Display
	return out
}

func runSlashMe(c Call) Outcome {
	if c.Args == "" {
		return refuseWithUsage(c)
	}
	return postText(c, c.Args, true)
}

func hasTextAfterName(args string) bool {
	_, text := cutWord(args)
	return text != ""
}

func completeNickAndText(c Call, before, word string) []string {
	if before == "" {
		return matchingNicks(c, word)
	}
	return completeText(c, before, word)
}

func runMsg(c Call) Outcome {
	if to, text := cutWord(c.Args); to != "" && text == "" {
		return openConversation(c, to)
	}
	return sendToNamedUser(c, chat.Message{})
}

func runCall(c Call) Outcome {
	to, _ := cutWord(c.Args)
	to = strings.ToLower(strings.TrimPrefix(foldWidth(to), "@"))
	if strings.HasPrefix(to, "#") || calls.AddressesWholeRoom(to) {
		if _, err := c.ResolveRecipient(to); err != nil { // a user may have such a word as their nickname
			return c.refusef("/call rings one user. To call a room, write @all and your text in it.")
		}
	}
	return sendToNamedUser(c, chat.Message{Call: true})
}

// sendToNamedUser completes m with the arguments NAME TEXT, and sends it as a direct message.
func sendToNamedUser(c Call, m chat.Message) Outcome {
	to, text := cutWord(c.Args)
	if to == "" || text == "" {
		return refuseWithUsage(c)
	}
	owned, err := c.ResolveRecipient(to)
	if err != nil {
		return refuseRecipientWithHint(c, err, lang.New("To write to another user: /%s NAME TEXT", c.command.Name),
			func(name string) string { return c.Lang.Text("/%s %s TEXT", c.command.Name, name) })
	}
	m.Text = words.KeepIndent(c.Args, text)
	m.Form = c.Form
	return c.toOutcome(c.SendDirectMessage(owned, m))
}

// refuseRecipientWithHint converts a failed recipient lookup to a refusal that suggests what to type instead. The
// self parameter is the hint for users who address themselves. If a similar nickname exists, the command callback
// builds the suggested command line.
func refuseRecipientWithHint(c Call, err error, self *lang.Phrase, command func(name string) string) Outcome {
	r := chat.AsRefusal(err)
	switch {
	case r.SimilarNick != "":
		r.Hint = lang.New("To write to that user: %s", command(r.SimilarNick))
	case r.Code == fsm.BadValue:
		r.Hint = self
	}
	return c.errorOutcome(r)
}

func runReply(c Call) Outcome {
	if c.Target.Picked() && c.Args != "" { // the user could mean a reply to the selected message or to the last direct message
		return c.refusef("Not sent, because /reply sends a direct message, and you have selected a message. To reply to that " +
			"message, type the text without /reply. To use /reply, press Esc first.")
	}
	to, err := c.ReplyRecipient()
	switch {
	case err != nil:
		return c.errorOutcome(err)
	case c.Args == "":
		return refuse(commandHelp(c, c.command) + "\n" + c.Lang.Text("It would go to %s now.", to.Display))
	}
	return c.toOutcome(c.SendDirectMessage(to, chat.Message{Text: c.Args, Form: c.Form}))
}

// CutReply returns the text that follows a leading "/reply ". It reports false if text does not begin with that
// command.
func CutReply(text string) (rest string, ok bool) {
	text = strings.TrimLeftFunc(text, words.IsSpace)
	end := strings.IndexFunc(text, words.IsSpace)
	if end < 0 || Parse(text[:end]).command.Name != "reply" {
		return "", false
	}
	_, size := utf8.DecodeRuneInString(text[end:])
	return text[end+size:], true
}

// ReplyAddress returns the "/msg NAME " prefix that "/reply " expands to, or "" if /reply would be refused.
func ReplyAddress(c Call) string {
	to, err := c.ReplyRecipient()
	if err != nil || c.Target.Picked() {
		return ""
	}
	return "/msg " + to.Display + " "
}

// listConversations returns the direct conversations of an identity.
func listConversations(st *fsm.State, who id.Identity) (places []string) {
	for _, place := range st.Rooms().Reads(who) {
		if _, _, private := room.Partners(place); private {
			places = append(places, place)
		}
	}
	return places
}

func runSlashQuery(c Call) Outcome {
	switch {
	case len(c.words) > 1:
		return c.refusef("/query takes one nickname and no text. To write to that user: /msg %s TEXT", texts.Shorten(c.words[0]))
	case c.Args != "":
		return openConversation(c, c.Args)
	case c.PartnerNick == "":
		return refuseWithUsage(c)
	}
	return returnToRoom(c)
}

// openConversation switches to the direct conversation with the owner of a nickname.
func openConversation(c Call, typed string) Outcome {
	there, err := c.ResolveConversation(typed)
	switch {
	case err != nil:
		return refuseRecipientWithHint(c, err, lang.New("To talk to another user: /query NAME"), func(name string) string { return "/query " + name })
	case there.Place == c.Place:
		return c.answerf("You are already in the DM with %s. /query goes back to %s.", there.PartnerNick, c.Room)
	}
	return Outcome{Go: there.Place, PartnerNick: there.PartnerNick}
}

// returnToRoom switches from a conversation back to the previous room. If the user is no longer a member of that
// room, it selects another room.
func returnToRoom(c Call) Outcome {
	to, in := c.Room, false
	c.View(func(st *fsm.State) {
		in = st.Rooms().In(to, c.Who)
		if !in {
			to = fallbackRoom(st.Rooms().OfUser(c.Who))
			in = st.Rooms().In(to, c.Who)
		}
	})
	if in {
		return Outcome{Go: to}
	}
	return Outcome{Go: to, Command: chat.JoinCommand(to).By}
}

// Alone returns the banner of a direct conversation, which names the partner and states whether they are connected.
func Alone(c Call) string {
	who, _ := chat.Partner(c.Place, c.Who)
	if text := c.IgnoredRecipientNote(who, c.PartnerNick); text != "" {
		return c.Lang.Text("DM with %s. %s", c.PartnerNick, text)
	}
	var connected bool
	var gone *lang.Phrase
	c.View(func(st *fsm.State) {
		connected = lookup.Connected(st, who)
		if len(st.Lease().Owned(who)) == 0 {
			gone = c.DescribeDepartedUser(st, chat.User{ID: who, Nick: c.PartnerNick})
		}
	})
	if gone != nil {
		return c.Lang.Text("DM with %s. %s", c.PartnerNick, gone)
	}
	if note := c.NoAccessNote(chat.User{ID: who, Nick: c.PartnerNick}); note != "" {
		return c.Lang.Text("DM with %s. %s", c.PartnerNick, note)
	}
	if a, ok := c.CurrentAbsence(who); ok {
		return c.Lang.Text("DM with %s, who is %s.", c.PartnerNick, a.TextWithReason())
	}
	if connected {
		return c.Lang.Text("DM with %s, who is connected.", c.PartnerNick)
	}
	return c.Lang.Text("DM with %s, who is offline and will see it at the next login.", c.PartnerNick)
}
