package config

import (
	"os"
	"path/filepath"
	"runtime"

	"moniker/cmd/moniker/node/datadir"
)

// DemoDir is the default directory of `moniker demo`.
const DemoDir = "./moniker-demo"

// ServiceDir is the data directory of the systemd service.
const ServiceDir = "/var/lib/moniker"

// userDataDir returns a node's data directory under the per-user data location, such as ~/.local/share. It returns ""
// if the environment defines no such location. The node uses the subdirectory "moniker/node", because on macOS the
// chat clients store their files directly in "moniker".
func userDataDir(goos string, env func(string) string) string {
	base, subdir := env("HOME"), ".local/share"
	switch xdg := env("XDG_DATA_HOME"); {
	case filepath.IsAbs(xdg):
		base, subdir = xdg, ""
	case goos == "windows":
		base, subdir = env("LocalAppData"), ""
	case goos == "darwin":
		subdir = "Library/Application Support"
	}
	if !filepath.IsAbs(base) {
		return ""
	}
	return filepath.Join(base, subdir, "moniker", "node")
}

// IsDirEnvSet reports whether MONIKER_DIR is set, even if it is empty.
func IsDirEnvSet() bool {
	_, set := os.LookupEnv("MONIKER_DIR")
	return set
}

// DefaultDir returns the current user's default data directory. It returns "" if MONIKER_DIR is set, even to an empty
// value. A script that leaves the variable empty by mistake must not operate on the default directory, which holds a
// different cluster.
func DefaultDir() string {
	if IsDirEnvSet() {
		return ""
	}
	return userDataDir(runtime.GOOS, os.Getenv)
}

// ServerDirs returns the directories in which `moniker admin` looks for a node after DemoDir, in that order.
func ServerDirs() []string {
	return []string{ServiceDir, DefaultDir()}
}

// ResolveDataDir returns c.Dir if it is set. Otherwise it returns the default directory if that directory already
// holds a node or --init is given. In all other cases it returns "". The restriction protects a member that is
// started without --dir by mistake. In an empty default directory, it would assume that its disk was lost and rejoin
// as a replacement node.
func (c Config) ResolveDataDir() string {
	dir := DefaultDir()
	if c.Dir != "" || dir == "" {
		return c.Dir
	}
	if _, err := os.Lstat(filepath.Join(dir, datadir.RecordFile)); err != nil && !c.Init {
		return ""
	}
	return dir
}
