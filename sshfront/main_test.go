package sshfront_test

import (
	"os"
	"testing"

	"moniker/sshfront/internal/fakecluster"
)

func TestMain(m *testing.M) {
	if addr := os.Getenv(crowdEnv); addr != "" {
		runIdleClients(addr)
		return
	}
	fakecluster.Main(m)
}
