package frontadapter

import (
	"errors"
	"testing"

	"moniker/cluster"
	"moniker/sshfront/chat/propose"
)

func TestSessionErrorPreservesRejectionReason(t *testing.T) {
	for from, want := range map[error]error{cluster.ErrBusy: propose.ErrBusy, cluster.ErrDiskFull: propose.ErrDiskFull} {
		if got := toProposalError(from); !errors.Is(got, want) || !errors.Is(got, propose.ErrUnsent) {
			t.Errorf("%v becomes %v", from, got)
		}
	}
}
