package sshfront_test

import (
	"os"
	"testing"

	"moniker/sshfront/internal/fronttest"
)

func TestMain(m *testing.M) {
	if addr := os.Getenv(crowdEnv); addr != "" {
		runIdleClients(addr)
		return
	}
	fronttest.Main(m)
}
