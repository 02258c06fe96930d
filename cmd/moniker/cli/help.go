package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/sshfront/text/flaghelp"
)

const (
	helpWidth = 80

	// positionAnnotation is the key in cobra.Command.Annotations by whose value the help sorts a list of commands.
	// Cobra itself sorts commands by name.
	positionAnnotation = "position"
)

// AddSection adds subcommands that the help of parent lists under a title, in the given order.
func AddSection(parent *cobra.Command, title string, children ...*cobra.Command) {
	parent.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, child := range children {
		child.GroupID = title
	}
	addInOrder(parent, children)
}

func addInOrder(parent *cobra.Command, children []*cobra.Command) {
	for i, child := range children {
		if child.Annotations == nil {
			child.Annotations = map[string]string{}
		}
		child.Annotations[positionAnnotation] = fmt.Sprintf("%03d", i)
	}
	parent.AddCommand(children...)
}

// PrintHelp prints the help of cmd: a summary, the examples, and then the details. Pass it to cobra's SetHelpFunc.
func PrintHelp(cmd *cobra.Command, _ []string) {
	w := cmd.OutOrStdout()
	summary, details, _ := strings.Cut(strings.TrimSpace(cmd.Long), "\n\n")
	if summary == "" && cmd.Short != "" {
		summary = strings.ToUpper(cmd.Short[:1]) + cmd.Short[1:] + "."
	}
	fmt.Fprintln(w, summary)
	printSection(w, "Examples", cmd.Example)
	if details != "" {
		fmt.Fprintf(w, "\n%s\n", fitToWidth(details))
	}
	if cmd.HasAvailableSubCommands() {
		printSection(w, "Usage", "  "+cmd.CommandPath()+" COMMAND")
		printCommands(w, cmd)
	} else {
		printSection(w, "Usage", "  "+cmd.UseLine())
	}
	printFlags(w, "Flags", cmd.LocalFlags())
	printFlags(w, "Global Flags", cmd.InheritedFlags())
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "\nTo explain a command: %s COMMAND --help\n", cmd.CommandPath())
	}
}

// fitToWidth breaks the long lines of a text and shortens its tabs. The help of cobra's completion commands has both.
func fitToWidth(text string) string {
	var lines []string
	for line := range strings.SplitSeq(strings.ReplaceAll(text, "\t", "  "), "\n") {
		for len(line) > helpWidth {
			space := strings.LastIndex(line[:helpWidth+1], " ")
			if space <= 0 {
				break
			}
			lines = append(lines, line[:space])
			line = line[space+1:]
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

func printCommands(w io.Writer, parent *cobra.Command) {
	children := slices.Clone(parent.Commands())
	slices.SortStableFunc(children, func(a, b *cobra.Command) int {
		return cmp.Compare(a.Annotations[positionAnnotation], b.Annotations[positionAnnotation])
	})
	rows := map[string]string{} // by group id
	for _, child := range children {
		if child.IsAvailableCommand() {
			rows[child.GroupID] += fmt.Sprintf("  %-*s %s\n", child.NamePadding(), child.Name(), child.Short)
		}
	}
	ungroupedTitle := "Commands"
	for _, group := range parent.Groups() {
		printSection(w, group.Title, rows[group.ID])
		ungroupedTitle = "Other commands"
	}
	printSection(w, ungroupedTitle, rows[""])
}

func printFlags(w io.Writer, title string, flags *pflag.FlagSet) {
	printSection(w, title, flaghelp.List(flags, helpWidth))
}

// printSection prints nothing if body is empty.
func printSection(w io.Writer, title, body string) {
	if body != "" {
		fmt.Fprintf(w, "\n%s:\n%s\n", title, strings.TrimRight(body, "\n"))
	}
}
