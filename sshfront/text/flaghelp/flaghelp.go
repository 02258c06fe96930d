// Package flaghelp lists a command's flags, for the help of the program and of the commands over SSH.
package flaghelp

import "github.com/spf13/pflag"

// List returns the flags with their descriptions, wrapped to width columns. A switch is listed without a value.
func List(flags *pflag.FlagSet, width int) string {
	listed := pflag.FlagSet{SortFlags: flags.SortFlags}
	flags.VisitAll(func(f *pflag.Flag) {
		shown := *f
		if f.Value.Type() == "bool" {
			shown.Value = bareSwitch{f.Value}
		}
		listed.AddFlag(&shown)
	})
	return listed.FlagUsagesWrapped(width)
}

// bareSwitch hides the method IsBoolFlag, for which pflag would list each switch as --name[=true|false].
type bareSwitch struct{ pflag.Value }
