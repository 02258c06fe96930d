package admin

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Complete returns the commands and options that can follow args and begin with prefix, each
// with a tab and its description. It needs no node. Names come from Known.
func Complete(args []string, prefix string) []string {
	cmd, _, err := (&call{program: true}).tree().Find(args)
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

// List is a command that lists what an argument can be, and the JSON field that has it.
type List struct {
	Args  []string
	Field string
}

// Known returns how a node lists what the next argument after args can be. ok is false if there is
// no list of it.
func Known(args []string) (l List, ok bool) {
	cmd, rest, err := (&call{}).tree().Find(args)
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

// Endless reports whether a command runs until the caller stops it, so that being stopped
// is a success.
func Endless(args []string) bool { return annotated(args, endless) }

// WritesFile reports whether the answer to a command is a file and not text.
func WritesFile(args []string) bool { return annotated(args, file) }

// IsSlow reports whether a command writes its progress to standard error.
func IsSlow(args []string) bool { return annotated(args, slow) }

// ReadsBackup reports whether a command reads a backup from standard input.
func ReadsBackup(args []string) bool { return annotated(args, readsBackup) }

// Changes reports whether a command may change something. It returns true for a command
// that does not exist.
func Changes(args []string) bool { return !annotated(args, query) }

func annotated(args []string, annotation string) bool {
	cmd, _, err := (&call{}).tree().Find(args)
	return err == nil && cmd.Annotations[annotation] != ""
}
