package admin

import (
	"strings"

	"moniker/cmd/moniker/admin/team"
	"moniker/cmd/moniker/cli"
	"moniker/fsm/id"
)

// removedKeyJSON is a key that the file of `team sync` or `allow sync` lists, although it was removed from its account.
type removedKeyJSON struct {
	Nick nullString     `json:"nick"`
	Key  id.Fingerprint `json:"key"`
}

func removedKeysToJSON(keys []team.RemovedKey) []removedKeyJSON {
	all := []removedKeyJSON{}
	for _, k := range keys {
		all = append(all, removedKeyJSON{nullString(k.Nick), k.Key})
	}
	return all
}

// removedKeysError returns the error of a sync whose file lists removed keys, or nil if there are none. The sync fails
// because either a user cannot log in, or the file would readmit a lost key after a restore.
func removedKeysError(keys []removedKeyJSON) error {
	if len(keys) == 0 {
		return nil
	}
	var each []string
	for _, k := range keys {
		each = append(each, strings.TrimSpace(string(k.Nick)+" "+shortKey(k.Key)))
	}
	return cli.Failf("This does not hold up the rest of the file. Delete the line of a lost key, or admit the key again with `key add`.",
		"the file lists a removed key, which stays out: %s.", strings.Join(each, ", "))
}

// lastError returns the last error that is not nil, and prints those before it.
func (c *call) lastError(errs ...error) (last error) {
	for _, err := range errs {
		if err != nil {
			cli.Print(c.Stderr, last)
			last = err
		}
	}
	return last
}
