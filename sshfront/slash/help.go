package slash

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/words"
)

const (
	narrowWidth = 60 // on a terminal with fewer columns, help text starts on its own line

	maxBotCommandsListed = 50 // maximum number of bot commands in /help
	maxEdits             = 2  // maximum edit distance between a mistyped name and a suggestion
	minLenForTwoEdits    = 6  // minimum name length in bytes at which two edits are allowed; two edits would turn a shorter name into a different word
	maxLenForSuggestion  = 32 // names longer than this many bytes get no suggestion
)

func runHelp(c Call) Outcome {
	name, _ := splitCommandLine(c.Args)
	if name == "" {
		return answer(helpOverview(c))
	}
	// subcommands, as in "/help key add", are allowed
	if cmd, ok := findCommand(name); len(c.words) > 1 && (!ok || cmd.Usage == "" || strings.HasPrefix(c.words[1], "/")) {
		return c.refusef("/help explains one command at a time.")
	}
	if strings.EqualFold(name, "keys") {
		return answer(keyBindingsHelp(c))
	}
	if all := helpEntriesFor(c, name); len(all) > 0 {
		return answer(strings.Join(all, "\n"))
	}
	text, _ := unknownCommandText(c, name)
	return refuse(text)
}

// helpEntriesFor returns the help on each meaning of a name: a built-in command, a subject, and a bot's command.
func helpEntriesFor(c Call, name string) (all []string) {
	subject, commandName := explainSubject(c, name)
	if cmd, ok := findCommand(cmp.Or(commandName, name)); ok && !isTakenByBot(c, cmd) {
		all = append(all, commandHelp(c, cmd))
	}
	if subject != "" {
		all = append(all, subject)
	}
	if o, ok := findBotCommand(c, name); ok {
		all = append(all, commandHelp(c, o.helpEntry(c)))
	}
	return all
}

// keyBindingsHelp returns the list of the line editor's key bindings.
func keyBindingsHelp(c Call) string {
	const column = 13 // column where the description starts
	var rows []string
	for _, k := range keyBindings(c) {
		rows = append(rows, wrapItems(c.Width, column, padRight(column, k.key), render.Words(k.does), " "))
	}
	return strings.Join(rows, "\n")
}

// commonCommands are the commands that /help lists first, because a new user needs them.
var commonCommands = []string{"/join", "/msg", "/query", "/rooms", "/names", "/history", "/search", "/nick", "/quit"}

// keyBinding describes a key of the line editor.
type keyBinding struct{ key, does string }

func keyBindings(c Call) []keyBinding {
	return []keyBinding{
		{"Enter", c.Lang.Text("sends the message. Alt-Enter and Ctrl-J begin a new line in it")},
		{"Tab", c.Lang.Text("completes a command, nickname, room or emoji. Tab again shows the next match, Shift-Tab the previous one")},
		{"Up, Down", c.Lang.Text("recall lines that you entered earlier")},
		{"PgUp, PgDn", c.Lang.Text("recall earlier lines that contain what you typed")},
		{"Ctrl-R", c.Lang.Text("searches the lines that you entered. Ctrl-R again finds an older match. Esc ends the search")},
		{"Alt-A", c.Lang.Text("goes to the next unread room or DM, as /next does. What you were typing is kept as a draft")},
		{"Alt-1 ... -9", c.Lang.Text("go to your rooms, by their numbers in /rooms")},
		{"Alt-Up", c.Lang.Text("or Ctrl-O goes to the lowest message and selects it for a reply. Again: earlier ones. Alt-Down: later ones. Esc cancels")},
		{"Ctrl-A, -E", c.Lang.Text("go to the start and to the end of the line. Home and End do the same")},
		{"Ctrl-Left", c.Lang.Text("goes one word back, Ctrl-Right one word forward. Alt-B and Alt-F do the same")},
		{"Ctrl-W", c.Lang.Text("removes the word before the cursor, Alt-D the one after it")},
		{"Ctrl-U, -K", c.Lang.Text("remove all before the cursor, and all after it")},
		{"Ctrl-Y", c.Lang.Text("inserts what was removed last")},
		{"Ctrl-T", c.Lang.Text("swaps two characters")},
		{"Ctrl-_", c.Lang.Text("undoes the last change to the line")},
		{"Ctrl-G", c.Lang.Text("goes back to what you had typed before a search or Tab")},
		{"Ctrl-L", c.Lang.Text("clears the screen")},
		{"Ctrl-C", c.Lang.Text("discards the line")},
		{"Ctrl-D", c.Lang.Text("quits, if the line is empty")},
	}
}

// helpOverview lists the common commands, and then the commands of each topic.
func helpOverview(c Call) string {
	const column = 8 // column where the commands start
	rows := []string{c.wrapText(c.Lang.Text("Type to talk. /help COMMAND explains a command, and /help keys lists the keys. Alt-Up " +
		"selects a message to reply to. Tab completes, Ctrl-D leaves."))}
	if c.Kind.IsTerminal() {
		rows = append(rows, c.wrapText(c.Lang.Text("@all calls the room, also on phones: /help call, /help push")))
	}
	rows = append(rows, wrapItems(c.Width, column, padRight(column, c.Lang.Text("common")), commonCommands, " "))
	for _, t := range helpTopics {
		var names []string
		for _, cmd := range t.commands {
			if cmd.isOfferedTo(c) {
				names = append(names, "/"+cmd.Name)
			}
		}
		rows = append(rows, wrapItems(c.Width, column, padRight(column, t.name.In(c.Lang)), names, " "))
	}
	if bots := texts.TruncateList(c.Lang, maxBotCommandsListed, completeBotCommand(c, "")); len(bots) > 0 {
		rows = append(rows, wrapItems(c.Width, column, padRight(column, c.Lang.Text("bots")), bots, " "))
	}
	return strings.Join(rows, "\n")
}

// commandHelp returns a command's usage and help text.
func commandHelp(c Call, cmd Command) string {
	head := "/" + cmd.Name
	if cmd.Usage != "" {
		head += " " + c.Lang.Lookup(cmd.Usage)
	}
	text := cmd.Help
	if cmd.HelpIfRegistering != "" && isAutoRegistrationEnabled(c) {
		text = cmd.HelpIfRegistering
	}
	text = expandSettings(c, c.Lang.Lookup(text))
	if cmd.helpOnTeamServer != nil && isOnTeamServer(c) {
		text = cmd.helpOnTeamServer.In(c.Lang)
	}
	if cmd.helpMentionsExpiry && c.HasTeamNick() {
		text = c.Lang.Text("%s. But %s is your nickname in the team, which does not expire and cannot be given up", text, c.Nick.Display)
	}
	words := render.Words(text)
	if c.Width > 0 && c.Width < narrowWidth {
		return wrapItems(c.Width, 4, "", strings.Fields(head), " ") + "\n" + wrapItems(c.Width, 2, "  ", words, " ")
	}
	head += "   "
	return wrapItems(c.Width, displaywidth.String(head), head, words, " ")
}

// expandSettings replaces each {setting} placeholder in text with the setting's current value.
func expandSettings(c Call, text string) string {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(text, "{")
		b.WriteString(before)
		if !found {
			return b.String()
		}
		name, after, _ := strings.Cut(rest, "}")
		b.WriteString(formatClusterSetting(c, setting.Name(name)))
		text = after
	}
}

func formatClusterSetting(c Call, name setting.Name) string {
	v := fsm.QuerySetting(c.View, name)
	if d, _ := setting.Define(name); d.Unit == setting.Span {
		return texts.RoundedDuration(id.Duration(v)).In(c.Lang)
	}
	return render.Thousands(v)
}

// unknownCommandText returns the error text for an unknown command, and reports whether it has a suggestion.
func unknownCommandText(c Call, name string) (text string, suggests bool) {
	if strings.EqualFold(name, "clear") || strings.EqualFold(name, "cls") {
		return c.Lang.Text("/%s is not a command. Ctrl-L clears the screen.", name), true
	}
	if h := findIRCCommandHint(name); h.instead != nil {
		return c.Lang.Text("/%s is not a command. %s", name, h.instead), true
	}
	suggestion, ok := resolveSynonym(name)
	if !ok {
		suggestion, ok = nearestCommandName(name)
	}
	if !ok {
		return c.Lang.Text("/%s is not a command. /help lists the commands.", texts.Shorten(name)), false
	}
	return c.Lang.Text("/%s is not a command. Do you mean /%s?", texts.Shorten(name), suggestion), true
}

// ircCommandHint is the advice shown for an IRC command that has no direct equivalent. The IRC command's name is not
// reserved, so a bot may offer a command with that name.
type ircCommandHint struct {
	names   []string
	instead *lang.Phrase
	private bool // the arguments must never be posted to a room, even if the line is pasted or indented
}

// ircSwitchNames are the commands with which IRC clients switch windows. They count as a failed switch of places.
// They are not Synonyms, because that would reserve their names.
var ircSwitchNames = []string{"window", "win", "buffer"}

var ircCommandHints = []ircCommandHint{
	{[]string{"mode", "umode"}, lang.New("For +o: /op. For +b: /ban. For +q: /mute. For +i and +s: /private. For +r: /registered. /help lists the others."), false},
	{[]string{"notice", "squery"}, lang.New("To write to one user: /msg NAME TEXT"), true},
	{[]string{"nickserv", "ns", "authserv", "hostserv", "operserv", "identify", "oper", "pass"},
		lang.New("Your SSH key logs you in, so there is no password. To keep your nickname: /register"), true},
	{[]string{"chanserv", "cs"}, lang.New("The user who creates a room moderates it, with /op, /ban and the other commands under " +
		"manage in /help."), true},
	{[]string{"whowas"}, lang.New("/whois NAME also shows a user who has left, and when."), false},
	{[]string{"knock"}, lang.New("Ask a member for an /invite."), false},
	{ircSwitchNames, lang.New("To go to another room or DM: /join #ROOM or /query NAME. /rooms lists the rooms."), false},
	{[]string{"wc"}, lang.New("To leave this room or DM: /part"), false},
}

// findIRCCommandHint returns the hint for an IRC command name, or the zero value if there is none.
func findIRCCommandHint(name string) ircCommandHint {
	for _, h := range ircCommandHints {
		if slices.Contains(h.names, strings.ToLower(name)) {
			return h
		}
	}
	return ircCommandHint{}
}

// resolveSynonym returns the name of the command that lists name in its Synonyms.
func resolveSynonym(name string) (string, bool) {
	for _, cmd := range commandTable {
		if slices.Contains(cmd.Synonyms, strings.ToLower(name)) {
			return cmd.Name, true
		}
	}
	return "", false
}

// nearestCommandName returns the command name with the smallest edit distance from name. A prefix of a command name
// counts as one edit.
func nearestCommandName(name string) (string, bool) {
	name = strings.ToLower(name)
	best, least := "", maxEdits+1
	if len(name) < minLenForTwoEdits {
		least = 2
	}
	if len(name) > maxLenForSuggestion {
		return "", false
	}
	for _, cmd := range commandTable {
		edits := min(words.EditDistance(name, cmd.Name), words.EditDistance(name, strings.TrimSuffix(cmd.Name, "s")))
		if len(name) >= 2 && strings.HasPrefix(cmd.Name, name) {
			edits = min(edits, 1)
		}
		if edits < least && edits < len(cmd.Name) {
			best, least = cmd.Name, edits
		}
	}
	return best, best != ""
}
