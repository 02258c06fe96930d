package sshclient

import "testing"

func TestNextHostKeyIsLearnedOnlyWithAProofAndForHostsWithTheOldOne(t *testing.T) {
	next, sibling := " "+words(public("next"))+"\n", "chat2 "+words(public("host"))+"\n"
	for signs, learned := range map[string]bool{"next": true, "host": false} {
		dir := t.TempDir()
		n := node{key: "host", signs: signs, announce: [][]byte{public("host").Marshal(), public("next").Marshal()}}.start(t)
		want := n.listed("host") + sibling + "database " + words(public("other")) + "\n"
		known := write(t, dir, "known_hosts", want)
		if learned {
			want += n.listed("next") + "chat2" + next
		}
		for range 2 {
			_, err := visit(t, dialer(t, &person{}, dir, n.address+",chat2,database,unlisted", "UpdateHostKeys yes"), n.address, n)
			must(t, err)
			if got := read(known); got != want {
				t.Errorf("after a proof with the key %q, known_hosts has\n%swant\n%s", signs, got, want)
			}
		}
	}
}

func TestNextHostKeyIsLearnedForListedNodesAndNotForOtherNamesOfALine(t *testing.T) {
	dir, old, next := t.TempDir(), " "+words(public("host"))+"\n", " "+words(public("next"))+"\n"
	n := node{
		key: "host", signs: "next", announce: [][]byte{public("next").Marshal()}, others: []string{"chat2:22", "chat3:22", "unlisted:22"},
	}.start(t)
	before := withPort("127.0.0.1", n.port) + ",chat2,typo" + old + "chat3" + old
	known := write(t, dir, "known_hosts", before)
	_, err := visit(t, dialer(t, &person{}, dir, n.address+",chat2,typo", "UpdateHostKeys yes"), n.address, n)
	must(t, err)
	if got, want := read(known), before+n.listed("next")+"chat2"+next+"chat3"+next; got != want {
		t.Errorf("known_hosts has\n%swant\n%s", got, want)
	}
}

// A node takes the request for a proof to mean that the user needs no notice.
func TestProofIsAskedForOnlyIfTheUserWillHaveTheKey(t *testing.T) {
	for name, c := range map[string]struct {
		own, global []string // keys of the node in the two files
		proofs      int
	}{
		"it is recorded":       {own: []string{"host"}, proofs: 1},
		"it is known already":  {global: []string{"host", "next"}, proofs: 1},
		"it is not the user's": {global: []string{"host"}},
	} {
		dir := t.TempDir()
		n := node{key: "host", signs: "next", announce: [][]byte{public("host").Marshal(), public("next").Marshal()}}.start(t)
		for file, keys := range map[string][]string{"known_hosts": c.own, "global": c.global} {
			text := ""
			for _, key := range keys {
				text += n.listed(key)
			}
			write(t, dir, file, text)
		}
		_, err := visit(t, dialer(t, &person{}, dir, n.address, "UpdateHostKeys yes"), n.address, n)
		must(t, err)
		if len(n.proved) != c.proofs {
			t.Errorf("%s: %d proofs were asked for, want %d", name, len(n.proved), c.proofs)
		}
	}
}
