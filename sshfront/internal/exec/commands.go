package exec

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"moniker/sshfront/lang"
)

// entry is a command in the table of `ssh host COMMAND`.
type entry struct {
	name  string
	args  string // as the help shows them
	does  string // in a few words
	help  string // what `ssh host NAME --help` adds
	free  bool   // the arguments end in text, which stays as it was typed
	prose bool   // the arguments may be the words of a text
	run   func(command) int
}

// entries returns all commands, in the order of the help.
func entries() []entry {
	return []entry{
		{
			name: "send", args: "ROOM [TEXT]", does: "say TEXT, or what is piped in", free: true, run: command.send,
			help: `ROOM may be written without the #, which a shell takes for a comment. @NAME writes to one person.
Options stand before ROOM, because all that follows it is text, with its quotes. Without TEXT, or with -,
the text is piped in. That is sent in messages of whole lines, without colours, and drawn as it is.
A room that is open to you is joined at the first message.`,
		},
		{
			name: "tail", args: "[-f] [-n N] ROOM", does: "the last messages, and with -f all that follow",
			help: readHelp, run: command.tail,
		},
		{
			name: "history", args: "[-n N] ROOM", does: "all messages that are kept",
			help: readHelp, run: command.history,
		},
		{
			name: "search", args: "[-n N] QUERY", does: "the last messages that match", free: true,
			help: searchHelp, run: command.search,
		},
		{
			name: "mentions", args: "[-f] [--json]", does: "unread messages for you, and with -f all that follow",
			help: mentionsHelp, run: command.mentions,
		},
		{name: "join", args: "ROOM", does: "join a room, to read there", run: command.join},
		{name: "part", args: "ROOM", does: "leave a room", run: command.part},
		{name: "rooms", args: "[--json]", does: "the rooms", run: command.rooms},
		{
			name: "who", args: "[--json]", does: "who is here", run: command.who,
			help: "--json prints one array, and --jsonl one object a line.",
		},
		{name: "whois", args: "[--json] NAME", does: "who has a name", run: command.whois},
		{name: "export", does: "all that is stored about you, as JSON lines", help: exportHelp, run: command.export},
		{name: "admin", args: "...", does: "for operators", prose: true, run: command.admin},
		{name: "help", args: "[COMMAND]", does: "explains a command", run: command.help},
	}
}

// Names returns the names of all commands, in the order of the help.
func Names() (names []string) {
	for _, e := range entries() {
		names = append(names, e.name)
	}
	return names
}

const readHelp = `ROOM is a room that you are in. The # may be left out, because a shell takes it for a comment.
@NAME stands for your private conversation with NAME. Times are UTC.`

func find(name string) (entry, bool) {
	all := entries()
	i := slices.IndexFunc(all, func(e entry) bool { return e.name == name })
	switch {
	case i >= 0:
		return all[i], true
	case name == "--help", name == "-h":
		return find("help")
	}
	return entry{}, false
}

// usage returns how a command is called, and what it does.
func (c command) usage(e entry) string {
	return fmt.Sprintf("  %-36s  %s\n", "ssh HOST "+e.name+" "+e.args, c.Client.Lang().Lookup(e.does))
}

// commandList returns the help on all commands.
func (c command) commandList() string {
	var b strings.Builder
	fmt.Fprintf(&b, "  %-36s  %s\n", "ssh NAME@HOST", c.Text("talk"))
	for _, e := range entries() {
		b.WriteString(c.usage(e))
	}
	return b.String()
}

func (c command) help() int {
	args, exit, ok := c.options(nil, 0, 1)
	if !ok {
		return exit
	}
	if len(args) == 0 {
		fmt.Fprint(c.Out, c.commandList())
		return exitDone
	}
	e, known := find(args[0])
	if !known {
		return c.misused("there is no command %q. What there is:\n%s", args[0], c.commandList())
	}
	return c.start(e, "--help")
}

// explain prints the help on a command with its options.
func (c command) explain(flags *pflag.FlagSet) int {
	fmt.Fprint(c.Out, c.usage(c.entry))
	if flags.HasFlags() {
		flags.VisitAll(func(f *pflag.Flag) { f.Usage = c.Client.Lang().Lookup(f.Usage) })
		fmt.Fprintf(c.Out, "\n%s", flags.FlagUsages())
	}
	if c.entry.help != "" {
		fmt.Fprintf(c.Out, "\n%s\n", c.Client.Lang().Lookup(c.entry.help))
	}
	return exitDone
}

// options reads the options that define adds, and returns the other arguments. ok is false if the
// command ends here, because its help was asked for or its arguments are wrong. There must be from
// minimum to maximum arguments.
func (c command) options(define func(*pflag.FlagSet), minimum, maximum int) (args []string, exit int, ok bool) {
	flags := c.flags(define)
	var overridden []string
	err := flags.ParseAll(c.args, func(f *pflag.Flag, value string) error {
		if f.Changed && value != f.Value.String() && !slices.Contains(overridden, f.Name) {
			overridden = append(overridden, f.Name)
		}
		return flags.Set(f.Name, value)
	})
	if flags.Changed("json") || flags.Changed("jsonl") { // a program reads the errors
		c.Client.SetLang(lang.English)
	}
	for _, name := range overridden {
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("--%s is given more than once, so its last value counts.", name))
	}
	switch n := flags.NArg(); {
	case errors.Is(err, pflag.ErrHelp):
		return nil, c.explain(flags), false
	case err != nil:
		return nil, c.misused("%v.\n%s", flagError(err), c.usage(c.entry)), false
	case n < minimum:
		return nil, c.misused("%s needs %s. In a shell, quote a word that begins with #.\n%s", c.entry.name, c.entry.args, c.usage(c.entry)), false
	case n > maximum:
		return nil, c.misused("%q is one argument too many.\n%s", flags.Arg(maximum), c.usage(c.entry)), false
	}
	return flags.Args(), exitDone, true
}

// flagError returns an error of pflag as a text that can be translated.
func flagError(err error) error {
	unknown := new(*pflag.NotExistError)
	lacking := new(*pflag.ValueRequiredError)
	invalid := new(*pflag.InvalidValueError)
	_, flag, _ := strings.Cut(err.Error(), ": ")
	switch {
	case errors.As(err, unknown):
		return lang.New("unknown flag: %s", flag)
	case errors.As(err, lacking):
		return lang.New("flag needs an argument: %s", flag)
	case errors.As(err, invalid):
		return lang.New("invalid argument %q for --%s: %v", (*invalid).GetValue(), (*invalid).GetFlag().Name, (*invalid).Unwrap())
	}
	return err
}

func (c command) flags(define func(*pflag.FlagSet)) *pflag.FlagSet {
	flags := pflag.NewFlagSet(c.entry.name, pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.SortFlags = false
	if define != nil {
		define(flags)
	}
	return flags
}
