package chat

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/keycode"
	"moniker/sshfront/lang"
)

// Call is a command as a user typed it, and what commands need to know about the user.
type Call struct {
	Args  string // what follows the command's name, without blanks around it
	Lang  lang.Lang
	Who   id.Identity
	Key   id.Fingerprint // the key by which the user logged in
	Nick  lease.Nick
	Place string                 // the room or conversation that the user looks at
	Room  string                 // Place, or the room to which the user returns from a conversation
	With  string                 // the partner's name in the prompt; empty in a room
	Focus bool                   // the user is shown only what happens in Place
	View  func(func(*fsm.State)) // calls a function with the state under a read lock; it copies what it keeps
	Width int                    // cells of the user's terminal; 0 means that there is none, and nothing is laid out
	Clock func(id.Wall) string   // formats a time for the user; nil means UTC, as 15:04
	Wrote Wrote                  // the last private message that this session was shown

	Person bool // a person is here, who is asked before messages are destroyed or shown to more people

	// Seen returns up to which event this terminal has shown a place. It may be nil.
	Seen func(place string) id.Event
	// Read returns up to which event a place was read at this terminal, which the state learns later. Nil means Seen.
	Read func(place string) id.Event

	Now      time.Time      // in the user's time zone
	Searched *search.Recall // the last search at this terminal; nil if there was none
	Bookmark *Bookmark      // the last one of an Outcome at this terminal; may be nil

	Form fsm.Form // of the message that is posted

	Target  Target   // of the line
	Sent    id.Event // the last message that this terminal has sent
	Deleted id.Event // the last deletion in Place that another session has made

	// What the session knows of the user's other places. The functions may be nil.
	NextUnread func() (place, with string) // returns the first unread place, or ""
	Drafts     func() []string             // returns the titles of the places in which a draft waits
	Round      string                      // the place from which /next has begun to go through the unread ones
	Warned     string                      // as in the Outcome of the line before

	// What the node knows beyond the state.
	Archive past.Archive // nil if there is none; commands read it through past
	Self    string       // the node's own name
	Leader  string       // the leader's name; empty while none is known
	Trouble string       // why the state may be out of date: "n1 has no majority for 12 s"; else empty

	HostKeys HostKeys // of the user's connection

	command Command  // the one that runs
	words   []string // of Args, unless the command has free text
}

// past returns the reader of the user's old messages.
func (c Call) past() past.Reader { return past.Reader{View: c.View, Archive: c.Archive, Who: c.Who} }

// Outcome is what the caller has to do. Fields that do not apply are zero.
type Outcome struct {
	Answer  string                                 // shown to the user only
	Refused bool                                   // nothing is done, and Answer says why
	Returns bool                                   // the refused line goes back to the prompt, because its audience is in doubt
	Shown   []Said                                 // messages to show before Answer
	Bold    []string                               // words that are bold in Shown
	Search  *search.Recall                         // the search that Shown belongs to
	Raw     *history.Message                       // a message to show as it was typed
	Draft   string                                 // text for the prompt
	Pick    id.Event                               // the message that Draft edits, or that is picked in Go
	Take    *lease.Nick                            // the name that the session should have
	Propose func(id.Session, id.Token) fsm.Command // returns the command to replicate
	Repeat  bool                                   // propose it again until it is refused because nothing is left
	Go      string                                 // the place to switch to, once what is proposed is accepted
	With    string                                 // the partner in Go, or the partner's present name; empty for a room, or if it is as before
	Focus   Focus                                  // how the user's focus changes
	Done    func() string                          // called once what is proposed is accepted; returns what to show the user, if anything
	Code    keycode.Code                           // a code to redeem for the key by which the user logged in
	Warned  string                                 // what the user was warned of, and can confirm with the next line
	Quit    bool                                   // end the session
	GiveUp  bool                                   // give up its name as well

	Bookmark *Bookmark // for the next page of Shown

	ListUnread bool // go on to list the unread messages for the user that Shown has not reached
	TryDesktop bool // send a notification in each form that terminals know

	// See ops.Change.
	audit  func() string
	then   func() (ops.Change, error)
	undone string
}

// Said is a message and the place where it was said.
type Said = past.Said

// Command is an entry in the table of commands.
type Command struct {
	Name  string // without the slash
	Usage string // the arguments; empty if there are none
	Help  string // one or two sentences, without a full stop at the end; {limit.text} stands for that setting's value
	Run   func(Call) Outcome

	// HelpIfRegistering replaces Help while the cluster registers names at login, unless it is empty.
	HelpIfRegistering string

	// FreeText keeps the arguments as they were typed, because they end in text. The command takes the
	// words before it with cutWord. Other commands get words, without quotes and full-width signs.
	FreeText bool

	// MaxWords is how many words a command without free text takes, if that is more than one. A line
	// with more is refused, so that no word is dropped.
	MaxWords int

	// Complete returns what word may become, the best first. before is the text between
	// the command's name and word. nil completes nothing.
	Complete func(c Call, before, word string) []string

	// Posts reports whether the command, with these arguments, writes or changes a message.
	// Such a line waits for its turn and goes back to its author if it cannot be sent. It is
	// not shown as typed, because the author sees the message. nil means that it never does.
	Posts func(args string) bool

	// Reads reports whether the command, with these arguments, only shows something. Such a line
	// does not count as talk. nil means that it never does.
	Reads func(args string) bool

	// NeedsPlace reports whether the command, with these arguments, depends on the place that the user looks at. If it
	// is nil, the next three fields decide. Otherwise the command reads the name of a room itself.
	NeedsPlace func(args string) bool

	OfRoom  bool // it acts on the room that the user looks at, which the first word may name, as in IRC
	Here    bool // what it posts goes to the place that the user looks at
	Points  bool // it acts on the picked message
	Moves   bool // it takes the user to another place
	Private bool // its arguments are private text or a secret, so no bot may offer a similar name

	// Also are names that other chat programs have for the command, with the same arguments. They
	// work, too.
	Also []string

	// Synonyms are such names with other arguments, or with other meanings elsewhere. They only
	// serve to name the right command to users who type them.
	Synonyms []string

	ofExpiry bool // its help says when the user's name expires
}

// anyWords is the MaxWords of a command that refuses surplus words itself.
const anyWords = math.MaxInt

// topic is a group of commands in /help.
type topic struct {
	name     *lang.Phrase
	commands []Command
}

// topics returns all commands, in the order in which /help lists them.
func topics() []topic {
	return []topic{
		{lang.New("talk"), messageCommands()},
		{lang.New("rooms"), roomCommands()},
		{lang.New("people"), peopleCommands()},
		{lang.New("you"), accountCommands()},
		{lang.New("find"), findCommands()},
		{lang.New("manage"), ofRoom(moderationCommands())},
	}
}

// ofRoom sets OfRoom in all commands.
func ofRoom(all []Command) []Command {
	for i := range all {
		all[i].OfRoom = true
	}
	return all
}

// Commands returns all commands, in the order in which /help lists them.
func Commands() (all []Command) {
	for _, t := range topics() {
		all = append(all, t.commands...)
	}
	return all
}

// Line is a line as a user entered it. Parse makes it, once for each line.
type Line struct {
	Typed   string   // as it was entered
	Text    string   // the message; for a slash command, the whole line
	Command bool     // it is a slash command
	ID      string   // by which the cluster knows a message, so that a repeat is not sent twice; may be empty
	Form    fsm.Form // of the message
	Target  Target
	Key     string // if the line stands for a key: see ParseKey
	Draft   string // what the prompt had then

	name, args string
	known      bool // there is a command of this name
	indented   bool // blanks are before the slash
	command    Command
}

// Parse parses a line that was typed. A line that begins with two slashes is a message that begins
// with one. After blanks, a slash begins a command only if the name of one follows.
func Parse(typed string) Line { return parseLine(typed, false) }

// ParsePasted parses a line that begins with pasted text. Code and paths begin with slashes, too,
// so it is a command only if its first word is one, of the server or of a bot.
func ParsePasted(c Call, text string) Line {
	l := parseLine(text, true)
	if l.Command || !strings.HasPrefix(withSlash(l.Text), "/") || strings.Contains(text, "\n") {
		return l
	}
	name, _ := parse(text)
	if _, is := offered(c, name); is {
		return Parse(text)
	}
	l.Typed = "/" + l.Text // this says the same if the user enters it again
	return l
}

// Message returns the line that says a text, whatever it begins with.
func Message(text string) Line {
	l := Line{Typed: text, Text: text}
	if parsed := Parse(text); parsed.Command || parsed.Text != text {
		l.Typed = "/" + text // this says the same if the user enters it again
	}
	return l
}

// FormOf returns how a line is drawn. Several rows without a code fence are usually pasted code, also
// when they come from the history or a draft, and markup would take signs out of it.
func FormOf(typed string) fsm.Form {
	if strings.Contains(typed, "\n") && !strings.Contains(typed, "```") {
		return fsm.Verbatim
	}
	return fsm.Markdown
}

func parseLine(typed string, pasted bool) Line {
	if rest := strings.TrimLeftFunc(typed, words.IsBlank); rest != typed {
		return parseIndented(typed, rest)
	}
	l := Line{Typed: typed, Text: withSlash(typed), Form: FormOf(typed)}
	slashes := len(l.Text) - len(strings.TrimLeft(l.Text, "/"))
	switch {
	case slashes == 0:
	case slashes == 1 && isCommandWithoutSlash(l.Text[1:]): // one more slash makes text of that, too
		l.Text = l.Text[1:]
	case (pasted || strings.Contains(typed, "\n")) && !isMeant(l.Text[slashes-1:]):
		l.Text = typed
	case slashes > 1:
		l.Text = l.Text[1:]
	default:
		l.Command = true
		l.name, l.args = parse(l.Text)
		l.command, l.known = find(l.name)
	}
	return l
}

// isCommandWithoutSlash reports whether a text that begins with blanks or a full-width sign is a command.
func isCommandWithoutSlash(text string) bool {
	name, _ := parse(strings.TrimLeftFunc(text, words.IsBlank))
	return name != "" && Parse(text).Command
}

// parseIndented parses a line that has blanks before rest. It is text, such as code or a path, unless
// it names a command. Of several lines, only a private command is one.
func parseIndented(typed, rest string) Line {
	l := parseLine(rest, true)
	if !l.Command || (strings.Contains(rest, "\n") && l.known && !l.command.Private) {
		return Line{Typed: typed, Text: typed, Form: FormOf(typed)}
	}
	l.Typed, l.indented = typed, strings.ContainsFunc(typed[:len(typed)-len(rest)], unicode.IsSpace)
	return l
}

// isMeant reports whether a text that begins with a slash is meant as a command, although it was
// pasted or has several lines. Of several lines, only a command that takes text is one. What may be
// a mistyped /msg, /reply or /query counts, so that a private message is not shown to a room.
func isMeant(text string) bool {
	name, _ := parse(text)
	cmd, known := find(name)
	if !known {
		return mayBePrivate(name)
	}
	parting := cmd.Name == "quit" || cmd.Name == "part" // their text goes nowhere
	return (cmd.FreeText && !parting) || cmd.Name == "key" || !strings.Contains(text, "\n")
}

// Says reports whether the line writes or changes a message: it is text, or a command such
// as /me with a text. Such a line waits for its turn, goes back to its author if it cannot
// be sent, and is seen once it is committed. Other commands run at once.
func (l Line) Says() bool {
	return !l.Command || (l.command.Posts != nil && l.command.Posts(l.args))
}

// BuiltIn reports whether the line is a command of the server.
func (l Line) BuiltIn() bool { return l.known }

// Posts reports whether the line writes a new message.
func (l Line) Posts() bool { return l.Says() && !l.command.Points }

// Reads reports whether the line is a command that only shows something.
func (l Line) Reads() bool { return l.command.Reads != nil && l.command.Reads(l.args) }

// Plain reports whether the line is a message for the place where its author is.
func (l Line) Plain() bool { return !l.Command || l.command.Here }

// NeedsPlace reports whether the line means something else in another place. An unknown command may be one of a bot there.
func (l Line) NeedsPlace() bool {
	cmd := l.command
	switch {
	case cmd.NeedsPlace != nil:
		return cmd.NeedsPlace(l.args)
	case !l.known:
		return !l.Moves() && !l.Private()
	}
	return cmd.Here || cmd.OfRoom || (cmd.Points && mark(l.args) == 0)
}

// Private reports whether the line has text for one user, also if the name of its command is mistyped.
func (l Line) Private() bool { return l.Address() != "" }

// Address returns the beginning of a line with private text, such as "/msg bob ". It is "" for other lines.
func (l Line) Address() string {
	meant := l.command.Name
	if l.Command && !l.known {
		near, _ := words.TypoOf(l.name, []string{"msg", "reply"})
		other, _ := synonym(l.name)
		meant = cmp.Or(near, other)
	}
	to, text := cutWord(l.args)
	switch {
	case meant == "reply":
		return "/" + l.name + " "
	case text != "" && (meant == "msg" || habitOf(l.name).private):
		return "/" + l.name + " " + to + " "
	}
	return ""
}

// Moves reports whether the line takes its author to another place. What is typed after it
// is meant for that place, also if the name of the command is mistyped.
func (l Line) Moves() bool {
	switch {
	case l.command.Name == "msg": // without a text it is /query
		return l.args != "" && !l.Says()
	case l.command.Name == "private":
		return !namesNoRoom(l.args)
	case l.command.Name == "focus":
		_, notSwitch := amount.Switch(cmp.Or(l.args, "on"))
		return notSwitch != nil
	case !l.Command || l.known:
		return l.command.Moves
	}
	meant, ok := synonym(l.name)
	if !ok {
		meant, _ = words.TypoOf(l.name, []string{"join", "query"})
	}
	cmd, _ := find(meant)
	return cmd.Moves
}

// Run runs a line that is a slash command. It sets c.Args.
func (l Line) Run(c Call) Outcome {
	if !l.known {
		if o, is := offered(c, l.name); is {
			if err := c.actor().CheckNoCode(l.args); err != nil {
				return c.refused(err)
			}
			return o.call(c, l.name, l.args)
		}
		if why := withheld(c, l.name); why != "" {
			return refuse(why)
		}
		return c.refusef("%s To send it as a message, type two slashes: /%s", unknown(c, l.name), texts.Shorten(l.Text))
	}
	cmd, args := l.command, l.args
	if cmd.Name != "key" {
		if err := c.actor().CheckNoCode(args); err != nil {
			return c.refused(err)
		}
	}
	if l.indented && !cmd.Private { // in other chats, a blank makes text of a command
		return c.refusef("Not done and not sent: there is a blank before /%s. To run it, remove the blank. To send it as a message, type two slashes: /%s",
			l.name, texts.Shorten(l.Text))
	}
	if cmd.Name == "quit" && args != "" && !strings.EqualFold(l.name, "quit") { // /logout and /exit are paths, too
		return c.refusef("/%s takes no arguments. To send it as a message, type two slashes: /%s", l.name, texts.Shorten(l.Text))
	}
	c.command = cmd
	c.Form = l.Form
	c.Target = l.Target
	if text, is := strings.CutPrefix(l.Text, EditPrefix); is && l.Target.Whole && args != "" {
		args = text // code keeps its indent
	}
	if why := c.setArgs(args); why != "" {
		return refuse(why)
	}
	return cmd.Run(c)
}

// setArgs sets Args and words, or says why the command cannot take the arguments.
func (c *Call) setArgs(args string) (why string) {
	cmd := c.command
	why = pointToNotify(*c, args)
	if why != "" {
		return why
	}
	if word, rest := cutWord(args); cmd.OfRoom && cmd.NeedsPlace == nil && strings.HasPrefix(word, "#") {
		name, err := ops.ParseRoom(word)
		switch {
		case err != nil:
			return c.Lang.Error(err)
		case name != c.Place:
			return otherRoom(*c, name)
		}
		args = rest
	}
	c.Args = args
	if cmd.FreeText {
		return ""
	}
	c.words = allWords(args)
	c.Args = strings.Join(c.words, " ")
	switch limit := max(cmd.MaxWords, 1); {
	case cmd.Usage == "" && len(c.words) > 0:
		why = c.Lang.Text("/%s takes no arguments.", cmd.Name)
	case slices.Contains(c.words, ""):
		why = c.Lang.Text("There is nothing between the quotes.")
	case len(c.words) > limit:
		why = c.Lang.Text("/%s takes at most %s. Left over: %s", cmd.Name, lang.Count(limit, "word"), texts.Shorten(strings.Join(c.words[limit:], " ")))
	default:
		return ""
	}
	return why + "\n" + explain(*c, cmd)
}

// otherRoom says that a command cannot act on a room that the user does not look at.
func otherRoom(c Call, name string) string {
	return c.Lang.Text("/%s acts on the room that you look at. To use it in %s, go there first: /join %s", c.command.Name, name, name)
}

// onOrOff reads the argument of a command that turns something on if it has none.
func onOrOff(c Call) (on bool, why string) {
	on, err := amount.Switch(cmp.Or(c.Args, "on"))
	if err != nil {
		return false, c.Lang.Text("%s.", err) + "\n" + explain(c, c.command)
	}
	return on, ""
}

// find returns the command with a name, in upper or lower case.
func find(name string) (Command, bool) {
	for _, t := range topics() {
		for _, cmd := range t.commands {
			if strings.EqualFold(cmd.Name, name) || slices.Contains(cmd.Also, strings.ToLower(name)) {
				return cmd, true
			}
		}
	}
	return Command{}, false
}

// usage refuses a command that lacks an argument, and explains it.
func usage(c Call) Outcome { return refuse(explain(c, c.command)) }

func answer(text string) Outcome { return Outcome{Answer: text} }

// answerf answers with a text in the user's language.
func (c Call) answerf(format string, args ...any) Outcome {
	return answer(c.Lang.Text(format, args...))
}

func refuse(text string) Outcome { return Outcome{Answer: text, Refused: true} }

// refusef refuses with a text in the user's language.
func (c Call) refusef(format string, args ...any) Outcome {
	return refuse(c.Lang.Text(format, args...))
}

// hasText reports whether a command that posts its arguments has some.
func hasText(args string) bool { return args != "" }

// namesNoRoom reports whether no argument is a room.
func namesNoRoom(args string) bool {
	return !slices.ContainsFunc(allWords(args), func(word string) bool { return startsWith(word, "#") })
}

// always is the Reads of a command that only shows something, whatever its arguments.
func always(string) bool { return true }

// bare is the Reads of a command that only shows something if it has no arguments.
func bare(args string) bool { return args == "" }

// clock formats a time for the user.
func (c Call) clock(w id.Wall) string {
	if c.Clock == nil {
		return utc(w)
	}
	return c.Clock(w)
}

// staleNote returns a line that says that the state may be out of date; it is empty if the
// state is current.
func (c Call) staleNote() string {
	if c.Trouble == "" {
		return ""
	}
	return c.Lang.Text("%s. What %s knew before:", strings.TrimRight(c.Trouble, ".。"), c.Self) + "\n"
}

// atTerminal reports whether the user has a prompt, and sees the marks of a search.
func (c Call) atTerminal() bool { return c.Width > 0 }
