package compat

import (
	"regexp"
	"strings"

	"moniker/test/rig"
)

// commands lists the program's commands and their flags, as --help shows them.
func (c *caller) commands() list {
	l := list{"moniker admin --dir": "text"} // each call of this test uses it
	c.addCommand(l, "moniker")
	return l
}

// help calls a command with --help. A node answers that for admin commands, which
// takes less time than a process.
func (c *caller) help(command string, flags ...string) rig.Result {
	c.t.Helper()
	words := append(strings.Fields(command)[1:], append(flags, "--help")...)
	if strings.HasPrefix(command, "moniker admin ") {
		return execute(c.t, c.n1.ssh, "alice", strings.Join(words, " "))
	}
	return run(c.t, program, words...)
}

func (c *caller) addCommand(l list, command string) {
	c.t.Helper()
	r := c.help(command)
	if r.Exit != 0 {
		c.t.Fatalf("%s --help: %s", command, r)
	}
	l[command] = "command"
	section := ""
	_, usage, _ := strings.Cut(r.Out, "Usage:\n")
	for line := range strings.Lines(usage) {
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

// flagLine is a flag in the text of --help:
//
//	-o, --output string   how answers look: table or json (default "table")
var flagLine = regexp.MustCompile(`^ +(?:-(\w), )?--([\w-]+)( \w+)?(?:  .*?)??(?: \(default "?([^",)]+).*\))?$`)

func (c *caller) addFlag(l list, command, line string) {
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
		if c.help(command, "--"+name+"=x").Exit != 0 {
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

// hostCommands lists the commands of `ssh HOST` and their flags, as its help shows them.
func (c *caller) hostCommands() list {
	l, r := list{}, recorder{c.t, c.n1}
	flags := regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[\w-]+)( \w+)?`)
	for _, m := range regexp.MustCompile(`ssh HOST ([a-z]+)`).FindAllStringSubmatch(r.runs("alice", "help").Out, -1) {
		command := m[0]
		l[command] = "command"
		for _, flag := range flags.FindAllStringSubmatch(r.runs("alice", "help "+m[1]).Out, -1) {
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
