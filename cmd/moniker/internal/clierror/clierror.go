package clierror

import (
	"errors"
	"strings"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/cmd/moniker/cli"
)

// Usage returns an error with exit status cli.Usage. what is its message, and do is its hint.
func Usage(what, do string) error { return &cli.Error{Exit: cli.Usage, What: what, Do: do} }

// JoinUsage joins errors of Usage into one. It returns nil if all are nil.
func JoinUsage(all ...error) error {
	var faults, hints []string
	for _, err := range all {
		if e, ok := errors.AsType[*cli.Error](err); ok {
			faults = append(faults, strings.TrimSuffix(e.What, "."))
			hints = append(hints, e.Do)
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return Usage(strings.Join(faults, "; ")+".", strings.Join(hints, "\n"))
}

// WithExitStatus turns every other error into a cli.Error with exit status Failed.
func WithExitStatus(err error) error {
	var known *cli.Error
	if err == nil || errors.As(err, &known) {
		return err
	}
	var twin cluster.TwinError
	if errors.As(err, &twin) {
		return cli.Failf("A folder is one node and runs once. For another node, use an empty folder and a new token: moniker admin token create", "%s.", twin.Error())
	}
	var unusable *store.Error
	if errors.As(err, &unusable) {
		return cli.Failf(unusable.Do, "%s.", unusable.What)
	}
	if errors.Is(err, cluster.ErrRemoved) {
		return &cli.Error{
			Exit: cli.Removed, What: cluster.ErrRemoved.Error() + ".",
			Do: "To let this machine join again, use an empty folder and a new token: moniker admin token create",
		}
	}
	return cli.Failf("", "%s.", strings.TrimRight(err.Error(), "."))
}
