package overssh

import (
	"testing"

	"moniker/test/support/fakecluster"
)

func TestMain(m *testing.M) { fakecluster.Main(m) }
