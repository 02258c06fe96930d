package app

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/socket"
)

// packagedDir is the folder of the systemd service.
const packagedDir = "/var/lib/moniker"

// userDir returns the folder for a node in the user's place for data, or "" if the environment names no such
// place. It is a subfolder, because on macOS the clients keep their files in the folder above it.
func userDir(system string, env func(string) string) string {
	base, below := env("HOME"), ".local/share"
	switch xdg := env("XDG_DATA_HOME"); {
	case filepath.IsAbs(xdg):
		base, below = xdg, ""
	case system == "windows":
		base, below = env("LocalAppData"), ""
	case system == "darwin":
		below = "Library/Application Support"
	}
	if !filepath.IsAbs(base) {
		return ""
	}
	return filepath.Join(base, below, "moniker", "node")
}

// hasDirVariable reports whether MONIKER_DIR is set, even if it is empty.
func hasDirVariable() bool {
	_, set := os.LookupEnv("MONIKER_DIR")
	return set
}

// ownDir returns this user's folder for a node. It returns "" if MONIKER_DIR is set, because a script that
// leaves the variable empty means another folder, and so another cluster.
func ownDir() string {
	if hasDirVariable() {
		return ""
	}
	return userDir(runtime.GOOS, os.Getenv)
}

// dirToServe returns Dir, or else the user's folder, or "". Only --init puts a new node there, because a member
// whose --dir was left out by mistake would take its disk for lost and replace itself.
func (c Config) dirToServe() string {
	dir := ownDir()
	if c.Dir != "" || dir == "" {
		return c.Dir
	}
	if _, err := os.Lstat(filepath.Join(dir, folder.RecordFile)); err != nil && !c.Init {
		return ""
	}
	return dir
}

// dirToAsk returns the folder for an admin command that names none. Notices go to w.
func dirToAsk(w io.Writer) string {
	return firstRunning(w, defaultDir, packagedDir, ownDir())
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
