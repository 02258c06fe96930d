package chathistory_test

import (
	"testing"

	"moniker/sshfront/internal/fronttest"
)

func TestMain(m *testing.M) { fronttest.Main(m) }
