package rules

import (
	"testing"

	"moniker/sshfront/internal/fakecluster"
)

func TestMain(m *testing.M) { fakecluster.Main(m) }
