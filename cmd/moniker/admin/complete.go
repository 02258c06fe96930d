package admin

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Complete returns the subcommands or flags that can follow args and begin with prefix, for shell completion. Each is
// followed by a tab and its description. Complete does not need a running node. To complete arguments such as
// nicknames, see Known.
func Complete(args []string, prefix string) []string {
	cmd, _, err := (&call{localHelp: true}).rootCommand().Find(args)
	if err != nil {
		return nil
	}
	var all []string
	add := func(word, description string) {
		if strings.HasPrefix(word, prefix) {
			all = append(all, word+"\t"+description)
		}
	}
	if strings.HasPrefix(prefix, "-") {
		option := func(f *pflag.Flag) { add("--"+f.Name, f.Usage) }
		cmd.LocalFlags().VisitAll(option)
		cmd.InheritedFlags().VisitAll(option)
		return all
	}
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() {
			add(child.Name(), child.Short)
		}
	}
	return all
}

// List describes how to fetch completion candidates. Args is a list command to run on a node, and Field is the JSON
// field of its output that holds the candidates.
type List struct {
	Args  []string
	Field string
}

// Known returns the list command that yields completion candidates for the argument that follows args. ok is false if
// there is no such command.
func Known(args []string) (l List, ok bool) {
	cmd, rest, err := (&call{}).rootCommand().Find(args)
	if err != nil || !cmd.Runnable() || cmd.HasSubCommands() {
		return List{}, false
	}
	given := slices.DeleteFunc(slices.Clone(rest), func(a string) bool { return strings.HasPrefix(a, "-") })
	wants := strings.Fields(cmd.Use)[1:]
	if len(wants) == 0 || (len(given) >= len(wants) && !strings.HasSuffix(wants[len(wants)-1], "...]")) {
		return List{}, false
	}
	group, field := "nick", "nick"
	switch wants[min(len(given), len(wants)-1)] {
	case "ROOM":
		group, field = "room", "room"
	case "ID":
		group, field = cmd.Parent().Name(), "id"
	case "NAME":
		if parent := cmd.Parent().Name(); parent == "node" || parent == "setting" {
			group, field = parent, "name"
		}
	case "OLD", "WHO", "[NAME...]":
	default:
		return List{}, false
	}
	return List{[]string{group, "list", "--stale", "-o", "json"}, field}, true
}

// Endless reports whether a command runs until the caller stops it. Interrupting such a command counts as success.
func Endless(args []string) bool { return hasAnnotation(args, annotationStreaming) }

// WritesFile reports whether a command outputs a file rather than text.
func WritesFile(args []string) bool { return hasAnnotation(args, annotationFileOutput) }

// IsSlow reports whether a command writes its progress to standard error.
func IsSlow(args []string) bool { return hasAnnotation(args, annotationShowsProgress) }

// ReadsBackup reports whether a command reads a backup from standard input.
func ReadsBackup(args []string) bool { return hasAnnotation(args, annotationReadsBackup) }

// Changes reports whether a command may change something. It returns true for a command
// that does not exist.
func Changes(args []string) bool { return !hasAnnotation(args, annotationReadOnly) }

func hasAnnotation(args []string, annotation string) bool {
	cmd, _, err := (&call{}).rootCommand().Find(args)
	return err == nil && cmd.Annotations[annotation] != ""
}
