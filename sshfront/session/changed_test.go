package session

import (
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/sshfront/internal/fakecluster"
)

func TestChangesAreShownAfterASuspensionOrLostEvents(t *testing.T) {
	for _, suspended := range []bool{true, false} {
		for _, want := range []string{"CANCELLED", "is deleted", "bob +1 to alice: ready?", "bob set the topic: frozen"} {
			lagTest(t, func(t *testing.T, r *run, alice *user) {
				alice.types("ready?\r")
				synctest.Wait()
				r.bobSays("deploy at ten")
				synctest.Wait()
				said, token := r.cluster.Leader.History().Last("#ops", 2), r.token("bob")
				change := map[string]fsm.Command{
					"CANCELLED":                 fsm.Amend{Session: bobs, Token: token, Place: "#ops", Of: said[1].ID, Text: "CANCELLED"},
					"is deleted":                fsm.Amend{Session: bobs, Token: token, Place: "#ops", Of: said[1].ID},
					"bob +1 to alice: ready?":   fsm.React{Session: bobs, Token: token, Place: "#ops", Of: said[0].ID, Text: "+1", On: true},
					"bob set the topic: frozen": fsm.SetTopic{Session: bobs, Token: token, Room: "#ops", Text: "frozen"},
				}[want]
				if suspended {
					alice.talk.StandStill()
					synctest.Wait()
					r.do(change)
					alice.talk.GoOn()
				} else {
					r.cluster.FallBehind()
					r.do(change)
					r.cluster.CatchUp(fakecluster.BySnapshot)
				}
				if !alice.shows(want) || alice.shows("Nothing was said") {
					t.Errorf("suspended: %v, want %q in\n%s", suspended, want, alice.out.String())
				}
			})
		}
	}
}
