package sshfront_test

import (
	"os"
	"testing"

	"moniker/sshfront/internal/fronttest"
)

func TestMain(m *testing.M) {
	if addr := os.Getenv(crowdEnv); addr != "" {
		crowd(addr)
		return
	}
	fronttest.Main(m)
}
