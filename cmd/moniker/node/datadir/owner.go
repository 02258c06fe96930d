package datadir

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"moniker/cmd/moniker/cli"
)

// CheckOwnedByCurrentUser returns an error if dir belongs to another OS user. The error includes a hint that shows how
// to rerun the command as that user. The hint is built from the command parameter (the command line without the program
// name) and the input parameter (the file to pipe to standard input, or ""). Open performs the same check, but does not
// know the full command line.
//
// The owner of a data directory is the user who last wrote node.json. If that file does not exist, the directory's
// own ownership applies. Root may not use another user's data directory, because the owner could not access files
// that root creates. Non-root users are refused only if they lack permission, so that a root-owned, group-writable
// volume is usable.
func CheckOwnedByCurrentUser(dir, command, input string) error {
	self := os.Geteuid()
	owner, usable := self, true
	for _, path := range []string{dir, filepath.Join(dir, RecordFile), filepath.Join(dir, DemoFile)} {
		if uid, may, ok := fileOwner(path); ok && usable {
			owner, usable = uid, may
		}
	}
	if owner == self || (usable && self != 0) {
		return nil
	}
	if self == 0 && os.Getenv("SUDO_UID") == strconv.Itoa(owner) && CheckEmpty(dir) == nil { // the owner deliberately used sudo to run a new node as root
		return nil
	}
	line := "sudo -u " + cli.QuoteArg(userName(owner)) + " moniker " + command
	if input != "" { // the owner may not be able to read the input file
		line = "sudo cat " + cli.QuoteArg(input) + " | " + line
	}
	hint := fmt.Sprintf("Nothing was changed. Run the command as that user:\n  %s\nOnly if %s shall run the node from now on: sudo chown -R %d %s",
		line, userName(self), self, cli.QuoteArg(dir))
	if owner == 0 && CheckEmpty(dir) == nil { // an empty, root-owned directory typically comes from sudo mkdir or a new volume
		hint = fmt.Sprintf("Nothing was changed. To give the data directory to %s: sudo chown -R %d %s", userName(self), self, cli.QuoteArg(dir))
	}
	return cli.Failf(hint, "%s belongs to the user %s, and this command runs as %s.", cli.Path(dir), userName(owner), userName(self))
}

// ForeignOwner reports whether path belongs to an OS user other than this one and root, and returns that user's name.
// For a symbolic link, it checks both the link and its target.
func ForeignOwner(path string) (name string, foreign bool) {
	isForeign := func(uid int) bool { return uid != 0 && uid != os.Geteuid() }
	if uid, ok := linkOwner(path); ok && isForeign(uid) {
		return userName(uid), true
	}
	if uid, _, ok := fileOwner(path); ok && isForeign(uid) {
		return userName(uid), true
	}
	return "", false
}

// userName returns the name of an OS user. If the lookup fails, it returns "#uid", which sudo also accepts.
func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return "#" + strconv.Itoa(uid)
}
