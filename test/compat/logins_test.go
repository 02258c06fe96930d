package compat

import (
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// nobody is the account of a login that is refused.
const nobody = ""

// login says as which accounts a key logs in. An account is named by its first key.
type login struct {
	plain       string
	certifiedAs string // the nickname whose principal the key's certificate has
	certified   string
}

// logins says as whom each test key logs in, and which accounts are operators.
type logins struct {
	keys      map[string]login
	operators []string
}

func (l logins) clone() logins { return logins{maps.Clone(l.keys), slices.Clone(l.operators)} }

// checkSuspended checks that a restored node refuses every key, and says why.
func (l logins) checkSuspended(t *testing.T, n *node) {
	t.Helper()
	for key, want := range l.keys {
		for _, user := range []string{key, principalOf(want.certifiedAs)} {
			client := mustDial(t, n.SSH, user)
			if answer := sayHello(t, client); answer.Event != "bye" || !strings.Contains(answer.Text, "Logins are suspended") {
				t.Errorf("the restored node answers %s with %+v", user, answer)
			}
			client.Close()
		}
	}
}

// check logs in to each node with every key, by itself and in a certificate. when names the step of the test.
func (l logins) check(t *testing.T, when string, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		n.RetryAdmin(t, "setting", "get", "guests") // The read ensures that the node has applied all changes.
		for _, key := range slices.Sorted(maps.Keys(l.keys)) {
			want := l.keys[key]
			certificate, err := certifyKey(rig.Key(key), principalOf(want.certifiedAs))
			must(t, err)
			for _, try := range []struct {
				form, account string
				signer        ssh.Signer
			}{{"plain", want.plain, rig.Key(key)}, {"certified", want.certified, certificate}} {
				account, operator := l.logIn(t, n, cmp.Or(try.account, key), try.signer)
				if wantOperator := slices.Contains(l.operators, try.account); account != try.account || operator != wantOperator {
					t.Errorf("%s, the %s key %s logs in to %s as %q, operator: %t, want %q and %t",
						when, try.form, key, n.Name, account, operator, try.account, wantOperator)
				}
			}
		}
	}
	if t.Failed() {
		t.FailNow()
	}
}

// logIn returns the account as which a key logs in, and whether it may use `admin`.
func (l logins) logIn(t *testing.T, n *node, nick string, key ssh.Signer) (account string, operator bool) {
	t.Helper()
	client, err := dialWithKey(n.SSH, nick, key)
	must(t, err)
	defer client.Close()
	answer := sayHello(t, client)
	if answer.Event != "hello" {
		if answer.Error != "not allowed" {
			t.Errorf("%s refuses %s for another reason than the key: %+v", n.Name, nick, answer)
		}
		return nobody, false
	}
	admin, err := runSession(client, func(s *ssh.Session) error { return s.Run("admin motd show") })
	must(t, err)
	for name := range l.keys {
		if fingerprint(name) == answer.Owner {
			return name, admin.Exit == 0
		}
	}
	return answer.Owner, admin.Exit == 0
}

// helloAnswer is the event `hello`, or the event with which a node refuses a client.
type helloAnswer struct{ Event, Owner, Error, Text string }

func sayHello(t *testing.T, client *ssh.Client) (answer helloAnswer) {
	t.Helper()
	s, err := client.NewSession()
	must(t, err)
	in, err := s.StdinPipe()
	must(t, err)
	out, err := s.StdoutPipe()
	must(t, err)
	must(t, s.RequestSubsystem("moniker-json"))
	io.WriteString(in, `{"do":"hello","version":1,"person":true}`+"\n") // The write fails if a refusal overtakes it.
	must(t, json.NewDecoder(out).Decode(&answer))
	return answer
}
