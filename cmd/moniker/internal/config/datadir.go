package config

import (
	"os"
	"path/filepath"
	"runtime"

	"moniker/cmd/moniker/folder"
)

// DemoDir is the default directory of `moniker demo`.
const DemoDir = "./moniker-demo"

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

// HasDirVariable reports whether MONIKER_DIR is set, even if it is empty.
func HasDirVariable() bool {
	_, set := os.LookupEnv("MONIKER_DIR")
	return set
}

// DefaultDir returns this user's folder for a node. It returns "" if MONIKER_DIR is set, because a script that
// leaves the variable empty means another folder, and so another cluster.
func DefaultDir() string {
	if HasDirVariable() {
		return ""
	}
	return userDir(runtime.GOOS, os.Getenv)
}

// DirToServe returns Dir, or else the user's folder, or "". Only --init puts a new node there, because a member
// whose --dir was left out by mistake would take its disk for lost and replace itself.
func (c Config) DirToServe() string {
	dir := DefaultDir()
	if c.Dir != "" || dir == "" {
		return c.Dir
	}
	if _, err := os.Lstat(filepath.Join(dir, folder.RecordFile)); err != nil && !c.Init {
		return ""
	}
	return dir
}
