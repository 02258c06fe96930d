package exec

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"moniker/sshfront/chat/calls"
	"moniker/sshfront/text/flaghelp"
	"moniker/sshfront/text/lang"
)

// commandSpec describes one of the commands that `ssh host COMMAND` accepts.
type commandSpec struct {
	name    string
	args    string // argument synopsis for the help
	summary string // one-line description
	help    string // additional text for `ssh host NAME --help`
	rawText bool   // the arguments end in free text, which is passed on verbatim
	prose   bool   // the arguments may contain prose, see words.SplitProse
	run     func(command) int
}

// commandSpecs returns all commands, in the order in which the help lists them.
func commandSpecs() []commandSpec {
	return []commandSpec{
		{
			name: "send", args: "ROOM [TEXT]", summary: "send TEXT, or standard input", rawText: true, run: command.send,
			help: `ROOM may be written without the #, which a shell takes for a comment. @NAME
sends a direct message. Put options before ROOM, because all that follows it is
text, with its quotes. Without TEXT, or with -, standard input is sent: in
messages of complete lines, without colours, and shown without formatting.
An empty TEXT is refused. A room that is open to you is joined at the first
message. If NAME has passed to another user since your last DM, the message is
refused until that user writes to you. With --call, the exit status is 1 if the
call may alert nobody, although the text is sent.`,
		},
		{
			name: "tail", args: "[-f] [-n N] ROOM", summary: "show the last messages; -f follows",
			help: readHelp, run: command.runTail,
		},
		{
			name: "history", args: "[-n N] ROOM", summary: "show all messages that are kept",
			help: readHelp, run: command.runHistory,
		},
		{
			name: "search", args: "[-n N] QUERY", summary: "search for messages", rawText: true,
			help: searchHelp, run: command.search,
		},
		{
			name: "mentions", args: "[-f] [--json]", summary: "show unread mentions and direct messages",
			help: mentionsHelp, run: command.printMentions,
		},
		{name: "join", args: "ROOM", summary: "join a room", run: command.join},
		{name: "part", args: "ROOM", summary: "leave a room", run: command.part},
		{name: "rooms", args: "[--json]", summary: "list the rooms", run: command.rooms},
		{
			name: "who", args: "[--json]", summary: "list the connected users", run: command.who,
			help: "--json prints one array, and --jsonl one object a line.",
		},
		{
			name: "members", args: "[--json] ROOM", summary: "list who reads a private room", run: command.members,
			help: `A private room lists all its readers: connected, offline and invited users, and
those who are locked out. An open room lists its connected members.`,
		},
		{name: calls.RollCommand, args: "ROOM [ID]", summary: "show who has answered a call", help: rollcallHelp, run: command.rollcall},
		{name: "whois", args: "[--json] NAME", summary: "show who owns a nickname", run: command.whois},
		{name: "export", summary: "print all your data as JSON lines", help: exportHelp, run: command.export},
		{name: "admin", args: "...", summary: "manage the cluster (operators only)", prose: true, run: command.runAdmin},
		{name: "help", args: "[COMMAND]", summary: "explain a command", run: command.help},
	}
}

// Names returns the names of all commands, in the order in which the help lists them.
func Names() (names []string) {
	for _, e := range commandSpecs() {
		names = append(names, e.name)
	}
	return names
}

const helpWidth = 80 // columns

const helpExamples = `  ssh -p 2222 alice@chat1 send lobby hello
  uptime | ssh -p 2222 alice@chat1 send lobby
  ssh -p 2222 alice@chat1 tail -n 20 lobby
`

const readHelp = `ROOM is a room that you are in, or an open room, which only tail -f needs you to
join. The # may be left out, because a shell takes it for a comment. @NAME
stands for your DM with NAME. Times are UTC.`

func findCommand(name string) (commandSpec, bool) {
	all := commandSpecs()
	i := slices.IndexFunc(all, func(e commandSpec) bool { return e.name == name })
	switch {
	case i >= 0:
		return all[i], true
	case name == "--help", name == "-h":
		return findCommand("help")
	}
	return commandSpec{}, false
}

// usage returns a line with the synopsis and the summary of a command.
func (c command) usage(e commandSpec) string {
	return fmt.Sprintf("  %-36s  %s\n", "ssh HOST "+e.name+" "+e.args, c.Client.Lang().Lookup(e.summary))
}

// commandList returns the usage lines of all commands.
func (c command) commandList() string {
	var b strings.Builder
	fmt.Fprintf(&b, "  %-36s  %s\n", "ssh NAME@HOST", c.Text("talk"))
	for _, e := range commandSpecs() {
		b.WriteString(c.usage(e))
	}
	return b.String()
}

func (c command) help() int {
	args, exit, ok := c.parseOptions(nil, 0, 1)
	if !ok {
		return exit
	}
	if len(args) == 0 {
		fmt.Fprintf(c.Out, "%s\n%s\n%s\n%s", c.Text("Examples:"), helpExamples, c.Text("Commands:"), c.commandList())
		return exitDone
	}
	e, known := findCommand(args[0])
	if !known {
		return c.usageError("there is no command %q. Commands:\n%s", args[0], c.commandList())
	}
	return c.runWithArgs(e, "--help")
}

// printHelp prints the help text of the command, including its options.
func (c command) printHelp(flags *pflag.FlagSet) int {
	fmt.Fprint(c.Out, c.usage(c.spec))
	if flags.HasFlags() {
		flags.VisitAll(func(f *pflag.Flag) { f.Usage = c.Client.Lang().Lookup(f.Usage) })
		fmt.Fprintf(c.Out, "\n%s", flaghelp.List(flags, helpWidth))
	}
	if c.spec.help != "" {
		fmt.Fprintf(c.Out, "\n%s\n", c.Client.Lang().Lookup(c.spec.help))
	}
	return exitDone
}

// parseOptions parses the flags that the define callback registers, and returns the positional arguments. Their
// number must be between minimum and maximum. ok is false if the command should exit, because help was requested or
// the arguments are invalid.
func (c command) parseOptions(define func(*pflag.FlagSet), minimum, maximum int) (args []string, exit int, ok bool) {
	flags := c.newFlagSet(define)
	var overridden []string
	err := flags.ParseAll(c.args, func(f *pflag.Flag, value string) error {
		if f.Changed && value != f.Value.String() && !slices.Contains(overridden, f.Name) {
			overridden = append(overridden, f.Name)
		}
		return flags.Set(f.Name, value)
	})
	if flags.Changed("json") || flags.Changed("jsonl") { // a program will parse the error messages
		c.Client.SetLang(lang.English)
	}
	for _, name := range overridden {
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("--%s is given more than once, so its last value counts.", name))
	}
	switch n := flags.NArg(); {
	case errors.Is(err, pflag.ErrHelp):
		return nil, c.printHelp(flags), false
	case err != nil:
		return nil, c.usageError("%v.\n%s", translatableFlagError(err), c.usage(c.spec)), false
	case n < minimum:
		return nil, c.usageError("%s needs %s. In a shell, quote a word that begins with #.\n%s", c.spec.name, c.spec.args, c.usage(c.spec)), false
	case n > maximum:
		return nil, c.usageError("%q is one argument too many.\n%s", flags.Arg(maximum), c.usage(c.spec)), false
	}
	return flags.Args(), exitDone, true
}

// translatableFlagError converts a pflag error into an error whose text can be translated.
func translatableFlagError(err error) error {
	unknown := new(*pflag.NotExistError)
	missingValue := new(*pflag.ValueRequiredError)
	invalid := new(*pflag.InvalidValueError)
	_, flag, _ := strings.Cut(err.Error(), ": ")
	switch {
	case errors.As(err, unknown):
		return lang.New("unknown flag: %s", flag)
	case errors.As(err, missingValue):
		return lang.New("flag needs an argument: %s", flag)
	case errors.As(err, invalid):
		return lang.New("invalid argument %q for --%s: %v", (*invalid).GetValue(), (*invalid).GetFlag().Name, (*invalid).Unwrap())
	}
	return err
}

func (c command) newFlagSet(define func(*pflag.FlagSet)) *pflag.FlagSet {
	flags := pflag.NewFlagSet(c.spec.name, pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.SortFlags = false
	if define != nil {
		define(flags)
	}
	return flags
}
