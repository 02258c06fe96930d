package chat

import (
	"errors"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
)

func TestNodeAtCapacityIsNotReportedAsUnreachable(t *testing.T) {
	err := toCLIError(lang.English, &resume.NodeError{Node: "n1", Err: resume.DisconnectError("full")}, "")
	var e *cli.Error
	if !errors.As(err, &e) || e.Exit != cli.NoLeader || e.What != "No node accepts your login." || e.Do != "n1: full" {
		t.Errorf("the error is %#v, want a refused login with the reason of n1", err)
	}
}
