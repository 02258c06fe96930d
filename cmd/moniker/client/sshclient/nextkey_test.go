package sshclient

import "testing"

func TestSavingRotatedHostKeyRequiresProofAndTrustedOldKey(t *testing.T) {
	next, sibling := " "+formatKey(testPublicKey("next"))+"\n", "chat2 "+formatKey(testPublicKey("host"))+"\n"
	for signs, learned := range map[string]bool{"next": true, "host": false} {
		dir := t.TempDir()
		n := fakeNode{key: "host", proofKey: signs, announce: [][]byte{testPublicKey("host").Marshal(), testPublicKey("next").Marshal()}}.start(t)
		want := n.knownHostsLine("host") + sibling + "database " + formatKey(testPublicKey("other")) + "\n"
		known := writeFile(t, dir, "known_hosts", want)
		if learned {
			want += n.knownHostsLine("next") + "chat2" + next
		}
		for range 2 {
			_, err := dialAndClose(t, newTestDialer(t, &fakePrompter{}, dir, n.address+",chat2,database,unlisted", "UpdateHostKeys yes"), n.address, n)
			must(t, err)
			if got := readFileOrEmpty(known); got != want {
				t.Errorf("after a proof with the key %q, known_hosts has\n%swant\n%s", signs, got, want)
			}
		}
	}
}

func TestNextHostKeyIsNotRecordedForHostsOutsideCluster(t *testing.T) {
	dir, old, next := t.TempDir(), " "+formatKey(testPublicKey("host"))+"\n", " "+formatKey(testPublicKey("next"))+"\n"
	n := fakeNode{
		key: "host", proofKey: "next", announce: [][]byte{testPublicKey("next").Marshal()}, peers: []string{"chat2:22", "chat3:22", "unlisted:22"},
	}.start(t)
	before := formatKnownHostsName("127.0.0.1", n.port) + ",chat2,typo" + old + "chat3" + old
	known := writeFile(t, dir, "known_hosts", before)
	_, err := dialAndClose(t, newTestDialer(t, &fakePrompter{}, dir, n.address+",chat2,typo", "UpdateHostKeys yes"), n.address, n)
	must(t, err)
	if got, want := readFileOrEmpty(known), before+n.knownHostsLine("next")+"chat2"+next+"chat3"+next; got != want {
		t.Errorf("known_hosts has\n%swant\n%s", got, want)
	}
}

// The client must ask the node to prove its next host key only if the key will be in known_hosts. The node takes the
// request to mean that the client has stored the key, and then does not notify the user of the rotation.
func TestHostKeyProofIsRequestedOnlyIfKeyWillBeSaved(t *testing.T) {
	for name, c := range map[string]struct {
		own, global []string // the node's keys in the user's and the global known_hosts file
		proofs      int
	}{
		"it is recorded":       {own: []string{"host"}, proofs: 1},
		"it is known already":  {global: []string{"host", "next"}, proofs: 1},
		"it is not the user's": {global: []string{"host"}},
	} {
		dir := t.TempDir()
		n := fakeNode{key: "host", proofKey: "next", announce: [][]byte{testPublicKey("host").Marshal(), testPublicKey("next").Marshal()}}.start(t)
		for file, keys := range map[string][]string{"known_hosts": c.own, "global": c.global} {
			text := ""
			for _, key := range keys {
				text += n.knownHostsLine(key)
			}
			writeFile(t, dir, file, text)
		}
		_, err := dialAndClose(t, newTestDialer(t, &fakePrompter{}, dir, n.address, "UpdateHostKeys yes"), n.address, n)
		must(t, err)
		if len(n.proved) != c.proofs {
			t.Errorf("%s: %d proofs were asked for, want %d", name, len(n.proved), c.proofs)
		}
	}
}
