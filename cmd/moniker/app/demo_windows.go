package app

import (
	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
)

// demoCommand returns a stub command that fails and lists the supported platforms. The demo suspends and resumes its
// nodes with signals and passes pipes to them, which Windows does not support.
func demoCommand(cmdio.Streams) *cobra.Command {
	return cli.Command("demo", "run a cluster to try moniker, on Linux and macOS", func(*cobra.Command, []string) error {
		return cli.Failf("Run it on Linux or macOS, or in WSL.", "A demo cannot run on Windows.")
	})
}
