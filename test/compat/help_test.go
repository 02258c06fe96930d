package compat

import (
	"regexp"
	"strings"

	"moniker/test/support/rig"
)

// listCommands returns the binary's commands and their flags, as --help shows them.
func (c *callRecorder) listCommands() listing {
	l := listing{"moniker admin --dir": "text"} // Every local admin call in this test uses the flag.
	c.addCommand(l, "moniker")
	return l
}

// runHelp runs a command with --help. It sends admin commands to the node over SSH, which is faster than starting a
// process.
func (c *callRecorder) runHelp(command string, flags ...string) rig.Result {
	c.t.Helper()
	words := append(strings.Fields(command)[1:], append(flags, "--help")...)
	if strings.HasPrefix(command, "moniker admin ") {
		return sshExec(c.t, c.n1.SSH, "alice", strings.Join(words, " "))
	}
	return run(c.t, program, words...)
}

func (c *callRecorder) addCommand(l listing, command string) {
	c.t.Helper()
	r := c.runHelp(command)
	if r.Exit != 0 {
		c.t.Fatalf("%s --help: %s", command, r)
	}
	l[command] = "command"
	section := ""
	_, usage, _ := strings.Cut(r.Out, "Usage:\n")
	for line := range strings.Lines(continuationLine.ReplaceAllString(usage, " ")) {
		line = strings.TrimRight(line, "\n")
		switch {
		case line != "" && line[0] != ' ':
			section = line
		case section == "Flags:":
			c.addFlag(l, command, line)
		case strings.HasSuffix(section, "ommands:"):
			if name, _, _ := strings.Cut(strings.TrimSpace(line), " "); name != "" && name != "help" {
				c.addCommand(l, command+" "+name)
			}
		}
	}
}

// continuationLine matches the line break and the indentation with which a flag's description is wrapped.
var continuationLine = regexp.MustCompile(`\n {8,}`)

// flagLine matches the description of a flag in the output of --help:
//
//	-o, --output string   how answers look: table or json (default "table")
var flagLine = regexp.MustCompile(`^ +(?:-(\w), )?--([\w-]+)( \w+)?(?:  .*?)??(?: \(default "?([^",)]+).*\))?$`)

func (c *callRecorder) addFlag(l listing, command, line string) {
	c.t.Helper()
	if line == "" {
		return
	}
	m := flagLine.FindStringSubmatch(line)
	if m == nil {
		c.t.Fatalf("%s --help: not a flag: %q", command, line)
	}
	short, name, value, byDefault := m[1], m[2], m[3], m[4]
	if name == "help" {
		return
	}
	typ := "switch"
	if value != "" {
		typ = "text"
		if c.runHelp(command, "--"+name+"=x").Exit != 0 {
			typ = "number"
		}
	}
	if byDefault != "" {
		typ += ", default " + byDefault
	}
	l[command+" --"+name] = typ
	if short != "" {
		l[command+" -"+short] = "short for --" + name
	}
}

// listExecCommands returns the commands of `ssh HOST` and their flags, as its help shows them.
func (c *callRecorder) listExecCommands() listing {
	l, r := listing{}, clusterDriver{c.t, c.n1}
	flags := regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[\w-]+)( \w+)?`)
	for _, m := range regexp.MustCompile(`ssh HOST ([a-z]+)`).FindAllStringSubmatch(r.mustExec("alice", "help").Out, -1) {
		command := m[0]
		l[command] = "command"
		for _, flag := range flags.FindAllStringSubmatch(r.mustExec("alice", "help "+m[1]).Out, -1) {
			short, name, value := flag[1], flag[2], flag[3]
			l[command+" "+name] = "switch"
			if value != "" {
				l[command+" "+name] = "text"
			}
			if short != "" {
				l[command+" "+short] = "short for " + name
			}
		}
	}
	return l
}
