package folder

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"moniker/cmd/moniker/cli"
)

// CheckUser returns an error if dir is the folder of another user. command is the command line for that user,
// without the name of the program, and input is a file for its standard input, or "". Open checks this too,
// but does not know the whole command.
//
// A folder belongs to the user who has last written its record, and to the owner of the directory if it
// has none. Root is refused because the files of root would lock that user out. Other users are refused
// only if they lack the rights, so that a volume of root that a group may write is usable.
func CheckUser(dir, command, input string) error {
	self := os.Geteuid()
	owner, usable := self, true
	for _, path := range []string{dir, filepath.Join(dir, RecordFile), filepath.Join(dir, DemoFile)} {
		if uid, may, ok := ownerOf(path); ok && usable {
			owner, usable = uid, may
		}
	}
	if owner == self || (usable && self != 0) {
		return nil
	}
	if self == 0 && os.Getenv("SUDO_UID") == strconv.Itoa(owner) && CheckEmpty(dir) == nil { // that user has chosen root for a new node
		return nil
	}
	line := "sudo -u " + cli.QuoteArg(userName(owner)) + " moniker " + command
	if input != "" { // that user may not be able to read it
		line = "sudo cat " + cli.QuoteArg(input) + " | " + line
	}
	do := fmt.Sprintf("Nothing was changed. Run the command as that user:\n  %s\nOnly if %s shall run the node from now on: sudo chown -R %d %s",
		line, userName(self), self, cli.QuoteArg(dir))
	if owner == 0 && CheckEmpty(dir) == nil { // as after sudo mkdir, or on a new volume
		do = fmt.Sprintf("Nothing was changed. To give the folder to %s: sudo chown -R %d %s", userName(self), self, cli.QuoteArg(dir))
	}
	return cli.Failf(do, "%s belongs to the user %s, and this command runs as %s.", cli.Path(dir), userName(owner), userName(self))
}

// userName returns the name of a user, or its number as sudo takes it.
func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return "#" + strconv.Itoa(uid)
}
