package resume

import (
	"errors"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/safe"
)

// motdError is the error of a node that is not ready and has sent its message of the day.
type motdError struct {
	notReadyError
	motd Motd
}

func (e motdError) Unwrap() error { return e.notReadyError }

// troubleOf returns the error for a reply that reports trouble.
func troubleOf(r Ready) error {
	err := motdError{notReadyError: notReadyError(r.Trouble)}
	if ssh.Unmarshal(r.Motd, &err.motd) != nil {
		return err.notReadyError
	}
	return err
}

// noNodeError says why no node serves the terminal at the start. Its message ends with the message of the day if a
// node has sent one.
type noNodeError struct{ err error }

func (e noNodeError) Error() string { return e.In(lang.English) }
func (e noNodeError) Unwrap() error { return e.err }

func (e noNodeError) In(l lang.Lang) string {
	var sent motdError
	if !errors.As(e.err, &sent) {
		return l.Error(e.err)
	}
	return l.Error(e.err) + "\n" + texts.FormatMotd(l, safe.Line(sent.motd.Nick), safe.Text(sent.motd.Text))
}
