package session

import (
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/testkey"
)

var (
	idOf   = testkey.ID
	nameOf = fake.Name
)
