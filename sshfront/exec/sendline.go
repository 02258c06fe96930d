package exec

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/words"
)

// sendArgs holds the parsed command line of send.
type sendArgs struct {
	lines, json, markdown bool
	call                  bool
	id                    string
	reply                 record.ID
	place                 string
	text                  string // verbatim TEXT argument; empty if the text is piped in
}

func (a *sendArgs) defineFlags(f *pflag.FlagSet) {
	f.BoolVar(&a.lines, "lines", false, "send each line as a separate message")
	f.BoolVar(&a.markdown, "markdown", false, "format the markup of piped text, as in TEXT")
	f.StringVar(&a.id, "id", "", "if a command with the same `ID` was interrupted, send only what is missing")
	f.TextVar(&a.reply, "reply", record.ID{}, "make the first message a reply to the message `ID`, as --json shows it")
	f.BoolVar(&a.call, "call", false, "make the first message a call, whatever its text is")
	f.BoolVar(&a.json, "json", false, "print each message as a JSON object on a line")
}

// parseSendArgs parses the command line of send. ok is false if the command should exit.
func (c command) parseSendArgs() (l sendArgs, exit int, ok bool) {
	var err error
	if c.args, l.text, err = splitArgsAndText(c.newFlagSet(l.defineFlags), c.text); err != nil {
		return l, c.usageError("%v.", err), false
	}
	args, exit, ok := c.parseOptions(l.defineFlags, 0, 1)
	switch text := words.Trim(l.text); {
	case !ok:
		return l, exit, false
	case len(args) == 0:
		return l, c.usageError("send needs a ROOM. In a shell, write it without the #, or in quotes.\n%s", c.usage(c.spec)), false
	case !slices.Contains(c.args, "--") && hasMisplacedOption(c.newFlagSet(new(sendArgs).defineFlags), text):
		return l, c.usageError("%.40q would be the text, because options stand before ROOM. Move the option there. To send it, "+
			"write -- before ROOM, or pipe it in.\n%s",
			text, c.usage(c.spec)), false
	case text == "" && words.EndsWithEmptyArgument(c.line):
		return l, c.usageError("TEXT is empty, so nothing was sent. To send standard input, write - as TEXT."), false
	case meansStandardInput(text):
		l.text = ""
	}
	l.place = args[0]
	if l.text == "" && c.Width > 0 {
		return l, c.usageError("there is no TEXT, and a terminal passes on no piped text. To pipe it in: ssh -T HOST send ROOM"), false
	}
	return l, exitDone, true
}

func meansStandardInput(text string) bool { return text == "" || text == "-" }

// OutlivesClient reports whether a command continues for Linger after its client has hung up. Only a send with TEXT
// does, because piped text that was cut short cannot be told from the whole.
func OutlivesClient(line string) bool {
	name, rest, _ := words.Cut(line)
	if name != "send" || len(line) > maxCommandBytes {
		return false
	}
	_, text, err := splitArgsAndText(command{}.newFlagSet(new(sendArgs).defineFlags), rest)
	return err == nil && !meansStandardInput(words.Trim(text))
}

// splitArgsAndText splits a command line into the arguments (the options and the first word after them) and the
// remaining text. If the text has several lines, the indentation of the first line is preserved.
func splitArgsAndText(flags *pflag.FlagSet, line string) (args []string, text string, err error) {
	isValue, isLast := false, false
	for text = line; words.Trim(text) != ""; {
		var word string
		if word, text, err = words.Cut(text); err != nil {
			return nil, "", err
		}
		args = append(args, word)
		if isLast || (!isValue && !strings.HasPrefix(word, "-")) {
			break
		}
		option := flags.Lookup(strings.TrimPrefix(word, "--"))
		isValue, isLast = !isValue && option != nil && option.NoOptDefVal == "", !isValue && word == "--"
	}
	return args, words.KeepIndent(line, text), nil
}

// hasMisplacedOption reports whether a message text is a request for help or begins with one of the flags, optionally
// preceded by "-" or "--".
func hasMisplacedOption(flags *pflag.FlagSet, text string) bool {
	word := words.Trim(strings.TrimPrefix(strings.TrimPrefix(text, "-- "), "- "))
	word = word[:strings.IndexFunc(word+"=", func(r rune) bool { return r == '=' || words.IsSpace(r) })]
	name, is := strings.CutPrefix(word, "--")
	return (is && flags.Lookup(name) != nil) || text == "-h" || text == "--help"
}
