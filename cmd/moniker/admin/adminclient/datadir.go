package adminclient

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
)

// CommandFor returns the start of the command line with which an operator reaches this process's node, whose data
// directory is dir. It has --dir only if `moniker admin` would not find the node without it.
func CommandFor(dir string) string {
	command, found := "moniker admin", cli.ExpandPath(config.Getenv("MONIKER_DIR"))
	if config.IsService() { // the operator's shell has neither the service's user nor its environment
		command, found = "sudo "+command, config.ServiceDir
	} else if found == "" {
		found, _ = defaultTargetDir(io.Discard) // without a result, the command gets --dir
	}
	if filepath.IsAbs(found) && filepath.Clean(found) == filepath.Clean(dir) {
		return command
	}
	return command + " --dir " + cli.QuoteArg(dir)
}

// defaultTargetDir returns the data directory to use when an admin command does not specify one. It writes notices to
// w.
func defaultTargetDir(w io.Writer) (string, error) {
	return selectDataDir(w, slices.Insert(config.ServerDirs(), 0, config.DemoDir)...)
}

// selectDataDir returns the first directory that has a running node. It falls back to the first directory that
// exists, and fails if none does. If several directories exist, it reports its choice to w.
func selectDataDir(w io.Writer, dirs ...string) (string, error) {
	existing := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
		info, err := os.Stat(dir)
		return err != nil || !info.IsDir()
	})
	switch len(existing) {
	case 0:
		return "", &cli.Error{
			Exit: cli.NoLeader, What: "found no running node.",
			Do: "Nothing was changed. If a node runs, give its data directory: --dir DIR\nTo start a node: moniker demo, or moniker serve --dir DIR",
		}
	case 1:
		return existing[0], nil
	}
	chosen := existing[max(0, slices.IndexFunc(existing, hasRunningNode))]
	var others []string
	for _, dir := range existing {
		if dir != chosen {
			others = append(others, "--dir "+cli.QuoteArg(dir))
		}
	}
	fmt.Fprintf(w, "Using %s. For another data directory: %s\n", chosen, strings.Join(others, " or "))
	return chosen, nil
}

func hasRunningNode(dir string) bool {
	conn, err := socket.Any(dir)
	if err == nil {
		conn.Close()
	}
	return err == nil
}
