package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/rig"
)

// The lines that follow the first messages of #attic, and of the conversation of olga and pete. Each
// number is above limit.history.messages, and together they fill a segment of the search index.
const (
	atticLines   = 7300
	privateLines = 1010
)

// expiryDeadline limits the wait for retention, which runs once a minute.
const expiryDeadline = 4 * time.Minute

func (r recorder) runs(user, command string) rig.Result {
	r.t.Helper()
	return r.succeeded(command, execute(r.t, r.n1.ssh, user, command))
}

// sends returns the id of the message that `ssh HOST send` has sent.
func (r recorder) sends(user, args string) string {
	r.t.Helper()
	var message struct{ ID string }
	must(r.t, json.Unmarshal([]byte(r.runs(user, "send --json "+args).Out), &message))
	return message.ID
}

// expireAll leaves an erasure of all places. It comes first, because no earlier message stays.
func (r recorder) expireAll() {
	r.says("olga", "/register", erasedWord+" by the age of the cluster")
	r.admin("setting set retention.age 1min --yes")
	r.awaitExpiry("lobby")
	r.admin("setting set retention.age 0")
	r.says("olga", "/join #brief", erasedWord+" by the age of a room")
}

// expireRoom leaves an erasure by a room's age. The age that stays is so long that no test sees its effect.
func (r recorder) expireRoom() {
	r.admin("room keep #brief 1min --yes")
	r.awaitExpiry("brief")
	r.says("olga", "/join #brief", "/keep 90y", "kept for long")
}

func (r recorder) awaitExpiry(room string) {
	r.t.Helper()
	rig.Eventually(r.t, expiryDeadline, "the messages of "+room+" expire", func() bool {
		return !strings.Contains(r.runs("olga", "history "+room).Out, erasedWord)
	})
}

// outgrowState leaves messages of all forms that only the archives have. It returns the id of an event
// that follows them.
func (r recorder) outgrowState() (end string) {
	r.admin("setting set rate.lines 600000")
	r.says("pete", "/register", "/join #attic", "/me opens the attic", erasedWord+" by an edit", "/edit an edited heirloom")
	r.says("olga", "/join #attic", "/react pete tada", erasedWord+" by /delete", "/delete", "閣樓裡的傳家寶", "@here look")
	r.sends("pete", "--reply "+r.sends("olga", "attic whose heirloom is this?")+" attic it is mine, olga")
	r.sends("pete", "@olga a private heirloom")
	for _, when := range []string{"early", "late"} {
		r.says("olga", "/join #attic", erasedWord+" as a hit of "+when)
		r.says(when+"-cleared", "/join #attic", erasedWord+" with all of an author")
		r.says(when+"-erased", "/join #attic", "/react pete heart", "/msg olga "+erasedWord+" with a conversation")
		r.sends("olga", "--reply "+r.sends(when+"-erased", "attic "+erasedWord+" with a person")+" attic an answer that stays")
	}
	end = r.sends("olga", "attic the end of the first messages")
	r.fill("attic", atticLines)
	r.fill("@pete", privateLines)
	return end
}

// fill has olga send numbered lines to a place.
func (r recorder) fill(place string, lines int) {
	r.t.Helper()
	res, err := session(connect(r.t, r.n1.ssh, "olga"), func(s *ssh.Session) error {
		s.Stdin = strings.NewReader(filler(lines))
		return s.Run("send --lines " + place)
	})
	must(r.t, err)
	r.succeeded("send", res)
}

func filler(lines int) string {
	var text strings.Builder
	for i := range lines {
		fmt.Fprintln(&text, "box", i)
	}
	return text.String()
}

// ofLevel3 leaves the preferences, settings and rules for rooms of feature level 3. The names of its users
// and rooms begin with when.
func (r recorder) ofLevel3(when string) {
	r.admin("setting set registration.auto 1")
	r.says(when+"-editor", "/join #"+when+"-news", "/readonly", "an announcement", "/notify mentions",
		"/set keywords deploy", "/set desktop osc9", "/set preview on", "/set title on", "/set private known")
	for _, set := range []string{"registration.auto 0", "here 0", "here 1", "here.interval 5m", "here.members 60", "retention.bytes 3GB --yes"} {
		r.admin("setting set " + set)
	}
	r.says("olga", "/join #"+when+"-closed", "only operators can export this", "/part")
}

// erase makes an erasure of each kind that users and operators can ask for.
func (r recorder) erase(when string) {
	room := "#" + when
	r.says("olga", "/join #attic", `/search "hit of `+when+`"`, "/delete [1]")
	r.admin("message delete " + when + "-cleared --room #attic")
	r.admin("person forget " + when + "-erased --yes")
	r.says("olga", "/join "+room+"-deleted", erasedWord+" with a room")
	r.admin("room delete " + room + "-deleted --yes")
	r.says("olga", "/join "+room+"-again", erasedWord+" with a closed room", "/part", "/join "+room+"-again", "in the second room")
	r.admin("room delete " + room + "-again --closed --yes")
	r.says("olga", "/join "+room+"-void", erasedWord+" by /keep", "/keep nothing", erasedWord+" at once")
	r.admin("setting set guests 1")
	r.says(guest, "/msg olga "+erasedWord+" with a guest", "/quit")
	r.admin("setting set guests 0")

	c := converse(r.t, r.n1, when+"-leaver", (*ssh.Session).Shell)
	c.types(erasedWord + " by /forget\n/forget\n")
	confirmation := regexp.MustCompile(`/forget \d+\r?\n`)
	rig.Eventually(r.t, deadline, "/forget shows a code", func() bool { return confirmation.MatchString(c.out.String()) })
	c.types(confirmation.FindString(c.out.String()))
	rig.Eventually(r.t, deadline, "the user is erased", func() bool {
		return !strings.Contains(r.runs("olga", "history lobby").Out, erasedWord)
	})
}

// scrub waits until the nodes have removed erased text from their files. Text that is erased later is
// still in the recorded files, and overdue when a test starts a node on them.
func (r recorder) scrub(nodes []*node) {
	r.admin("setting set erase.within 5s")
	for _, n := range nodes {
		awaitScrubbed(r.t, n, erasedWord+" by /forget")
	}
	r.admin("setting set erase.within 8m")
}

// recordReads writes what the release answers to commands that read the archive. end is from outgrowState.
func (r recorder) recordReads(path, end string) {
	all := []read{
		{User: "olga", Command: "history --json --before " + end + " attic"},
		{User: "olga", Command: "history --json --before " + end + " @pete"},
		{User: "olga", Command: "history --json -n 3 attic"},
		{User: "olga", Command: "history --json brief"},
		{User: "olga", Command: "history --json late-again"},
		{User: "olga", Command: "search --json heirloom"},
		{User: "olga", Command: "search --json 傳家寶"},
		{User: "olga", Command: "search --json 閣樓"},
		{User: "olga", Command: "search --json from:pete in:#attic"},
		{User: "olga", Command: "search --json box 4711"},
		{User: "olga", Command: "mentions --json --after 1-1"},
		{User: "alice", Command: "admin room export #early-closed"},
	}
	for i, c := range all {
		all[i].Messages = c.ask(r.t, r.n1)
		if len(all[i].Messages) == 0 {
			r.t.Errorf("%s finds nothing", c.Command)
		}
	}
	data, err := json.MarshalIndent(all, "", " ")
	must(r.t, err)
	must(r.t, os.WriteFile(path, append(data, '\n'), 0o644))
}
