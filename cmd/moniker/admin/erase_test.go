package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/export"
)

// newClusterWithMessages returns a fake cluster in which dave has posted 25 messages in the lobby and one in the
// closed room #ops. Only 20 of the messages are still in memory.
func newClusterWithMessages(t *testing.T) *fakeCluster {
	f, s := newEmptyCluster(t), id.Session{Incarnation: inc1, Number: 1}
	f.mustApply(inc1, fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
	token := f.apply(inc1, fsm.Attach{Session: s, Identity: mallory, Nick: testNick("dave"), Address: "192.0.2.7"}).Token
	for range 25 {
		f.mustApply(inc1, fsm.Post{Room: "#lobby", Text: "x"}.By(s, token))
	}
	f.mustApply(inc1, fsm.Join{Room: "#ops", Skeletons: [2]string{"ops", "ops"}}.By(s, token))
	f.mustApply(inc1, fsm.Post{Room: "#ops", Text: "x"}.By(s, token))
	f.mustApply(inc1, fsm.Part{Room: "#ops"}.By(s, token))
	return f
}

// runAndExpectArchiveRows runs a command and checks its exit status, a substring of its output, and the number of
// rows left in the archive.
func (f *fakeCluster) runAndExpectArchiveRows(line string, exit int, part string, rows int64) {
	f.t.Helper()
	if r := f.run(noTerminal, line); r.exit != exit || !strings.Contains(r.out+r.err, part) || f.Archive.Size().Messages != rows {
		f.t.Errorf("%s ends with %+v, and leaves %d rows; want %d, %q and %d", line, r, f.Archive.Size().Messages, exit, part, rows)
	}
}

func TestErasingUserRequiresTypingNickToConfirm(t *testing.T) {
	f := newClusterWithMessages(t)
	f.runAndExpectArchiveRows("person forget dave", cli.Failed, "add --yes", 26)
	r, question := f.runWithPrompt("person forget dave", fixedAnswer("y"))
	expectExactOutput(t, r, cli.Failed, "", declinedMessage)
	if want := "moniker: this erases dave (" + shortKey(mallory) + "): 1 nickname, 1 key, 26 messages, 1 address, and their DMs. " +
		"Backups keep them.\nType dave to continue: "; question != want {
		t.Errorf("the question is %q", question)
	}
	r, _ = f.runWithPrompt("person forget dave", fixedAnswer("dave"))
	if r.exit != 0 || !strings.Contains(r.out, "leaves the disks within") {
		t.Errorf("the answer is %+v", r)
	}
	f.runAndExpectArchiveRows("audit", cli.Done, "person forget dave", 0)
}

func TestErasingUserByReleasedNickIsRefusedDespiteYesFlag(t *testing.T) {
	f := newClusterWithMessages(t)
	f.mustApply(inc1, fsm.FreeNick{Key: testNick("dave").Key})
	f.runAndExpectArchiveRows("person forget dave --yes", cli.Failed, "person forget "+string(mallory), 26)
	f.mustApply(inc1, fsm.AddOperator{Identity: mallory})
	f.runAndExpectArchiveRows("person forget --yes "+string(mallory), cli.Failed, "Operators cannot be erased", 26)
	f.mustApply(inc1, fsm.RemoveOperator{Identity: mallory})
	f.runAndExpectArchiveRows("person forget guest:1 --yes", cli.Done, "Check it for a typo", 26)
	f.runAndExpectArchiveRows("person forget --yes --json "+string(mallory), cli.Done, `"messages":26,"at_least":false`, 0)
}

func TestRoomDeleteErasesOpenAndClosedRooms(t *testing.T) {
	f := newClusterWithMessages(t)
	f.runAndExpectArchiveRows("room delete ops", cli.Failed, "this erases 1 message of closed rooms #ops", 26)
	f.runAndExpectArchiveRows("room delete lobby --closed --yes", cli.Failed, "no messages are kept of a closed room", 26)
	f.runAndExpectArchiveRows("room delete ops --closed --yes", cli.Done, "Backups", 25)
	f.runAndExpectArchiveRows("room delete ops --yes", cli.Failed, "there is no room #ops", 25)
	f.Archive.Fail(errors.New("no disk"))
	f.runAndExpectArchiveRows("room delete lobby", cli.Failed, "at least 20 messages", 25)
	f.Archive.Fail(nil)
	f.runAndExpectArchiveRows("room delete lobby --yes", cli.Done, "Erased: 25 messages of #lobby.", 0)
}

func TestMessageDeleteIncludesArchivedMessages(t *testing.T) {
	newClusterWithMessages(t).runAndExpectArchiveRows("message delete dave --yes", cli.Done, "25 messages of dave", 1)
}

func TestEveryErasureNeedsYesFlagWithoutTerminal(t *testing.T) {
	for line, rowsLeft := range map[string]int64{
		"message delete dave": 1, "message delete dave --room lobby": 1, "person forget dave": 0, "room delete lobby": 1,
		"room delete ops --closed": 25,
	} {
		f := newClusterWithMessages(t)
		f.runAndExpectArchiveRows(line, cli.Failed, "Nothing was changed. To continue without a terminal, add --yes", 26)
		f.runAndExpectArchiveRows(line+" --yes", cli.Done, "", rowsLeft)
	}
}

func TestMessageDeleteRefusesUnknownNickWithoutQuestion(t *testing.T) {
	f := newClusterWithMessages(t)
	r, question := f.runWithPrompt("message delete dvae", fixedAnswer("y"))
	expectOutputContains(t, r, cli.Failed, "dvae")
	if question != "" || strings.Contains(r.err, "--yes") {
		t.Errorf("it asked %q, and ended with %+v", question, r)
	}
}

// A script that lacks --yes must fail at its first run, and not only when there is something to delete.
func TestMessageDeleteNeedsYesFlagForUserWithoutMessages(t *testing.T) {
	f, _ := newClusterWithUsers(t)
	expectOutputContains(t, f.run(noTerminal, "message delete alice"), cli.Failed, "add --yes")
	expectOutputContains(t, f.run(noTerminal, "message delete alice --yes"), cli.Done, "0 messages of alice")
}

func TestMessageDeleteAsksAtTerminal(t *testing.T) {
	question := func(rooms string) string {
		return "moniker: this permanently deletes all messages of dave (" + shortKey(mallory) + ") in " + rooms + ".\nDelete them? [y/N] "
	}
	for _, c := range []struct {
		options, answer, question string
		exit                      int
		rowsLeft                  int64
	}{
		{"", "", question("all rooms"), 1, 26},
		{" --room lobby", "n", question("#lobby"), 1, 26},
		{"", "y", question("all rooms"), 0, 1},
		{" --yes", "n", "", 0, 1},
	} {
		f := newClusterWithMessages(t)
		r, asked := f.runWithPrompt("message delete dave"+c.options, fixedAnswer(c.answer))
		if rows := f.Archive.Size().Messages; asked != c.question || r.exit != c.exit || rows != c.rowsLeft {
			t.Errorf("%+v: it asked %q, ended with %+v, and left %d rows", c, asked, r, rows)
		}
	}
}

func TestMessageDeleteIncludesRoomThatIsCreatedDuringQuestion(t *testing.T) {
	f, users := newClusterWithUsers(t)
	alice := users[0]
	r, _ := f.runWithPrompt("message delete alice", func(context.Context) (string, error) {
		alice.join("#spam")
		alice.post("#spam", "x")
		return "y", nil
	})
	if !strings.HasPrefix(r.out, "1 message of alice") {
		t.Errorf("got %+v", r)
	}
}

func TestMessageDeleteCommandReportsMessagesLeftInClosedRooms(t *testing.T) {
	f := newClusterWithMessages(t)
	f.runAndExpectArchiveRows("message delete dave --room opps --yes", cli.Done, "There is no room #opps.", 26)
	f.runAndExpectArchiveRows("message delete dave --room ops --yes", cli.Done, "Closed rooms still have 1 message of theirs", 26)
	f.runAndExpectArchiveRows("message delete dave --yes", cli.Done, "Closed rooms still have 1 message of theirs", 1)
}

func TestExportAndDeletionIncludeMessagesOfMergedIdentity(t *testing.T) {
	f, u := newClusterWithUsers(t)
	for _, user := range u {
		user.post("#lobby", user.name)
	}
	f.mustApply(inc1, fsm.AssignKey{Who: u[0].who, Key: u[1].who.First()})
	if erased, _ := f.State.MayForget(u[0].who); !slices.Equal(erased, export.Authors(f.State, u[0].who)) {
		t.Errorf("an erasure takes other identities: %q", erased)
	}
	if got := exportedTexts(t, f.run(noTerminal, "person export alice")); !slices.Equal(got, []string{"alice", "bob"}) {
		t.Errorf("the export has %q", got)
	}
	if r := f.run(noTerminal, "message delete alice --yes"); !strings.HasPrefix(r.out, "2 messages") || r.err != "" {
		t.Errorf("got %+v", r)
	}
	if got := exportedTexts(t, f.run(noTerminal, "room export lobby")); !slices.Equal(got, []string{"carol"}) {
		t.Errorf("%q are left", got)
	}
}

func TestErasureNamesCommandThatErasesMessagesOfRemovedKey(t *testing.T) {
	f, phone := newClusterWithMessages(t), mallory.First()
	f.mustApply(inc1, fsm.FreeNick{Key: testNick("dave").Key})
	f.mustApply(inc1, fsm.Attach{Session: id.Session{Incarnation: inc1, Number: 2}, Identity: alice, Nick: testNick("alice")})
	f.mustApply(inc1, fsm.AssignKey{Who: alice, Key: phone})
	f.mustApply(inc1, fsm.RevokeKey{Who: alice, Key: phone})
	next := "person forget " + string(phone)
	f.runAndExpectArchiveRows("person forget alice --yes", cli.Done, next, 26)
	f.runAndExpectArchiveRows(next+" --yes", cli.Done, "with 26 messages", 0)
}
