package sshfront_test

import (
	"os"
	"testing"

	"moniker/test/support/fakecluster"
)

func TestMain(m *testing.M) {
	if addr := os.Getenv(crowdEnv); addr != "" {
		runIdleClients(addr)
		return
	}
	fakecluster.Main(m)
}
