package session

import (
	"moniker/test/support/fake"
	"moniker/test/support/testkey"
)

var (
	idOf   = testkey.ID
	nameOf = fake.Name
)
