package secrets

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
	"moniker/transport"
)

// Nodes with different roles request secrets. In the last case, the serving node lags and learns of the caller's
// removal only during its linearizable read.
func TestOnlyMembersGetSecretsAndOnlyVotersGetCAKey(t *testing.T) {
	for _, c := range []struct {
		what          string
		role          member.Role
		read          func(log *fake.Log, asker id.Node) error
		hostKeys, key bool
	}{
		{"a voter", member.Voter, nil, true, true},
		{"a non-voter", member.NonVoter, nil, true, false},
		{"no leader confirms", member.Voter, func(*fake.Log, id.Node) error { return base.ErrNoLeader }, false, false},
		{"the read shows its removal", member.Voter, func(log *fake.Log, asker id.Node) error {
			log.Apply(1, fsm.RemoveMember{Node: asker})
			return nil
		}, false, false},
	} {
		ca, ports := fake.Ports(t, 2)
		env, asker := fake.Env("me", fake.NewClock()), id.Node(ports[1].ID())
		m := replica.New(env)
		log := fake.NewLog(t, m, "me")
		log.Register("me", 1)
		log.AddMember(1, asker, c.role)
		k := &Syncer{env: env, view: view.New("me", m, nil), timing: timing.New(), port: ports[0], authority: ca, host: HostKeys{Version: 5, Now: []byte("key")}}
		k.hooks.Read = func(context.Context) error {
			if c.read == nil {
				return nil
			}
			return c.read(log, asker)
		}
		credentials, version := ports[1].Credentials()
		payload, err := k.serveSecrets(t.Context(), asker, peer.Encode(&request{wantsKey: true, ca: version, pub: credentials.Key.Public()}))
		var a response
		if err == nil {
			err = peer.Decode(payload, &a)
		}
		if (string(a.host.Now) == "key") != c.hostKeys || (a.grant.Authority != nil) != c.key || (err == nil) != c.hostKeys {
			t.Errorf("%s: host key %q, %d bytes of the CA's key, %v", c.what, a.host.Now, len(a.grant.Authority), err)
		}
	}
}

func TestHostKeysArePersistedBeforeUseAndNeverDowngraded(t *testing.T) {
	var stored error
	k := &Syncer{env: fake.Env("me", fake.NewClock()), hooks: Hooks{SaveHostKeys: func(HostKeys) error { return stored }}}
	for _, c := range []struct {
		version, want uint64
		stored        error
	}{{5, 5, nil}, {4, 5, nil}, {6, 5, errors.New("the disk is full")}, {6, 6, nil}} {
		stored = c.stored
		if err := k.installHostKeys(HostKeys{Version: c.version}); err != c.stored || k.HostKeys().Version != c.want {
			t.Errorf("after version %d it has %d: %v", c.version, k.HostKeys().Version, err)
		}
	}
}

// The encoding must not change, because other releases decode it.
func TestSecretsWireFormatIsStable(t *testing.T) {
	for want, m := range map[string]wire.Serializable{
		"\x05\x01\x06\x01f\x01p": &request{hostKeys: 5, wantsKey: true, ca: transport.CAVersion{Generation: 6, Fingerprint: "f"}, pub: []byte("p")},
		"\x05\x01n\x01x\x01a\x01c\x01e": &response{
			HostKeys{Version: 5, Now: []byte("n"), Next: []byte("x")}, IssuedCredentials{Authority: []byte("a"), CA: []byte("c"), Cert: []byte("e")},
		},
	} {
		if got := string(peer.Encode(m)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func FuzzDecodeSecrets(f *testing.F) {
	f.Add(peer.Encode(&request{hostKeys: 5, pub: []byte("p")}))
	f.Add(peer.Encode(&response{host: HostKeys{Version: 5, Now: []byte("n")}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, m := range []wire.Serializable{new(request), new(response)} {
			if peer.Decode(b, m) == nil && !bytes.HasPrefix(b, peer.Encode(m)) {
				t.Errorf("%x is read and written as %x", b, peer.Encode(m))
			}
		}
	})
}
