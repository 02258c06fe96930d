//go:build !windows

package app

import (
	"os"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/demo"
	"moniker/cmd/moniker/node/config"
)

func demoCommand(s cmdio.Streams) *cobra.Command {
	c := demo.Config{Dir: config.DemoDir, Stdin: s.In, Stdout: s.Out}
	cmd := cli.Command("demo", "run a local cluster to try moniker", func(cmd *cobra.Command, _ []string) error {
		program, err := os.Executable()
		if err != nil {
			return cli.Failf("", "cannot find the file of this program: %s.", cli.Reason(err))
		}
		c.Program, c.Agent = program, os.Getenv("SSH_AUTH_SOCK")
		c.Home, _ = os.UserHomeDir()
		for flag, n := range map[string]int{"nodes": c.Nodes, "ssh-port": c.SSHPort} {
			if n == 0 && cmd.Flags().Changed(flag) { // reject an explicit 0, because demo.Config would treat it as "use the default"
				return cmdio.UsageError("--"+flag+" cannot be 0.", "Leave it out for the default.")
			}
		}
		return demo.Run(cmd.Context(), c)
	})
	cmd.Long = "Run a cluster on this machine, and show how to log in. Ctrl-C or quit stops it.\n" +
		"Nicknames, messages and the host key are kept for the next run.\n\n" +
		"In a terminal, the demo has a prompt with these commands:\n\n" +
		demo.CommandList("  ") +
		"\nchaos ends with the longest time without a majority, measured by a read every\n" +
		"50 ms. It then says what became of the nicknames, and whether all nodes agree.\n" +
		"To repeat a run of chaos, add its seed: chaos 30s 4711"
	cmd.Example = "  moniker demo\n" +
		"  moniker demo --dir demo5 --nodes 5 --ssh-port 2301"
	flags := cmd.Flags()
	cli.PathVar(flags, &c.Dir, "dir", "directory for the data of the nodes")
	flags.IntVar(&c.Nodes, "nodes", 0, "number of nodes (default 3, or that of the last run)")
	flags.IntVar(&c.SSHPort, "ssh-port", 0, "SSH port of the first node; the other nodes use the next ports (default 2201, or that of the last run)")
	return cmd
}
