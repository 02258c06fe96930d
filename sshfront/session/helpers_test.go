package session

import (
	"moniker/sshfront/fake"
)

var (
	idOf   = fake.ID
	nameOf = fake.Name
)
