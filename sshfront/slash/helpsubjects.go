package slash

import (
	"strings"

	"moniker/sshfront/chat/calls"
	"moniker/sshfront/chat/texts"
)

// explainSubject returns the help on a subject, or "" if name is no subject. It also returns the name of the command that
// belongs to the subject, if there is one.
func explainSubject(c Call, name string) (text, command string) {
	name = strings.ToLower(name)
	word, isSigned := strings.CutPrefix(name, "@")
	switch {
	case name == "push", name == "ntfy", name == "推送":
		return explainPush(c), ""
	case name == "call", name == "calls", name == "all", name == "呼叫", isSigned && calls.AddressesWholeRoom(word):
		return explainCalls(c), "call"
	}
	return "", ""
}

func explainCalls(c Call) string {
	return c.wrapText(c.Lang.Text("@all in a message calls the room. Members with push get it on their phone within a minute. "+
		"You are told whom to phone, also if pushes fail, and /rollcall shows who has answered.")) + "\n" +
		c.wrapText(c.Lang.Text("To answer a call, write in its room or in the room that it names, or send the caller a DM. "+
			"@here alerts only connected members. See also /help push"))
}

func explainPush(c Call) string {
	text := c.wrapText(c.Lang.Text("Push sends calls to your phone with the highest priority, and mentions and DMs if they stay unread. "+
		"Install the ntfy app, open it and allow notifications. Type /set push on, and subscribe to the address that you get. "+
		"Then lock your phone and type /notify test.")) + "\n" +
		c.wrapText(c.Lang.Text("/set push shows the address again, /set push text adds the text of messages, and /set push off ends it. See also /help call."))
	if c.PushURL == "" {
		text += "\n" + c.wrapText(texts.NoPush(c.Lang, c.Node))
	}
	return text
}
