package slash

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

func textsShown(out Outcome) (all []string) {
	for _, m := range out.Shown {
		all = append(all, m.Text)
	}
	return all
}

func TestIgnoredUserIsHiddenUnderAnyName(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.connect("mallory", 1)
	for i := range 3 {
		w.post("bob", "#lobby", fmt.Sprint("b", i))
		w.post("mallory", "#lobby", fmt.Sprint("m", i))
		w.sendDirectMessage("mallory", "alice", fmt.Sprint("mm", i))
	}
	w.runAndApply("alice", "/ignore mallory")
	if got := strings.Join(textsShown(w.run("alice", "/history 2")), " "); got != "b1 b2" {
		t.Errorf("alice reads %q, want the last two of bob", got)
	}
	if got := len(textsShown(w.run("bob", "/history"))); got != 6 {
		t.Errorf("bob reads %d", got)
	}
	const unheard = "You ignore mallory and will not see an answer. /unignore mallory ends that."
	if out, _ := w.runAndApply("alice", "/msg mallory why"); out.Note() != unheard {
		t.Errorf("the note is %q, want %q", out.Note(), unheard)
	}
	w.runAndApply("alice", "/query mallory")
	if got := Alone(w.newCall("alice")); got != "DM with mallory. "+unheard {
		t.Errorf("Alone = %q, want the partner and %q", got, unheard)
	}
	if got := postText(w.newCall("alice"), "and why", false).Note(); got != unheard {
		t.Errorf("the note is %q, want %q", got, unheard)
	}
	w.runAndApply("alice", "/query")
	if got := w.run("alice", "/reply hello"); !got.Refused {
		t.Errorf("the reply goes to an ignored user: %+v", got)
	}
	// The user stays ignored after changing nickname, and after releasing the new nickname.
	w.renameAndExpireOldNick("mallory", "innocent")
	if got := w.run("alice", "/ignore").Answer; got != "You ignore 1: innocent" {
		t.Errorf("/ignore = %q, want only innocent listed", got)
	}
	w.releaseNick("mallory")
	if got := w.run("alice", "/ignore").Answer; got != "You ignore 1: innocent" {
		t.Errorf("gone: %q", got)
	}
	if got := w.run("alice", "/unignore mallory"); !got.Refused {
		t.Errorf("/unignore mallory = %+v, want a refusal", got)
	}
	if _, a := w.runAndApply("alice", "/unignore innocent"); a.Code != fsm.OK {
		t.Errorf("answered %d", a.Code)
	}
	if got := w.run("alice", "/ignore").Answer; got != "You ignore nobody. To ignore a user: /ignore NAME" {
		t.Errorf("/ignore = %q, want nobody listed", got)
	}
}

func TestSlashIgnoreRequiresExactNickAndEnforcesListLimit(t *testing.T) {
	w := newTestCluster(t, 1)
	w.setSetting(setting.LimitIgnored, 1)
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, 1)
	}
	w.runAndApply("alice", "/ignore @bob")
	for line, want := range map[string]string{
		"/ignore carol":   "You ignore 1 user, which is the limit. To make room for another: /unignore NAME",
		"/ignore alice":   "alice is you.",
		"/ignore b0b":     "No user has the nickname b0b, but bob looks like it. To ignore that user: /ignore bob",
		"/unignore carol": "You do not ignore carol. /ignore lists the users that you ignore.",
	} {
		if got := w.run("alice", line); got.Answer != want || !got.Refused {
			t.Errorf("%s: %+v", line, got)
		}
	}
	if got := Complete("/unignore ", "B", w.newCall("alice")); len(got) != 1 || got[0].Text != "bob" {
		t.Errorf("Complete = %+v, want only bob", got)
	}
}

func TestCompletionOffersIgnoredUsersLast(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "malte", "mallory", "mara"} {
		w.connect(name, 1)
	}
	w.runAndApply("alice", "/ignore mallory")
	w.post("mara", "#lobby", "one")
	w.post("mallory", "#lobby", "two")
	for line, want := range map[string]string{"so ma": "mara |malte |mallory ", "so @mal": "@malte |@mallory "} {
		if got := w.complete("alice", line); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

func TestUnignoreResolvesNickToCurrentOwner(t *testing.T) {
	w := newOpsRoom(t)
	former := identityOf("zoe") // this identity sorts first
	w.connect("zoe", 1)
	w.mustRunAndApply("alice", "/ignore zoe")
	w.releaseNick("zoe")
	delete(w.users, "zoe")
	w.connectWithIdentity("zoe", "SHA256:zzother", 1)
	w.mustRunAndApply("alice", "/ignore zoe")
	w.wantAnswer("alice", "/ignore", "You ignore 2: zoe, zoe ("+id.Short(former)+")")
	w.mustRunAndApply("alice", "/unignore zoe")
	if own := w.State.Profiles().OfUser(identityOf("alice")); own.Ignoring("SHA256:zzother") || !own.Ignoring(former) {
		t.Errorf("alice ignores %v", own.Ignores)
	}
	if got := w.complete("alice", "/unignore S"); got != id.Short(former)+" " {
		t.Errorf("offered is %q", got)
	}
	w.mustRunAndApply("alice", "/unignore "+id.Short(former))
	w.wantAnswer("alice", "/ignore", "You ignore nobody. To ignore a user: /ignore NAME")
}
