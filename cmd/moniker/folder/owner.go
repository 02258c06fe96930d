package folder

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"moniker/cmd/moniker/cli"
)

// CheckUser returns an error if dir belongs to another OS user. The error suggests how to rerun the command as that
// user. For this hint, command is the command line without the program name, and input is the file to pipe to
// standard input, or "". Open performs the same check, but does not know the full command line.
//
// A data directory belongs to the user who last wrote its record file or, if there is no record, to the owner of the
// directory. Root is refused because files created by root would lock that user out. Other users are refused only if
// they lack permission, so that a root-owned, group-writable volume is usable.
func CheckUser(dir, command, input string) error {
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
	if owner == 0 && CheckEmpty(dir) == nil { // typical after sudo mkdir, or on a new volume
		hint = fmt.Sprintf("Nothing was changed. To give the folder to %s: sudo chown -R %d %s", userName(self), self, cli.QuoteArg(dir))
	}
	return cli.Failf(hint, "%s belongs to the user %s, and this command runs as %s.", cli.Path(dir), userName(owner), userName(self))
}

// userName returns the name of an OS user. If the lookup fails, it returns "#uid", which sudo also accepts.
func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return "#" + strconv.Itoa(uid)
}
