package app

import (
	"io"

	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/nodelog"
)

// logStyleFromConfig returns the log style selected by c and by the options saved in its data directory. It works
// even if c is invalid.
func logStyleFromConfig(c config.Config) nodelog.Style {
	var prev datadir.Record
	if c.Dir != "" {
		prev, _, _ = datadir.ReadRecord(c.Dir) // a read error is reported later, when the node starts
	}
	return nodelog.StyleFromOptions(c.EffectiveNodeSettings(prev))
}

// logStyleFromArgs extracts the log style from the arguments of `moniker serve`, ignoring parse errors.
func logStyleFromArgs(args []string) nodelog.Style {
	var c config.Config
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.SetOutput(io.Discard)
	cli.PathVar(flags, &c.Dir, "dir", "")
	c.DefineOptions(flags)
	flags.Parse(args)
	config.ReadEnvironment(flags)
	c.Dir = c.ResolveDataDir()
	return logStyleFromConfig(c)
}
