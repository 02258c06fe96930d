package frontadapter

import (
	"errors"
	"testing"

	"moniker/cluster"
	"moniker/sshfront/chat/host"
)

func TestSessionErrorPreservesRejectionReason(t *testing.T) {
	for from, want := range map[error]error{cluster.ErrBusy: host.ErrBusy, cluster.ErrDiskFull: host.ErrDiskFull} {
		if got := toHostError(from); !errors.Is(got, want) || !errors.Is(got, host.ErrUnsent) {
			t.Errorf("%v becomes %v", from, got)
		}
	}
}
