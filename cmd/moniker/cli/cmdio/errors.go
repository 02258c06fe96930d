package cmdio

import (
	"errors"
	"strings"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/cmd/moniker/cli"
)

// UsageError returns an error with exit status cli.Usage and the given message and hint.
func UsageError(message, hint string) error {
	return &cli.Error{Exit: cli.Usage, What: message, Do: hint}
}

// CombineUsageErrors combines several usage errors into one. It returns nil if all are nil.
func CombineUsageErrors(all ...error) error {
	var messages, hints []string
	for _, err := range all {
		if e, ok := errors.AsType[*cli.Error](err); ok {
			messages = append(messages, strings.TrimSuffix(e.What, "."))
			hints = append(hints, e.Do)
		}
	}
	if len(messages) == 0 {
		return nil
	}
	return UsageError(strings.Join(messages, "; ")+".", strings.Join(hints, "\n"))
}

// WithExitStatus converts err to a *cli.Error, and adds a hint for known causes. The exit status is cli.Removed for
// cluster.ErrRemoved and cli.Failed otherwise. If err is nil or already wraps a *cli.Error, it is returned unchanged.
func WithExitStatus(err error) error {
	var known *cli.Error
	if err == nil || errors.As(err, &known) {
		return err
	}
	if twin, ok := errors.AsType[cluster.TwinError](err); ok {
		return cli.Failf("Only one process may run with a node's data directory. For another node, use an empty data directory and a new join token: moniker admin token create", "%s.", twin.Error())
	}
	if unusable, ok := errors.AsType[*store.Error](err); ok {
		return cli.Failf(unusable.Do, "%s.", unusable.What)
	}
	if errors.Is(err, cluster.ErrRemoved) {
		return &cli.Error{
			Exit: cli.Removed, What: cluster.ErrRemoved.Error() + ".",
			Do: "To let this machine join again, use an empty data directory and a new join token: moniker admin token create",
		}
	}
	return cli.Failf("", "%s.", strings.TrimRight(err.Error(), "."))
}
