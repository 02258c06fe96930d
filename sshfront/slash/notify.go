package slash

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/words"
)

const (
	maxKeywords   = 10 // limited because each of the user's terminals scans every message once per keyword
	notifyTestArg = "test"
)

func notifyCommand() Command {
	return Command{
		Name: "notify", Usage: "[#ROOM] [LEVEL]", MaxWords: 2,
		NeedsPlace: func(args string) bool {
			_, isLevel := parseNotifyLevel(foldWidth(args))
			return isLevel
		},
		Reads: hasNoArgs,
		Help: "choose which messages of this room, or of ROOM, are counted as unread and ring the bell, on all your terminals. " +
			"LEVEL is all, mentions or nothing. Without arguments, list your rooms. /notify test tries notifications on the desktop and the phone. " +
			"See also /set keywords, /set desktop, /set push and /set title",
		Run:      runNotify,
		Complete: completeNotify,
		Synonyms: []string{"notifications", "highlight", "hilight", "keywords"},
	}
}

func notifyLevels() []profile.Notify {
	return []profile.Notify{profile.NotifyAll, profile.NotifyMentions, profile.NotifyNothing}
}

func notifyLevelNames() (names []string) {
	for _, level := range notifyLevels() {
		names = append(names, level.String())
	}
	return names
}

// parseNotifyLevel parses the name of a notification level or one of its aliases.
func parseNotifyLevel(typed string) (profile.Notify, bool) {
	switch strings.ToLower(typed) {
	case "all", "on", defaultValue:
		return profile.NotifyAll, true
	case "mentions", "mention":
		return profile.NotifyMentions, true
	case "nothing", "none", "off":
		return profile.NotifyNothing, true
	}
	return 0, false
}

func runNotify(c Call) Outcome {
	if c.Args == "" {
		return answer(listRoomsByNotifyLevel(c))
	}
	if strings.EqualFold(c.Args, notifyTestArg) {
		return Outcome{TryDesktop: true}
	}
	args := c.words
	if len(args) == 2 && strings.HasPrefix(args[1], "#") {
		slices.Reverse(args)
	}
	typed := args[len(args)-1]
	level, sets := parseNotifyLevel(typed)
	name, errText := c.Place, ""
	switch {
	case !sets && (len(args) == 2 || !strings.HasPrefix(typed, "#")):
		return c.refusef("The notification level of a room can be %s, not %s.", texts.JoinWithOr(c.Lang, notifyLevelNames()), texts.Shorten(typed))
	case !sets || len(args) == 2:
		name, errText = resolveJoinedRoom(c, args[0])
	case c.PartnerNick != "":
		errText = c.Lang.Text("Only rooms have a notification level: /notify #ROOM %s. To get nothing from %s: /ignore %s", level.String(), c.PartnerNick, c.PartnerNick)
	}
	if errText != "" {
		return refuse(errText)
	}
	if !sets {
		c.View(func(st *fsm.State) { level = st.Profiles().OfUser(c.Who).Notify(name) })
		return answer(describeNotifyLevel(c, name, level))
	}
	return Outcome{Command: fsm.SetNotify{Room: name, Level: level}.By, Note: func() string { return describeNotifyLevel(c, name, level) }}
}

func describeNotifyLevel(c Call, name string, level profile.Notify) string {
	switch level {
	case profile.NotifyMentions:
		return c.Lang.Text("In %s, only messages that mention you are counted and ring.", name)
	case profile.NotifyNothing:
		return c.Lang.Text("In %s, no message is counted or rings, not even one that mentions you.", name)
	}
	return c.Lang.Text("In %s, all messages are counted, and those that mention you are shown wherever you look.", name)
}

// listRoomsByNotifyLevel lists the user's rooms, with one row for each notification level in use.
func listRoomsByNotifyLevel(c Call) string {
	var rooms [profile.NotifyNothing + 1][]string
	c.View(func(st *fsm.State) {
		prefs := st.Profiles().OfUser(c.Who)
		for _, name := range st.Rooms().OfUser(c.Who) {
			rooms[prefs.Notify(name)] = append(rooms[prefs.Notify(name)], name)
		}
	})
	list := ""
	for _, level := range notifyLevels() {
		if len(rooms[level]) > 0 {
			list += wrapItems(c.Width, valueColumn, padColumn(level.String(), valueColumn), rooms[level], " ") + "\n"
		}
	}
	return list + c.wrapText(c.Lang.Text("To change the notification level of a room: /notify #ROOM all, mentions or nothing"))
}

func completeNotify(c Call, before, word string) []string {
	if before == "" && strings.HasPrefix(word, "#") {
		return completeOwnRoom(c, before, word)
	}
	return filterByPrefix(notifyLevelNames(), word)
}

// suggestNotifyCommand returns a hint about /notify if the user passes a room to /mute, /ignore, /unmute or
// /unignore. Otherwise it returns "".
func suggestNotifyCommand(c Call, args string) string {
	word, rest := cutWord(args)
	if rest != "" || !strings.HasPrefix(word, "#") {
		return ""
	}
	switch name, err := chat.ParseRoom(word); {
	case err != nil:
	case c.command.Name == "mute" || c.command.Name == "ignore":
		return c.Lang.Text("/%s is for users. To silence a room for yourself: /notify %s mentions, or /notify %s nothing", c.command.Name, name, name)
	case c.command.Name == "unmute" || c.command.Name == "unignore":
		return c.Lang.Text("/%s is for users. To have all messages of a room counted again: /notify %s all", c.command.Name, name)
	}
	return ""
}

// parseKeywords parses a value for the "keywords" setting. It returns the normalized value or an error text.
func parseKeywords(c Call, typed string) (value, errText string) {
	if _, err := amount.Switch(typed); err == nil || slices.Contains([]string{"none", "nothing", "clear", "reset", "default", "无"}, strings.ToLower(typed)) {
		return "", c.Lang.Text(`To have this word as a keyword: /set keywords "%s". To remove all keywords: /set keywords -`, typed)
	}
	items := strings.FieldsFunc(typed, func(r rune) bool { return strings.ContainsRune(",，、;；", r) })
	if len(items) == 1 { // split on spaces only if there are no commas
		items = splitWords(items[0])
	} else {
		for i, item := range items {
			items[i] = strings.Join(splitWords(item), " ")
		}
	}
	var list []string
	for _, word := range items {
		word = strings.TrimPrefix(word, "@")
		switch {
		case strings.ContainsFunc(word, words.IsSpace):
			return "", c.Lang.Text("A keyword is one word, and %s is several.", texts.Shorten(word))
		case strings.ContainsAny(word, "*＊"):
			return "", c.Lang.Text("A keyword is a whole word, and %s is a pattern. Write each form of the word.", texts.Shorten(word))
		case word != "" && !slices.ContainsFunc(list, func(w string) bool { return strings.EqualFold(w, word) }):
			list = append(list, word)
		}
		if len(list) > maxKeywords {
			return "", c.Lang.Text("You can have at most %s.", lang.Count(maxKeywords, "keyword"))
		}
	}
	return strings.Join(list, " "), ""
}

// describeNotificationSetting explains the effect of a notification setting's value. It returns "" for other
// settings.
func describeNotificationSetting(c Call, name profile.Name, value string) string {
	switch string(name) + " " + value {
	case "keywords ":
		return c.Lang.Text("no keywords count as mentions of you")
	case "desktop off":
		return c.Lang.Text("your desktop shows no notifications")
	case "desktop on":
		return c.Lang.Text("your terminal is asked to show mentions and direct messages on the desktop. To try it: /notify test")
	case "desktop osc9":
		return c.Lang.Text("notifications in the form of iTerm2")
	case "desktop osc99":
		return c.Lang.Text("notifications in the form of kitty")
	case "desktop osc777":
		return c.Lang.Text("notifications in the form of WezTerm, foot and others")
	case "preview off":
		return c.Lang.Text("notifications have no text of DMs and private rooms")
	case "preview on":
		return c.Lang.Text("notifications include the text of DMs and private rooms")
	case "push off":
		return c.Lang.Text("nothing is sent to your phone")
	case "push on":
		return c.Lang.Text("your phone shows who wrote, if a mention or direct message stays unread")
	case "push text":
		return c.Lang.Text("your phone shows the text of mentions and direct messages that stay unread")
	case "title off":
		return c.Lang.Text("the title of your window stays as it is")
	case "title on":
		return c.Lang.Text("the title of your window counts mentions and direct messages")
	}
	if name == profile.Keywords {
		return c.Lang.Text("these words count as mentions of you")
	}
	return ""
}
