package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
)

const (
	maxKeywords = 10 // each costs every terminal of the user a pass over each message
	tryWord     = "test"
)

func notifyCommand() Command {
	return Command{
		Name: "notify", Usage: "[#ROOM] [LEVEL]", MaxWords: 2,
		NeedsPlace: func(args string) bool {
			_, isLevel := levelNamed(fold(args))
			return isLevel
		},
		Reads: bare,
		Help: "choose which messages of this room, or of ROOM, are counted and ring, on all your terminals. LEVEL is all, " +
			"mentions or nothing. Without arguments, list your rooms. /notify test tries notifications on the desktop. See also /set keywords, " +
			"/set desktop and /set title",
		Run:      notify,
		Complete: completeNotify,
		Synonyms: []string{"notifications", "highlight", "hilight", "keywords"},
	}
}

func levels() []profile.Notify {
	return []profile.Notify{profile.NotifyAll, profile.NotifyMentions, profile.NotifyNothing}
}

func levelNames() (names []string) {
	for _, level := range levels() {
		names = append(names, level.String())
	}
	return names
}

// levelNamed returns a level by its name or by another word for it.
func levelNamed(typed string) (profile.Notify, bool) {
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

func notify(c Call) Outcome {
	if c.Args == "" {
		return answer(listLevels(c))
	}
	if strings.EqualFold(c.Args, tryWord) {
		return Outcome{TryDesktop: true}
	}
	args := c.words
	if len(args) == 2 && strings.HasPrefix(args[1], "#") {
		slices.Reverse(args)
	}
	typed := args[len(args)-1]
	level, sets := levelNamed(typed)
	name, why := c.Place, ""
	switch {
	case !sets && (len(args) == 2 || !strings.HasPrefix(typed, "#")):
		return c.refusef("The level of a room can be %s, not %s.", texts.OneOf(c.Lang, levelNames()), texts.Shorten(typed))
	case !sets || len(args) == 2:
		name, why = ownRoom(c, args[0])
	case c.With != "":
		why = c.Lang.Text("Only rooms have a level: /notify #ROOM %s. To get nothing from %s: /ignore %s", level.String(), c.With, c.With)
	}
	if why != "" {
		return refuse(why)
	}
	if !sets {
		c.View(func(st *fsm.State) { level = st.Profiles().Of(c.Who).Notify(name) })
		return answer(explainLevel(c, name, level))
	}
	return Outcome{Propose: fsm.SetNotify{Room: name, Level: level}.By, Done: func() string { return explainLevel(c, name, level) }}
}

func explainLevel(c Call, name string, level profile.Notify) string {
	switch level {
	case profile.NotifyMentions:
		return c.Lang.Text("In %s, only messages that mention you are counted and ring.", name)
	case profile.NotifyNothing:
		return c.Lang.Text("In %s, no message is counted or rings, not even one that mentions you.", name)
	}
	return c.Lang.Text("In %s, all messages are counted, and those that mention you are shown wherever you look.", name)
}

// listLevels returns a row of rooms for each level that one has.
func listLevels(c Call) string {
	var rooms [profile.NotifyNothing + 1][]string
	c.View(func(st *fsm.State) {
		prefs := st.Profiles().Of(c.Who)
		for _, name := range st.Rooms().Of(c.Who) {
			rooms[prefs.Notify(name)] = append(rooms[prefs.Notify(name)], name)
		}
	})
	list := ""
	for _, level := range levels() {
		if len(rooms[level]) > 0 {
			list += flow(c.Width, valueColumn, pad(level.String(), valueColumn), rooms[level], " ") + "\n"
		}
	}
	return list + c.sentence(c.Lang.Text("To change the level of a room: /notify #ROOM all, mentions or nothing"))
}

func completeNotify(c Call, before, word string) []string {
	if before == "" && strings.HasPrefix(word, "#") {
		return completeOwnRoom(c, before, word)
	}
	return withPrefix(levelNames(), word)
}

// pointToNotify returns the answer to a user who tries to silence a room with a command for users, or "".
func pointToNotify(c Call, args string) string {
	word, rest := cutWord(args)
	if rest != "" || !strings.HasPrefix(word, "#") {
		return ""
	}
	switch name, err := ops.ParseRoom(word); {
	case err != nil:
	case c.command.Name == "mute" || c.command.Name == "ignore":
		return c.Lang.Text("/%s is for users. To silence a room for yourself: /notify %s mentions, or /notify %s nothing", c.command.Name, name, name)
	case c.command.Name == "unmute" || c.command.Name == "unignore":
		return c.Lang.Text("/%s is for users. To have all messages of a room counted again: /notify %s all", c.command.Name, name)
	}
	return ""
}

// parseKeywords returns the value of the setting keywords, or says what is wrong with it.
func parseKeywords(c Call, typed string) (value, why string) {
	if _, err := amount.Switch(typed); err == nil || slices.Contains([]string{"none", "nothing", "clear", "reset", "default", "无"}, strings.ToLower(typed)) {
		return "", c.Lang.Text(`To have this word as a keyword: /set keywords "%s". To remove all keywords: /set keywords -`, typed)
	}
	items := strings.FieldsFunc(typed, func(r rune) bool { return strings.ContainsRune(",，、;；", r) })
	if len(items) == 1 { // blanks separate keywords only if commas do not
		items = allWords(items[0])
	} else {
		for i, item := range items {
			items[i] = strings.Join(allWords(item), " ")
		}
	}
	var list []string
	for _, word := range items {
		word = strings.TrimPrefix(word, "@")
		switch {
		case strings.ContainsFunc(word, words.IsBlank):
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

// meaningOfNotifying is meaningOf for the settings of notifications. It returns "" for others.
func meaningOfNotifying(c Call, name profile.Name, value string) string {
	switch string(name) + " " + value {
	case "keywords ":
		return c.Lang.Text("no further words count as your name does")
	case "desktop off":
		return c.Lang.Text("your desktop shows no notifications")
	case "desktop on":
		return c.Lang.Text("your terminal is asked to show mentions and private messages on the desktop. To try it: /notify test")
	case "desktop osc9":
		return c.Lang.Text("notifications in the form of iTerm2")
	case "desktop osc99":
		return c.Lang.Text("notifications in the form of kitty")
	case "desktop osc777":
		return c.Lang.Text("notifications in the form of WezTerm, foot and others")
	case "preview off":
		return c.Lang.Text("notifications have no text of conversations and private rooms")
	case "preview on":
		return c.Lang.Text("notifications have private text, too")
	case "title off":
		return c.Lang.Text("the title of your window stays as it is")
	case "title on":
		return c.Lang.Text("the title of your window counts mentions and private messages")
	}
	if name == profile.Keywords {
		return c.Lang.Text("these words count as your name does")
	}
	return ""
}
