package chat

import (
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	narrow = 60 // cells; on a narrower terminal, explanations begin in a row of their own

	botsListed  = 50 // commands of bots in /help
	maxEdits    = 2  // between a mistyped name and the one that is suggested
	longName    = 6  // bytes; in a shorter name, two edits make another word
	longestName = 32 // bytes; nothing is suggested for a longer name
)

func help(c Call) Outcome {
	name, _ := parse(c.Args)
	if name == "" {
		return answer(overview(c))
	}
	if cmd, ok := find(name); len(c.words) > 1 && (!ok || cmd.Usage == "" || strings.HasPrefix(c.words[1], "/")) { // but /help key add
		return c.refusef("/help explains one command at a time.")
	}
	if strings.EqualFold(name, "keys") {
		return answer(keys(c))
	}
	if cmd, ok := find(name); ok {
		return answer(explain(c, cmd))
	}
	if o, ok := offered(c, name); ok {
		return answer(explain(c, o.entry(c)))
	}
	return refuse(unknown(c, name))
}

// keys lists the keys of the line editor.
func keys(c Call) string {
	const column = 13 // cells before what a key does
	var rows []string
	for _, k := range [...]struct{ key, does string }{
		{"Enter", c.Lang.Text("sends the line. Alt-Enter and Ctrl-J begin a new row in it")},
		{"Tab", c.Lang.Text("completes a command, name, room or emoji. Again: the next one. Shift-Tab: the one before")},
		{"Up, Down", c.Lang.Text("show earlier lines")},
		{"PgUp, PgDn", c.Lang.Text("show earlier lines that contain what you typed")},
		{"Ctrl-R", c.Lang.Text("searches earlier lines. Again: the next older one. Esc ends the search")},
		{"Alt-A", c.Lang.Text("goes to the next unread place, as /next does. What you were typing waits in its place")},
		{"Alt-1 ... -9", c.Lang.Text("go to your rooms, by their numbers in /rooms")},
		{"Alt-Up", c.Lang.Text("picks an earlier message, Alt-Down a later one. Alt-P or Ctrl-O, and Alt-N do the same. " +
			"Text is then a reply, and /react, /edit, /delete and /raw act on it. Esc drops the pick")},
		{"Ctrl-A, -E", c.Lang.Text("go to the start and to the end. Home and End do the same")},
		{"Ctrl-Left", c.Lang.Text("goes one word back, Ctrl-Right one on. Alt-B and Alt-F do the same")},
		{"Ctrl-W", c.Lang.Text("removes the word before the cursor, Alt-D the one after it")},
		{"Ctrl-U, -K", c.Lang.Text("remove all before the cursor, and all after it")},
		{"Ctrl-Y", c.Lang.Text("inserts what was removed last")},
		{"Ctrl-T", c.Lang.Text("swaps two characters")},
		{"Ctrl-_", c.Lang.Text("takes back the last change")},
		{"Ctrl-G", c.Lang.Text("goes back to what you had typed before a search or Tab")},
		{"Ctrl-L", c.Lang.Text("clears the screen")},
		{"Ctrl-C", c.Lang.Text("drops the line")},
		{"Ctrl-D", c.Lang.Text("leaves, if the line is empty")},
	} {
		rows = append(rows, flow(c.Width, column, padTo(column, k.key), render.Words(k.does), " "))
	}
	return strings.Join(rows, "\n")
}

// overview lists the commands of each topic.
func overview(c Call) string {
	const column = 8 // cells before the commands
	rows := []string{c.sentence(c.Lang.Text("Type to talk. /help nick explains a command. Tab completes, Ctrl-D leaves."))}
	for _, t := range topics() {
		var names []string
		for _, cmd := range t.commands {
			names = append(names, "/"+cmd.Name)
		}
		rows = append(rows, flow(c.Width, column, padTo(column, t.name.In(c.Lang)), names, " "))
	}
	if bots := texts.AtMost(c.Lang, botsListed, offeredNames(c, "")); len(bots) > 0 {
		rows = append(rows, flow(c.Width, column, padTo(column, c.Lang.Text("bots")), bots, " "))
	}
	return strings.Join(rows, "\n")
}

// explain returns a command's arguments and its help.
func explain(c Call, cmd Command) string {
	head := "/" + cmd.Name
	if cmd.Usage != "" {
		head += " " + c.Lang.Lookup(cmd.Usage)
	}
	text := cmd.Help
	if cmd.HelpIfRegistering != "" && registersNames(c) {
		text = cmd.HelpIfRegistering
	}
	text = withLimits(c, c.Lang.Lookup(text))
	if cmd.ofExpiry && c.actor().HasTeamName() {
		text = c.Lang.Text("%s. But %s is your name in the team, which does not expire and cannot be given up", text, c.Nick.Display)
	}
	words := render.Words(text)
	if c.Width > 0 && c.Width < narrow {
		return head + "\n" + flow(c.Width, 2, "  ", words, " ")
	}
	head += "   "
	return flow(c.Width, displaywidth.String(head), head, words, " ")
}

// withLimits replaces each setting that text names in braces by its present value.
func withLimits(c Call, text string) string {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(text, "{")
		b.WriteString(before)
		if !found {
			return b.String()
		}
		name, after, _ := strings.Cut(rest, "}")
		b.WriteString(limit(c, setting.Name(name)))
		text = after
	}
}

func limit(c Call, name setting.Name) string {
	v := fsm.QuerySetting(c.View, name)
	if d, _ := setting.Define(name); d.Unit == setting.Span {
		return texts.Lasted(id.Duration(v)).In(c.Lang)
	}
	return render.Thousands(v)
}

// unknown says that there is no such command, and which one may be meant.
func unknown(c Call, name string) string {
	if strings.EqualFold(name, "clear") || strings.EqualFold(name, "cls") {
		return c.Lang.Text("/%s is not a command. Ctrl-L clears the screen.", name)
	}
	if h := habitOf(name); h.instead != nil {
		return c.Lang.Text("/%s is not a command. %s", name, h.instead)
	}
	meant, ok := synonym(name)
	if !ok {
		meant, ok = nearest(name)
	}
	if !ok {
		return c.Lang.Text("/%s is not a command. /help lists the commands.", texts.Shorten(name))
	}
	return c.Lang.Text("/%s is not a command. Do you mean /%s?", texts.Shorten(name), meant)
}

// habit is a command of IRC that no single command replaces. Unlike a synonym, a bot may offer its name.
type habit struct {
	names   []string
	instead *lang.Phrase
	private bool // its arguments are not for a room, even if it is pasted or indented
}

var habits = []habit{
	{[]string{"mode", "umode"}, lang.New("For +o: /op. For +b: /ban. For +q: /mute. For +i and +s: /private. For +r: /registered. /help lists the others."), false},
	{[]string{"notice"}, lang.New("To write to one user: /msg NAME TEXT"), true},
	{[]string{"nickserv", "ns", "identify", "oper"}, lang.New("Your SSH key logs you in, so there is no password. To keep your name: /register"), true},
	{[]string{"chanserv", "cs"}, lang.New("The user who creates a room runs it, with /op, /ban and the other commands under manage in /help."), true},
	{[]string{"whowas"}, lang.New("/whois NAME also shows a user who has left, and when."), false},
	{[]string{"knock"}, lang.New("Ask a member for an /invite."), false},
	{[]string{"window", "win", "buffer"}, lang.New("To go to another place: /join #ROOM or /query NAME. /rooms lists the rooms."), false},
	{[]string{"wc"}, lang.New("To leave this place: /part"), false},
}

// habitOf returns the habit with a name, or zero.
func habitOf(name string) habit {
	for _, h := range habits {
		if slices.Contains(h.names, strings.ToLower(name)) {
			return h
		}
	}
	return habit{}
}

// synonym returns the command for which other chat programs have that name.
func synonym(name string) (string, bool) {
	for _, cmd := range Commands() {
		if slices.Contains(cmd.Synonyms, strings.ToLower(name)) {
			return cmd.Name, true
		}
	}
	return "", false
}

// nearest returns the command whose name differs from name by the fewest edits. A name of
// which only the beginning was typed counts as one edit.
func nearest(name string) (string, bool) {
	name = strings.ToLower(name)
	best, least := "", maxEdits+1
	if len(name) < longName {
		least = 2
	}
	if len(name) > longestName {
		return "", false
	}
	for _, cmd := range Commands() {
		edits := min(words.Distance(name, cmd.Name), words.Distance(name, strings.TrimSuffix(cmd.Name, "s")))
		if len(name) >= 2 && strings.HasPrefix(cmd.Name, name) {
			edits = min(edits, 1)
		}
		if edits < least && edits < len(cmd.Name) {
			best, least = cmd.Name, edits
		}
	}
	return best, best != ""
}
