package exec

import (
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"moniker/sshfront/internal/words"
)

// sendLine is the command line of send.
type sendLine struct {
	lines, json, markdown bool
	id                    string
	place                 string
	text                  string // as it was typed; empty if the text is piped in
}

func (l *sendLine) define(f *pflag.FlagSet) {
	f.BoolVar(&l.lines, "lines", false, "make each line a message of its own")
	f.BoolVar(&l.markdown, "markdown", false, "draw piped text with its markup, as TEXT is")
	f.StringVar(&l.id, "id", "", "if a command with the same `ID` was interrupted, send only what is missing")
	f.BoolVar(&l.json, "json", false, "print each message as a JSON object on a line")
}

// readSendLine reads the command line of send. ok is false if the command ends here.
func readSendLine(c command) (l sendLine, exit int, ok bool) {
	var err error
	if c.args, l.text, err = cutBeforeText(c.flags(l.define), c.text); err != nil {
		return l, c.misused("%v.", err), false
	}
	args, exit, ok := c.options(l.define, 0, 1)
	switch text := words.Trim(l.text); {
	case !ok:
		return l, exit, false
	case len(args) == 0:
		return l, c.misused("send needs a ROOM. In a shell, write it without the #, or in quotes.\n%s", c.entry.usage()), false
	case onlyOptions(c.flags(new(sendLine).define), text):
		return l, c.misused("%q would be the text, because options stand before ROOM. To say it, pipe it in.\n%s", text, c.entry.usage()), false
	case text == "" || text == "-":
		l.text = ""
	}
	if l.place = args[0]; l.text == "" && c.Width > 0 {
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
		if args = append(args, word); isLast || !isValue && !strings.HasPrefix(word, "-") {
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

// onlyOptions reports whether a text is nothing but options, with or without a -.
func onlyOptions(flags *pflag.FlagSet, text string) bool {
	if text == "-" || !strings.HasPrefix(text, "-") {
		return false
	}
	args, err := words.Split(text)
	if err != nil {
		return false
	}
	flags.BoolP("help", "h", false, "")
	err = flags.Parse(append(args, "-")) // it is the value of an option that lacks one
	return err == nil && flags.NFlag() > 0 && strings.Trim(strings.Join(flags.Args(), ""), "-") == ""
}
