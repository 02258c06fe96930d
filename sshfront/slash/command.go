package slash

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/words"
)

// Call holds the arguments of one command invocation and the context of the calling user.
type Call struct {
	chat.Actor

	Args  string   // text after the command name, with surrounding spaces trimmed
	Form  fsm.Form // markup format of the message to post
	Focus bool     // focus mode is on, so the user is shown only activity in the current place
	Width int      // terminal width in cells; 0 means no terminal and disables layout

	// Read returns this terminal's read position in a place, which may be ahead of the replicated state. If it is
	// nil, the Seen callback is used instead.
	Read func(place string) id.Event

	Now      time.Time      // current time in the user's time zone
	Searched *search.Recall // the last search at this terminal; nil if there was none
	Bookmark *Bookmark      // cursor for the next page of this terminal's last /history or /mentions; may be nil

	// Session state about the user's other places. The functions may be nil.
	NextUnread func() (place, with string) // returns the first unread place, or ""
	Unanswered func(place string) string   // returns the status row's count for a conversation, or ""
	Drafts     func() []string             // returns the titles of the places that have a draft
	Round      string                      // place where the user started cycling through unread places with /next

	Leader   string   // the leader's name; empty while none is known
	HostKeys HostKeys // host keys of the user's connection

	command Command  // command being run
	words   []string // the arguments split into words; unset if the command takes free text
}

// readPositionFunc returns the function that looks up the caller's read position in a place, or nil if there is none.
func (c Call) readPositionFunc() func(place string) id.Event {
	if c.Read != nil {
		return c.Read
	}
	return c.Seen
}

// Command is an entry in the table of commands.
type Command struct {
	Name  string // command name without the slash
	Usage string // argument synopsis; empty if the command takes no arguments
	Help  string // the first sentence must stand alone, and the last has no full stop; {limit.text} stands for that setting's value
	Run   func(Call) Outcome

	// HelpIfRegistering, if set, replaces Help while the cluster registers nicknames at login.
	HelpIfRegistering string

	// FreeText is set if the command's arguments end in free text, and must therefore be passed exactly as typed. The
	// command splits off any leading words with cutWord. Without FreeText, the arguments are split into words, quotes
	// are removed and full-width characters are normalized. The text counts as written to the current place, unless
	// Private, discardsText or ofUser is set.
	FreeText bool

	// MaxWords is the maximum number of arguments for a command without FreeText. It defaults to one. A line with
	// more is refused, so that no argument is silently dropped.
	MaxWords int

	// Complete returns the completions of word, best first. The before argument is the text between the command name
	// and word. If Complete is nil, the command has no completion.
	Complete func(c Call, before, word string) []string

	// Posts reports whether the command posts or edits a message when given args. Such a line is queued in order, and
	// is returned to its author if it cannot be sent. It is not echoed, because the author sees the resulting
	// message. If Posts is nil, the command never posts.
	Posts func(args string) bool

	// Reads reports whether the command is read-only when given args. A read-only line does not count against the
	// message rate limit. If Reads is nil, the command is never read-only.
	Reads func(args string) bool

	// NeedsPlace reports whether the command depends on the user's current place when given args. If NeedsPlace is
	// nil, the result is derived from the FreeText, OfRoom, Here and Points fields. A command that sets NeedsPlace must
	// parse any room argument itself.
	NeedsPlace func(args string) bool

	OfRoom  bool // acts on the current room, which may also be given as the first argument, as in IRC
	Here    bool // posts to the current place
	Points  bool // acts on the selected message
	Moves   bool // may switch the user to another place, whatever the arguments are
	Private bool // the arguments are private or secret, so the command also runs if it is indented

	// Also holds the command's aliases. They are the names that other chat programs use with the same arguments.
	Also []string

	// Synonyms lists related names from other chat programs that take different arguments or have a different
	// meaning. They do not run the command, and only trigger a suggestion.
	Synonyms []string

	// moves reports whether the command may switch places when given args. It replaces Moves for a command that
	// switches only with some arguments.
	moves func(args string) bool

	// isUseless reports whether the command has no use for the caller on this server. The list of /help and completion
	// then leave it out, but it still runs, and /help NAME explains it. It may be nil.
	isUseless func(c Call) bool

	// helpOnTeamServer, if set, replaces Help for a caller for whom isOnTeamServer is true.
	helpOnTeamServer *lang.Phrase

	narrowsAudience    bool // makes the room private, so the lines after it are meant for fewer users
	discardsText       bool // the free text is a parting message, which is not sent
	ofUser             bool // the free text is stored with the user, and goes to no place
	postsWord          bool // writes a word of the user's choice to the place, although it has no FreeText
	takesKeyCode       bool // the arguments may hold a /key add code, even across several lines
	helpMentionsExpiry bool // the help text describes when the user's nickname expires
	yieldsToBots       bool // a bot that offers the name gets the line; never set for a command that takes private text
}

// writesTextToPlace reports whether the command's proposal may show typed text to the readers of the current place.
func (cmd Command) writesTextToPlace() bool {
	return cmd.postsWord || (cmd.FreeText && !cmd.Private && !cmd.discardsText && !cmd.ofUser)
}

// sendsDirectMessage reports whether the command's free text is a direct message.
func (cmd Command) sendsDirectMessage() bool { return cmd.Private && cmd.Posts != nil }

// isOfferedTo reports whether the list of /help and completion name the command to the caller.
func (cmd Command) isOfferedTo(c Call) bool { return cmd.isUseless == nil || !cmd.isUseless(c) }

// unlimitedWords is the MaxWords value for a command that checks its argument count itself.
const unlimitedWords = math.MaxInt

// helpTopic is a group of commands in /help.
type helpTopic struct {
	name     *lang.Phrase
	commands []Command
}

// The table of commands, in the order in which /help lists them. It is read-only after init.
var (
	helpTopics   []helpTopic
	commandTable []Command
)

// init builds the table. An initializer would be a cycle, because /help is in the table and reads it.
func init() {
	helpTopics = []helpTopic{
		{lang.New("talk"), messageCommands()},
		{lang.New("rooms"), roomCommands()},
		{lang.New("users"), userCommands()},
		{lang.New("you"), accountCommands()},
		{lang.New("find"), infoCommands()},
		{lang.New("manage"), markRoomScoped(moderationCommands())},
	}
	for _, t := range helpTopics {
		commandTable = append(commandTable, t.commands...)
	}
}

// markRoomScoped marks the given commands as acting on the current room, by setting Command.OfRoom.
func markRoomScoped(all []Command) []Command {
	for i := range all {
		all[i].OfRoom = true
	}
	return all
}

// Commands returns a copy of all commands, in the order in which /help lists them.
func Commands() (all []Command) {
	all = slices.Clone(commandTable)
	for i, cmd := range all {
		all[i].Also = slices.Clone(cmd.Also)
		all[i].Synonyms = slices.Clone(cmd.Synonyms)
	}
	return all
}

// Line is a parsed line of user input. Parse is called once per line to create it.
type Line struct {
	Typed   string   // the input exactly as entered
	Text    string   // the message; for a slash command, the whole line
	Command bool     // the line is a slash command
	ID      string   // idempotency key that prevents a retry from posting twice; may be empty
	Form    fsm.Form // markup format of the message
	Target  chat.Target
	Key     string // keyboard shortcut that produced the line, if any; see ParseKey
	Draft   string // prompt text when the shortcut was pressed

	name, args  string
	known       bool // the line names a built-in command
	indented    bool // spaces precede the slash
	misdirected bool // the lines after the command are meant for another audience, so Run refuses the command
	command     Command
}

// Parse parses a typed line. A line that begins with "//" is a message that begins with "/". A slash after leading
// spaces starts a command only if a command name follows.
func Parse(typed string) Line { return parseLine(typed, false) }

// ParsePasted parses a line that begins with pasted text. Because code and paths can also start with a slash, the
// line is a command only if its first word is a built-in or bot command.
func ParsePasted(c Call, text string) Line {
	l := parseLine(text, true)
	if l.Command || !strings.HasPrefix(normalizeSlash(l.Text), "/") || strings.Contains(text, "\n") {
		return l
	}
	name, _ := splitCommandLine(text)
	if _, ok := findBotCommand(c, name); ok {
		return Parse(text)
	}
	l.Typed = "/" + l.Text // escape the slash so that re-entering the line posts the same text
	return l
}

// Message returns a Line that posts text as a message, even if the text looks like a command.
func Message(text string) Line {
	l := Line{Typed: text, Text: text}
	if parsed := Parse(text); parsed.Command || parsed.Text != text {
		l.Typed = "/" + text // escape the text so that re-entering the line posts the same message
	}
	return l
}

// FormOf returns the markup format for text that was typed, or recalled from the input history or a draft. Multi-line
// text without a code fence is verbatim. Such text is usually pasted code or output, which has neither emphasis
// nor emoji.
func FormOf(typed string) fsm.Form {
	if strings.Contains(typed, "\n") && !strings.Contains(typed, "```") {
		return fsm.Verbatim
	}
	return fsm.Markdown
}

func parseLine(typed string, pasted bool) Line {
	if rest := strings.TrimLeftFunc(typed, words.IsSpace); rest != typed {
		return parseIndented(typed, rest)
	}
	l := Line{Typed: typed, Text: normalizeSlash(typed), Form: FormOf(typed)}
	slashes := len(l.Text) - len(strings.TrimLeft(l.Text, "/"))
	if slashes == 0 {
		return l
	}
	unescaped := l.Text[slashes-1:]
	misdirected := changesAudienceBeforeMoreLines(unescaped)
	switch {
	case slashes == 1 && isCommandWithoutSlash(l.Text[1:]): // a leading slash also escapes an indented or full-width command
		l.Text = l.Text[1:]
	case (pasted || strings.Contains(typed, "\n")) && !misdirected && !isIntendedAsCommand(unescaped):
		l.Text = typed
	case slashes > 1:
		l.Text = l.Text[1:]
	default:
		l.Command = true
		l.misdirected = misdirected
		l.name, l.args = splitCommandLine(l.Text)
		l.command, l.known = findCommand(l.name)
	}
	return l
}

// isCommandWithoutSlash reports whether text that begins with spaces or a full-width character parses as a command.
func isCommandWithoutSlash(text string) bool {
	name, _ := splitCommandLine(strings.TrimLeftFunc(text, words.IsSpace))
	return name != "" && Parse(text).Command
}

// parseIndented parses a line with leading spaces. rest is the line without those spaces. Unless the line names a
// command, it is a message, for example indented code or a path. Multi-line input counts as a command only if the
// command takes private text, as /msg does, or changes the audience.
func parseIndented(typed, rest string) Line {
	l := parseLine(rest, true)
	if !l.Command || (strings.Contains(rest, "\n") && l.known && !l.command.Private && !l.misdirected) {
		return Line{Typed: typed, Text: typed, Form: FormOf(typed)}
	}
	l.Typed, l.indented = typed, strings.ContainsFunc(typed[:len(typed)-len(rest)], unicode.IsSpace)
	return l
}

// isIntendedAsCommand reports whether pasted or multi-line text that starts with a slash should be treated as a
// command. Multi-line text is a command if that command takes free text. A likely attempt at a direct message is
// also treated as a command, which Run refuses, so that its text does not leak to the current room.
func isIntendedAsCommand(text string) bool {
	name, _ := splitCommandLine(text)
	cmd, known := findCommand(name)
	if !known {
		return resemblesDirectMessageCommand(name)
	}
	return (cmd.FreeText && !cmd.discardsText) || cmd.takesKeyCode || !strings.Contains(text, "\n")
}

// changesAudienceBeforeMoreLines reports whether text has several lines, the first of which only switches to
// another place or makes the room private.
func changesAudienceBeforeMoreLines(text string) bool {
	first, _, hasMore := strings.Cut(strings.TrimSpace(text), "\n")
	if !hasMore {
		return false
	}
	l := Parse(first)
	return (l.Moves() && !l.command.FreeText) || l.command.narrowsAudience
}

// PostsOrEdits reports whether the line posts or edits a message, as plain text and "/me TEXT" do. Such a line is
// queued in order, is displayed once it is committed, and is returned to its author if it cannot be sent. Other
// commands run immediately.
func (l Line) PostsOrEdits() bool {
	return !l.Command || (l.command.Posts != nil && l.command.Posts(l.args))
}

// BuiltIn reports whether the line is a built-in command.
func (l Line) BuiltIn() bool { return l.known }

// Posts reports whether the line writes a new message.
func (l Line) Posts() bool { return l.PostsOrEdits() && !l.command.Points }

// Reads reports whether the line is a read-only command.
func (l Line) Reads() bool { return l.command.Reads != nil && l.command.Reads(l.args) }

// Plain reports whether the line is a message for its author's current place.
func (l Line) Plain() bool { return !l.Command || l.command.Here }

// NeedsPlace reports whether the meaning of the line depends on the current place. It returns true for most unknown
// commands, because a bot in that place may offer them.
func (l Line) NeedsPlace() bool {
	cmd := l.command
	switch {
	case cmd.NeedsPlace != nil:
		return cmd.NeedsPlace(l.args)
	case !l.known:
		return !resemblesSwitchCommand(l.name) && !l.Private()
	}
	return cmd.Here || cmd.OfRoom || cmd.writesTextToPlace() || (cmd.Points && parseHitNumber(l.args) == 0)
}

// Private reports whether the line contains a direct message, even if the command name is mistyped.
func (l Line) Private() bool { return l.Address() != "" }

// Address returns the command prefix of a direct message, such as "/msg bob ". It returns "" for other lines. The text
// may be missing, because a paste can have it on the next line.
func (l Line) Address() string {
	intended := l.command
	if l.Command && !l.known {
		intended, _ = guessDirectMessageCommand(l.name)
	}
	to, text := cutWord(l.args)
	switch {
	case intended.Name == "reply":
		return "/" + l.name + " "
	case intended.sendsDirectMessage() && to != "" && !l.Moves(), findIRCCommandHint(l.name).private && text != "":
		return "/" + l.name + " " + to + " "
	}
	return ""
}

// Moves reports whether the line may switch its author to another place. It is true for every line whose Run can set
// Outcome.Go. It is also true if the name of such a command is mistyped or comes from an IRC client, because the
// input that follows is still intended for the new place. A bot may offer a command with such a name.
func (l Line) Moves() bool {
	switch {
	case l.command.moves != nil:
		return l.command.moves(l.args)
	case !l.Command || l.known:
		return l.command.Moves
	}
	return resemblesSwitchCommand(l.name) || slices.Contains(ircSwitchNames, strings.ToLower(l.name))
}

// resemblesSwitchCommand reports whether an unknown name is a synonym or a typo of a command that switches places.
func resemblesSwitchCommand(name string) bool {
	intended, ok := resolveSynonym(name)
	if !ok {
		intended, _ = words.CorrectTypo(name, []string{"join", "query"})
	}
	cmd, _ := findCommand(intended)
	return cmd.Moves
}

// Run runs a message or a slash command. It refuses to write text to a room that was opened while the line was typed.
func (l Line) Run(c Call) Outcome {
	c.Form = l.Form
	c.Target = l.Target
	out := l.dispatch(c)
	if out.Command == nil || (l.known && !l.command.writesTextToPlace() && !isTakenByBot(c, l.command)) {
		return out
	}
	if err := c.CheckStillPrivate(); err != nil {
		return c.errorOutcome(err)
	}
	return out
}

// dispatch returns the outcome of the message, the bot's command or the built-in command in the line.
func (l Line) dispatch(c Call) Outcome {
	if !l.Command {
		return postText(c, l.Text, false)
	}
	if l.misdirected {
		return c.refusef("Not done and not sent: enter /%s on its own, and then the other lines. To send them all here, begin with two slashes.", l.name)
	}
	if !l.known || isTakenByBot(c, l.command) {
		if o, ok := findBotCommand(c, l.name); ok {
			if err := c.CheckNoKeyCodeLeak(l.args); err != nil {
				return c.errorOutcome(err)
			}
			return o.invoke(c, l.name, l.args)
		}
		if errText := explainUnavailableBotCommand(c, l.name); errText != "" {
			return refuse(errText)
		}
		text, suggests := unknownCommandText(c, l.name)
		if suggests {
			return refuse(text)
		}
		return c.refusef("%s To send it as a message, type two slashes: /%s", text, texts.Shorten(l.Text))
	}
	cmd, args := l.command, l.args
	if !cmd.takesKeyCode {
		if err := c.CheckNoKeyCodeLeak(args); err != nil {
			return c.errorOutcome(err)
		}
	}
	if l.indented && !cmd.Private { // in other chat programs, a leading space turns a command into text
		return c.refusef("Not done and not sent: there is a space before /%s. To run it, remove the space. To send it as a message, type two slashes: /%s",
			l.name, texts.Shorten(l.Text))
	}
	if cmd.Name == "quit" && args != "" && !strings.EqualFold(l.name, "quit") { // /logout and /exit could also be paths
		return c.refusef("/%s takes no arguments. To send it as a message, type two slashes: /%s", l.name, texts.Shorten(l.Text))
	}
	c.command = cmd
	if text, ok := strings.CutPrefix(l.Text, EditPrefix); ok && l.Target.Prefilled && args != "" {
		args = text // preserve the indentation of code
	}
	if errText := c.setArgs(args); errText != "" {
		return refuse(errText)
	}
	return cmd.Run(c)
}

// setArgs sets c.Args and c.words. It returns an error text if the arguments are invalid for the command.
func (c *Call) setArgs(args string) (errText string) {
	cmd := c.command
	errText = suggestNotifyCommand(*c, args)
	if errText != "" {
		return errText
	}
	if word, rest := cutWord(args); cmd.OfRoom && cmd.NeedsPlace == nil && strings.HasPrefix(word, "#") {
		name, err := chat.ParseRoom(word)
		switch {
		case err != nil:
			return c.Lang.Error(err)
		case name != c.Place:
			return wrongRoomText(*c, name)
		}
		args = rest
	}
	c.Args = args
	if cmd.FreeText {
		return ""
	}
	c.words = splitWords(args)
	c.Args = strings.Join(c.words, " ")
	switch limit := max(cmd.MaxWords, 1); {
	case cmd.Usage == "" && len(c.words) > 0:
		errText = c.Lang.Text("/%s takes no arguments.", cmd.Name)
	case slices.Contains(c.words, ""):
		errText = c.Lang.Text("There is nothing between the quotes.")
	case len(c.words) > limit:
		errText = c.Lang.Text("/%s takes at most %s. Left over: %s", cmd.Name, lang.Count(limit, "word"), texts.Shorten(strings.Join(c.words[limit:], " ")))
	default:
		return ""
	}
	return errText + "\n" + commandHelp(*c, cmd)
}

// wrongRoomText returns the error text for a command that names a room other than the current one.
func wrongRoomText(c Call, name string) string {
	return c.Lang.Text("/%s acts on the current room. To use it in %s, go there first: /join %s", c.command.Name, name, name)
}

// parseOnOff parses an on/off argument, which defaults to on.
func parseOnOff(c Call) (on bool, errText string) {
	on, err := amount.Switch(cmp.Or(c.Args, "on"))
	if err != nil {
		return false, c.Lang.Text("%s.", err) + "\n" + commandHelp(c, c.command)
	}
	return on, ""
}

// findCommand looks up a built-in command by name or alias, ignoring case.
func findCommand(name string) (Command, bool) {
	lower := strings.ToLower(name)
	for _, cmd := range commandTable {
		if strings.EqualFold(cmd.Name, name) || slices.Contains(cmd.Also, lower) {
			return cmd, true
		}
	}
	return Command{}, false
}

// refuseWithUsage refuses the current command and shows its usage and help.
func refuseWithUsage(c Call) Outcome { return refuse(commandHelp(c, c.command)) }

func answer(text string) Outcome { return Outcome{Answer: text} }

// answerf returns an Outcome whose reply is the formatted text, translated into the user's language.
func (c Call) answerf(format string, args ...any) Outcome {
	return answer(c.Lang.Text(format, args...))
}

func refuse(text string) Outcome { return Outcome{Answer: text, Refused: true} }

// refusef returns a refused Outcome whose reason is the formatted text, translated into the user's language.
func (c Call) refusef(format string, args ...any) Outcome {
	return refuse(c.Lang.Text(format, args...))
}

// hasText reports whether args is non-empty.
func hasText(args string) bool { return args != "" }

// hasNoRoomArg reports whether no argument is a room.
func hasNoRoomArg(args string) bool {
	return !slices.ContainsFunc(splitWords(args), func(word string) bool { return startsWithAny(word, "#") })
}

// alwaysTrue returns true. It is the Command.Reads function for commands that are read-only with any arguments.
func alwaysTrue(string) bool { return true }

// hasNoArgs reports whether args is empty. It is the Command.Reads function for commands that are read-only without
// arguments.
func hasNoArgs(args string) bool { return args == "" }

// formatTime formats a time for the user.
func (c Call) formatTime(w id.Wall) string {
	if c.Clock == nil {
		return formatUTC(w)
	}
	return c.Clock(w)
}

// staleStateWarning returns a line warning that the state may be out of date, or "" if the state is current.
func (c Call) staleStateWarning() string {
	if c.Trouble == "" {
		return ""
	}
	return c.Lang.Text("%s. What %s knew before:", strings.TrimRight(c.Trouble, ".。"), c.Node) + "\n"
}
