package app

import (
	"io"

	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
)

// styleOfConfig returns the style that c and its folder ask for, also if c is not valid.
func styleOfConfig(c Config) logStyle {
	var was folder.Record
	if c.Dir != "" {
		was, _, _ = folder.ReadRecord(c.Dir) // serve reports the error
	}
	return styleOf(c.record(was))
}

// styleOfArgs returns the style for a command line of serve that could not be parsed.
func styleOfArgs(args []string) logStyle {
	var c Config
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.SetOutput(io.Discard)
	cli.PathVar(flags, &c.Dir, "dir", "")
	c.defineOptions(flags)
	flags.Parse(args)
	readEnvironment(flags)
	c.Dir = c.dirToServe()
	return styleOfConfig(c)
}
