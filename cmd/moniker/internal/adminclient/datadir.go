package adminclient

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/socket"
)

// packagedDir is the folder of the systemd service.
const packagedDir = "/var/lib/moniker"

// dirToAsk returns the folder for an admin command that names none. Notices go to w.
func dirToAsk(w io.Writer) string {
	return firstRunning(w, config.DemoDir, packagedDir, config.DefaultDir())
}

// firstRunning returns the first of dirs in which a node runs, or else the first that exists, or else the first.
// If several exist, it reports its choice to w.
func firstRunning(w io.Writer, dirs ...string) string {
	existing := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
		info, err := os.Stat(dir)
		return err != nil || !info.IsDir()
	})
	switch len(existing) {
	case 0:
		return dirs[0]
	case 1:
		return existing[0]
	}
	chosen := existing[max(0, slices.IndexFunc(existing, hasRunningNode))]
	var others []string
	for _, dir := range existing {
		if dir != chosen {
			others = append(others, "--dir "+cli.QuoteArg(dir))
		}
	}
	fmt.Fprintf(w, "Using %s. For another folder: %s\n", chosen, strings.Join(others, " or "))
	return chosen
}

func hasRunningNode(dir string) bool {
	conn, err := socket.Any(dir)
	if err == nil {
		conn.Close()
	}
	return err == nil
}
