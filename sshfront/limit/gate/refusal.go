package gate

import "moniker/sshfront/text/render"

// Refusal is the reason why a connection was not admitted. Zero means that it was admitted.
type Refusal byte

// These are the reasons for refusing a connection.
const (
	TooMany                           Refusal = iota + 1 // too many connections in total
	TooManyFromAddress                                   // too many connections from the client's address
	TooManyUnauthenticated                               // too many unauthenticated connections in total
	TooManyUnauthenticatedFromAddress                    // too many unauthenticated connections from the client's address
)

// Message returns the text for the client, which explains the refusal and what to do about it.
func (r Refusal) Message(node string, l Limits) string {
	count := func(n int) string { return render.Thousands(int64(n)) }
	switch r {
	case TooMany:
		return node + " has reached its limit of connections (" + count(l.Connections) + "). Another node may have room."
	case TooManyFromAddress:
		return "Too many connections from your address (" + count(l.Address) + "). End one of them, or try another node."
	case TooManyUnauthenticated:
		return node + " has reached its limit of logins in progress (" + count(l.Unauthenticated()) + "). Try again in a moment, or another node."
	case TooManyUnauthenticatedFromAddress:
		return "Too many logins in progress from your address (" + count(l.UnauthenticatedPerAddress()) + "). Try again in a moment."
	}
	return ""
}

// String returns a short description of the refusal for the log.
func (r Refusal) String() string {
	return [...]string{
		"", "too many connections", "too many connections from this address", "too many logins under way",
		"too many logins under way from this address",
	}[r]
}
