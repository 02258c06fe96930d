package cmdio

import (
	"errors"
	"testing"

	"moniker/cluster/store"
	"moniker/cmd/moniker/cli"
)

func TestCorruptStoreErrorKeepsHint(t *testing.T) {
	err := WithExitStatus(errors.Join(&store.Error{What: "n1/raft.db is damaged", Do: "do this"}))
	var e *cli.Error
	if !errors.As(err, &e) || e.What != "n1/raft.db is damaged." || e.Do != "do this" || e.Exit != cli.Failed {
		t.Errorf("the error is %+v, want a failure with the damaged file and the hint", err)
	}
}
