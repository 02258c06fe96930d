package search

import (
	"flag"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster/archive"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/slash"
	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/nick"
	"moniker/sshfront/text/render"
	"moniker/test/support/memlog"
)

var seed = flag.Uint64("seed", 1, "of the messages and searches; 0 is a random one")

const (
	process = id.Incarnation(1)
	author  = id.Identity("SHA256:zoe")

	vocabulary = `disk Full all more from:bob from: in:#ops in:valid on:3/4 before:2020 after:today -staging deploy* __init__ a_b_c 2*3 [x] ` +
		`don’t " ' ´ … 10–12 café Işık ΠΡΟΣΟΧΗ отчёт Straße أَحمد שָׁלוֹם 會議改到明天 磁盘**满**了 ｶﾞｽ 민수가 น้ำท่วม हिंदी ＡＢＣ ` +
		`:tada: :+1::warning: :white_check_mark: 👩‍💻 C:\temp\ https://x.example/a_b?from=1766800000000&to=1766803600000`
	// In each layout, W is a placeholder for words.
	layouts = "W|W|W|**W**|*W*,|_W_!|(**W**)|`W`|\"W\"|“W”|[W](https://x.example/a).|W ([https://y.example](https://y.example))|" +
		"\n> W\n|\n- W\n|\n```go\nW\n```\n|\n    W\n|W\t"
)

func randomElement[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func randomText(r *rand.Rand, depth int) string {
	if depth == 0 {
		return randomElement(r, strings.Fields(vocabulary)...)
	}
	var parts []string
	for range 1 + r.IntN(3) {
		parts = append(parts, strings.Replace(randomElement(r, strings.Split(layouts, "|")...), "W", randomText(r, r.IntN(depth)), 1))
	}
	return strings.Join(parts, " ")
}

var colours = regexp.MustCompile("\x1b\\[[0-9;]*m")

// randomQueryFromScreen renders the message m in a random style and returns some consecutive words of the output as a
// search query. It sometimes quotes the words as a phrase, but only if the output cannot contain wrapped lines.
func randomQueryFromScreen(r *rand.Rand, m history.Message) string {
	const wide = 1000
	st := render.Style{Width: randomElement(r, 20, 40, 80, wide, wide, wide), Color: r.IntN(4) > 0,
		NoMarkdown: r.IntN(6) == 0, NoEmoji: r.IntN(4) == 0, Reader: markup.NewReader(nil)}
	if m.Emote {
		m.Text = m.Nick + " " + m.Text
	}
	words := strings.Fields(colours.ReplaceAllString(string(render.Message(nil, st, "", ' ', "", -1, m.Text, "", false)), ""))
	words = words[r.IntN(len(words)):]
	run := strings.Join(words[:1+r.IntN(len(words))], " ")
	if st.Width == wide && r.IntN(3) > 0 {
		return "「" + run + "」"
	}
	return run
}

// searchFindsMessage reports whether any result page of query contains the message with the given id.
func searchFindsMessage(c slash.Call, query string, at id.Event) bool {
	for out := slash.Parse("/search " + query).Run(c); !out.Refused; out = slash.Parse("/search").Run(c) {
		if slices.ContainsFunc(out.Shown, func(m chathistory.Said) bool { return m.ID == at }) {
			return true
		}
		c.Searched = out.Search
	}
	return false
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newLobby returns a log that holds only a few messages in memory, and a function that posts a message to the lobby.
func newLobby(t *testing.T) (*memlog.Log, func(fsm.Post) history.Message) {
	log := memlog.New(time.Date(2026, 1, 6, 10, 30, 0, 0, time.UTC))
	commit := func(from id.Incarnation, c fsm.Command) fsm.Answer {
		a := log.Commit(from, c).Answers[0]
		if a.Code != fsm.OK {
			t.Fatalf("%+v: %v", c, a.Code)
		}
		return a
	}
	commit(0, fsm.Bootstrap{Cluster: "c", Node: "SHA256:n1", Name: "n1", Peer: "a:1", SSH: "a:2", Level: fsm.Newest})
	commit(0, fsm.Register{Node: "SHA256:n1", Incarnation: process, Version: fsm.Newest})
	commit(process, fsm.SetSetting{Name: setting.Allowlist, Value: 0})
	commit(process, fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
	name, err := nick.Parse("Zoë")
	must(t, err)
	session := id.Session{Incarnation: process, Number: 2}
	token := commit(process, fsm.Attach{Session: session, Identity: author, Nick: lease.Nick(name)}).Token
	return log, func(p fsm.Post) history.Message {
		p.Room = room.Lobby
		commit(process, p.By(session, token))
		return log.State.History().Last(room.Lobby, 1)[0]
	}
}

// newIndexedArchive returns an archive that contains rows and has built its search index.
func newIndexedArchive(t *testing.T, rows []archival.Row) *archive.DB {
	db, err := archive.Open(t.TempDir(), "test", match.Searchable, hclog.NewNullLogger())
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	must(t, db.Write(archival.Batch{Rows: rows}, archival.Coverage{Through: rows[len(rows)-1].ID.Index}))
	for more := true; more; {
		more, err = db.Work(t.Context())
		must(t, err)
	}
	unindexed := func(*archival.Row) bool { return true }
	page, err := db.Select(t.Context(), archival.Query{Everywhere: true, Terms: []string{"nowhere"}, Match: unindexed, Limit: 1})
	if err != nil || len(page.Rows) > 0 {
		t.Fatalf("the archive does not use an index: %v", err)
	}
	return db
}

func TestSearchFindsMessageByWordsCopiedFromScreen(t *testing.T) {
	const searched, all = 120, 1100 // an archive with fewer messages builds no index
	n := *seed
	if n == 0 {
		n = rand.Uint64()
	}
	t.Log("-seed", n)
	r := rand.New(rand.NewPCG(n, 0))
	log, post := newLobby(t)
	var c slash.Call
	c.Who, c.Place = author, room.Lobby
	c.Now, c.View = log.Wall(), func(f func(*fsm.State)) { f(log.State) }
	check := func(where string, m history.Message) {
		if query := randomQueryFromScreen(r, m); !searchFindsMessage(c, query, m.ID) {
			t.Errorf("%q does not find %q in the %s", query, m.Text, where)
		}
	}
	var rows []archival.Row
	for i := range all {
		p := fsm.Post{Text: "z"}
		if i < searched {
			p = fsm.Post{Text: randomText(r, 2), Emote: r.IntN(4) == 0}
		}
		m := post(p)
		rows = append(rows, archival.Row{Place: room.Lobby, Version: m.ID, Message: m})
		if i < searched {
			check("state", m)
		}
	}
	c.Archive = newIndexedArchive(t, rows)
	for _, row := range rows[:searched] {
		check("archive", row.Message)
	}
}
