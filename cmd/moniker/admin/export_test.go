package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront"
)

// testUser is a user who is connected to a fake cluster.
type testUser struct {
	f       *fakeCluster
	name    string
	who     id.Identity
	session id.Session
}

// newClusterWithUsers returns a fake cluster in which alice, bob and carol are connected.
func newClusterWithUsers(t *testing.T) (*fakeCluster, []testUser) {
	f := newEmptyCluster(t)
	var all []testUser
	for i, name := range []string{"alice", "bob", "carol"} {
		u := testUser{f, name, id.Identity("SHA256:" + name), id.Session{Incarnation: inc1, Number: uint64(i + 1)}}
		f.mustApply(inc1, fsm.Attach{Session: u.session, Identity: u.who, Nick: testNick(name), Address: fmt.Sprint("192.0.2.", i+1)})
		all = append(all, u)
	}
	return f, all
}

func (u testUser) apply(command func(id.Session, id.Token) fsm.Command) fsm.Answer {
	return u.f.apply(inc1, command(u.session, u.f.State.Lease().Nick(u.name).Token))
}

func (u testUser) join(name string) {
	u.apply(fsm.Join{Room: name, Skeletons: [2]string{name, name}}.By)
}

func (u testUser) post(place, text string) id.Event {
	return u.apply(fsm.Post{Room: place, Text: text}.By).Event
}

// exportedTexts returns the text of each message in an export. It appends "*" to messages from closed rooms.
func exportedTexts(t *testing.T, r callResult) (all []string) {
	t.Helper()
	for line := range strings.Lines(r.out) {
		var m struct {
			Event, Text string
			Closed      bool
		}
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if m.Closed {
			m.Text += "*"
		}
		if m.Event == "message" {
			all = append(all, m.Text)
		}
	}
	return all
}

func TestRoomExportIncludesClosedRoomsAndArchivedMessages(t *testing.T) {
	f, u := newClusterWithUsers(t)
	f.mustApply(inc1, fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
	u[0].join("#ops")
	u[0].post("#ops", "first")
	u[0].apply(fsm.Part{Room: "#ops"}.By)
	expectExactOutput(t, f.run(noTerminal, "room list --closed"), cli.Done, "ROOM  ARCHIVED  BYTES\n#ops         1    101\n", "")
	f.advanceTime(24 * time.Hour)
	expectExactOutput(t, f.run(noTerminal, "room export ops --since 2026-01-07"), cli.Done, "", "0 messages of #ops exported.\n")
	u[1].join("#ops")
	want := []string{"first*"}
	for i := range 1100 {
		want = append(want, fmt.Sprint(i))
		u[1].post("#ops", want[i+1])
	}
	for line, want := range map[string][]string{
		"": want, " --since 2026-01-07": want[1:], " --until 2026-01-06T11:00:00Z": want[:1],
		" --since yesterday --until 2026-01-06": want[:1],
	} {
		if r := f.run(noTerminal, "room export ops"+line); r.exit != 0 || !slices.Equal(exportedTexts(t, r), want) {
			t.Errorf("%q: exit %d, %d messages, %s", line, r.exit, len(exportedTexts(t, r)), r.err)
		}
	}
	if acts := f.State.AuditLog().Entries(); len(acts) != 5 || !strings.HasPrefix(acts[0].Command, "room export ops") {
		t.Errorf("the audit has %+v", acts)
	}
	if r := f.run(noTerminal, "room list -o json"); !strings.Contains(r.out, `"closed":false,"archived":1101,`) {
		t.Errorf("the list is %s", r.out)
	}
	for _, line := range []string{
		"room export none", "room export none --since 1h", "person export guest:1 --since 1h",
		"room export ops --since soon", "person export nobody", "room export " + room.Conversation(u[0].who, u[1].who),
	} {
		if r := f.run(noTerminal, line); r.exit == 0 || r.out != "" {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestUserExportBeginsWithAccountData(t *testing.T) {
	f, u := newClusterWithUsers(t)
	u[0].join("#ops")
	u[0].apply(fsm.SetOwn{Name: profile.Bio, Value: "keeps the disks"}.By)
	u[0].apply(fsm.KeepDraft{Draft: draft.Text{Place: "#ops", Lines: []string{"half"}}}.By)
	u[0].apply(fsm.Post{To: "bob", Text: "psst"}.By)
	const at = `"2026-01-06T10:31:00Z"`
	r := f.run(noTerminal, "person export alice")
	head, message, _ := strings.Cut(r.out, "\n")
	for _, want := range []string{
		`{"event":"person","owner":"SHA256:alice","nick":"alice",`, `"names":[{"nick":"alice","state":"held","registered":false,"since":` + at,
		`"keys":[{"key":"SHA256:alice"}],"addresses":["192.0.2.1"],"preferences":{"bio":"keeps the disks"}`,
		`{"room":"#ops","since":` + at + `,"operator":true,"notify":"all"}`, `"drafts":[["half"]]`,
	} {
		if !strings.Contains(head, want) {
			t.Errorf("%s lacks %s", head, want)
		}
	}
	if !strings.Contains(message, `"to":"bob","to_owner":"SHA256:bob","private":true,"text":"psst"`) || r.err != "1 message of alice (SHA256:alice) exported.\n" {
		t.Errorf("got %+v", r)
	}
}

// archiveBreakingWriter is a writer whose first write makes the fake archive start failing.
type archiveBreakingWriter struct {
	io.Writer
	f *fakeCluster
}

func (w archiveBreakingWriter) Write(b []byte) (int, error) {
	w.f.Archive.Fail(archival.ErrIncomplete)
	return w.Writer.Write(b)
}

func TestExportReportsArchiveFailure(t *testing.T) {
	f, u := newClusterWithUsers(t)
	f.Archive.PageWork = 1
	f.status.Nodes[2].Archive = &cluster.ArchiveReport{Kept: true}
	u[0].join("#ops")
	u[0].post("#ops", "one")
	u[0].post("#ops", "two")
	var errs bytes.Buffer
	exit := dispatchRequest(t.Context(), f.commands(),
		sshfront.AdminRequest{Args: []string{"room", "export", "ops"}, Stdout: archiveBreakingWriter{io.Discard, f}, Stderr: &errs})
	if exit != 1 || !strings.Contains(errs.String(), "the export is incomplete: it ended after 1 message") {
		t.Errorf("exit %d: %s", exit, &errs)
	}
	if r := f.run(noTerminal, "person export alice"); r.exit != 1 || r.out != "" || !strings.Contains(r.err, "Run this on n3") {
		t.Errorf("an incomplete archive gives %+v", r)
	}
}

// Users post, reply, react, edit, delete and close rooms at random. Every text is a unique word, so the test can
// detect text that leaks into the wrong export.
func TestExportContainsExactlyMessagesOfRequestedUserOrRoom(t *testing.T) {
	type said struct {
		place, text string
		from        id.Identity
		at          id.Event
	}
	rooms := []string{"#a", "#b"}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 1))
		f, users := newClusterWithUsers(t)
		f.Archive.PageWork = 3
		var alive []said
		for step := range 200 {
			u, other, place, word := users[random.IntN(3)], users[random.IntN(3)], rooms[random.IntN(2)], fmt.Sprint("word", step, ".")
			var old said
			i := random.IntN(len(alive) + 1)
			if i < len(alive) {
				old = alive[i]
			}
			post := fsm.Post{Room: place, Text: word}
			switch random.IntN(12) {
			case 0, 1:
				u.join(place)
				continue
			case 2:
				u.apply(fsm.Part{Room: place}.By)
				continue
			case 3:
				u.apply(fsm.React{Place: old.place, Of: old.at, Text: word, On: true}.By)
				continue
			case 4:
				if u.apply(fsm.Amend{Place: old.place, Of: old.at, Text: word}.By).Code == fsm.OK {
					alive[i].text = word
				}
				continue
			case 5:
				if u.apply(fsm.Amend{Place: old.place, Of: old.at}.By).Code == fsm.OK {
					alive = slices.Delete(alive, i, i+1)
				}
				continue
			case 6, 7:
				post.Room, post.To, place = "", other.name, room.Conversation(u.who, other.who)
			}
			if old.place == place {
				post.ReplyTo = old.at
			}
			if a := u.apply(post.By); a.Code == fsm.OK {
				alive = append(alive, said{place, word, u.who, a.Event})
			}
		}
		check := func(line string, has func(said) bool) callResult {
			r, want := f.run(noTerminal, line), []string(nil)
			for _, m := range alive {
				if has(m) {
					want = append(want, m.text)
				}
			}
			if got := strings.ReplaceAll(strings.Join(exportedTexts(t, r), ""), "*", ""); got != strings.Join(want, "") {
				t.Fatalf("seed %d: %s has %s, want %s", seed, line, got, want)
			}
			return r
		}
		for _, u := range users {
			r := check("person export "+u.name, func(m said) bool { return m.from == u.who })
			if words := strings.Count(r.out, "word"); words == 0 || words != len(exportedTexts(t, r)) {
				t.Fatalf("seed %d: the export of %s has %d texts in %d messages", seed, u.name, words, len(exportedTexts(t, r)))
			}
		}
		for _, name := range rooms {
			check("room export "+name, func(m said) bool { return m.place == name })
		}
	}
}
