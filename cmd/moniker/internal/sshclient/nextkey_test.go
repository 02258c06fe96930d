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
