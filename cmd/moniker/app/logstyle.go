package app

import (
	"io"

	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/nodelog"
)

// styleOfConfig returns the style that c and its folder ask for, also if c is not valid.
func styleOfConfig(c config.Config) nodelog.Style {
	var was folder.Record
	if c.Dir != "" {
		was, _, _ = folder.ReadRecord(c.Dir) // serve reports the error
	}
	return nodelog.StyleOf(c.Record(was))
}

// styleOfArgs returns the style for a command line of serve that could not be parsed.
func styleOfArgs(args []string) nodelog.Style {
	var c config.Config
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.SetOutput(io.Discard)
	cli.PathVar(flags, &c.Dir, "dir", "")
	c.DefineOptions(flags)
	flags.Parse(args)
	config.ReadEnvironment(flags)
	c.Dir = c.DirToServe()
	return styleOfConfig(c)
}
