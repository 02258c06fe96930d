// Package admission decides whether a client may log in or stay connected, and under which nickname it logs in.
//
// Every decision is a function of the state and of what the client has presented, so all interfaces decide alike. The
// state machine checks users and keys again when it applies a login. Only this package enforces network bans.
//
// fsm.State.MayLogIn has the rules for a user who has no client at present. Pushes, taps and the roll ask that method, so
// a new rule that locks a user out belongs there too, at a new feature level.
//
//	admission.go  the rules; networks.go matches banned networks
//	verdict.go    their result, and what the client and the log are told
//	nick.go       the nickname of a login, and the refusal of a job that has a person's key
package admission

import (
	"net"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/limit/gate"
)

// Credentials holds what a client has presented in its handshake.
type Credentials struct {
	Key          id.Fingerprint // key that the client authenticated with
	CertifiedKey id.Fingerprint // the key inside the certificate, if the client has logged in through an authority
	Addr         net.Addr
}

// Checker applies the admission rules. The zero value is ready to use, also concurrently.
type Checker struct {
	networks networkBanMatcher
}

// Check applies the admission rules to a client. Operators are exempt from network bans, so that an operator on a banned
// network can still log in and lift the ban.
func (c *Checker) Check(st *fsm.State, client Credentials) Verdict {
	who, admitted := st.Keys().Who(client.Key)
	certifiedRevoked := client.CertifiedKey != "" && pubkey.IsRevoked(st, client.CertifiedKey)
	v := Verdict{
		Who:              who,
		Removed:          !admitted || certifiedRevoked,
		CertifiedRevoked: certifiedRevoked,
		Unlisted:         st.UnlistedKey(client.Key),
		now:              st.Time(),
		suspended:        st.LoginsSuspended(),
		unregistered:     st.Unregistered(who),
		noGuests:         who.Guest() && st.Settings().Get(setting.Guests) == 0,
	}
	v.UsesAuthority = v.Removed && !certifiedRevoked && pubkey.HasListedPair(st, who)
	v.ban, v.banned = st.ApplicableBan("", ban.Out, who)
	if list := st.Bans().Networks(); !v.banned && !st.IsOperator(who) && list != nil && len(list.List) > 0 {
		if a, ok := gate.AddressOf(client.Addr); ok {
			if network := c.networks.match(list, a); network != "" {
				v.ban, v.banned = st.Bans().Get(ban.Key{Kind: ban.Out, Subject: network})
			}
		}
	}
	return v
}
