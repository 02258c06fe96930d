package gate

import "moniker/sshfront/render"

// Refusal is why a connection is not admitted. 0 means that it is.
type Refusal byte

// Refusals. The last one stays last: others count on from there.
const (
	TooMany                           Refusal = iota + 1 // connections in all
	TooManyFromAddress                                   // connections
	TooManyUnauthenticated                               // in all
	TooManyUnauthenticatedFromAddress                    //
)

// Message says why the connection was refused and what to do.
func (r Refusal) Message(node string, l Limits) string {
	count := func(n int) string { return render.Thousands(int64(n)) }
	switch r {
	case TooMany:
		return node + " has as many connections as it takes (" + count(l.Connections) + "). Another node may have room."
	case TooManyFromAddress:
		return "Too many connections from your address (" + count(l.Address) + "). End one of them, or try another node."
	case TooManyUnauthenticated:
		return node + " has as many logins under way as it takes (" + count(l.Unauthenticated()) + "). Try again in a moment, or another node."
	case TooManyUnauthenticatedFromAddress:
		return "Too many logins under way from your address (" + count(l.UnauthenticatedPerAddress()) + "). Try again in a moment."
	}
	return ""
}

// String says the same in the log.
func (r Refusal) String() string {
	return [...]string{
		"", "too many connections", "too many connections from this address", "too many logins under way",
		"too many logins under way from this address",
	}[r]
}
