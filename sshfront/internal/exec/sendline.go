package exec

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"moniker/sshfront/internal/words"
	"moniker/sshfront/record"
)

// sendLine is the command line of send.
type sendLine struct {
	lines, json, markdown bool
	id                    string
	reply                 record.ID
	place                 string
	text                  string // as it was typed; empty if the text is piped in
}

func (l *sendLine) define(f *pflag.FlagSet) {
	f.BoolVar(&l.lines, "lines", false, "make each line a message of its own")
	f.BoolVar(&l.markdown, "markdown", false, "draw piped text with its markup, as TEXT is")
	f.StringVar(&l.id, "id", "", "if a command with the same `ID` was interrupted, send only what is missing")
	f.TextVar(&l.reply, "reply", record.ID{}, "make the first message a reply to the message `ID`, as --json shows it")
	f.BoolVar(&l.json, "json", false, "print each message as a JSON object on a line")
}

// readSendLine reads the command line of send. ok is false if the command ends here.
func (c command) readSendLine() (l sendLine, exit int, ok bool) {
	var err error
	if c.args, l.text, err = cutBeforeText(c.flags(l.define), c.text); err != nil {
		return l, c.misused("%v.", err), false
	}
	args, exit, ok := c.options(l.define, 0, 1)
	switch text := words.Trim(l.text); {
	case !ok:
		return l, exit, false
	case len(args) == 0:
		return l, c.misused("send needs a ROOM. In a shell, write it without the #, or in quotes.\n%s", c.usage(c.entry)), false
	case !slices.Contains(c.args, "--") && misplacesOption(c.flags(new(sendLine).define), text):
		return l, c.misused("%.40q would be the text, because options stand before ROOM. Move the option there. To say it, write -- before ROOM, or pipe it in.\n%s",
			text, c.usage(c.entry)), false
	case text == "" || text == "-":
		l.text = ""
	}
	l.place = args[0]
	if l.text == "" && c.Width > 0 {
		return l, c.misused("there is no TEXT, and a terminal passes on no piped text. To pipe it in: ssh -T HOST send ROOM"), false
	}
	return l, exitDone, true
}

// cutBeforeText returns the options of a line and the word after them, and the text that follows. Of a
// text with several lines, the first keeps its indent.
func cutBeforeText(flags *pflag.FlagSet, line string) (args []string, text string, err error) {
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
	if strings.Contains(words.Trim(text), "\n") {
		gap := line[len(strings.TrimRightFunc(line[:len(line)-len(text)], words.IsBlank)) : len(line)-len(text)]
		_, separator := utf8.DecodeRuneInString(gap)
		text = gap[max(separator, strings.LastIndexByte(gap, '\n')+1):] + text
	}
	return args, text, nil
}

// misplacesOption reports whether a text begins with one of some options, also after - or --, or asks for help.
func misplacesOption(flags *pflag.FlagSet, text string) bool {
	word := words.Trim(strings.TrimPrefix(strings.TrimPrefix(text, "-- "), "- "))
	word = word[:strings.IndexFunc(word+"=", func(r rune) bool { return r == '=' || words.IsBlank(r) })]
	name, is := strings.CutPrefix(word, "--")
	return (is && flags.Lookup(name) != nil) || text == "-h" || text == "--help"
}
