package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// These are the numbers of filler messages posted to #attic and to the direct conversation between olga and pete.
// Each number exceeds limit.history.messages, and together they fill one segment of the search index.
const (
	atticLines  = 7300
	directLines = 1010
)

// expiryTimeout is how long to wait for expired messages to be erased. The cluster checks for them once a minute.
const expiryTimeout = 4 * time.Minute

func (d clusterDriver) mustExec(user, command string) rig.Result {
	d.t.Helper()
	return d.requireSuccess(command, sshExec(d.t, d.n1.SSH, user, command))
}

// sendMessage runs `ssh HOST send` and returns the ID of the new message.
func (d clusterDriver) sendMessage(user, args string) string {
	d.t.Helper()
	var message struct{ ID string }
	must(d.t, json.Unmarshal([]byte(d.mustExec(user, "send --json "+args).Out), &message))
	return message.ID
}

// expireAllMessages makes the cluster-wide retention period erase every message. It must run before any other test
// messages are created, because it would erase those too.
func (d clusterDriver) expireAllMessages() {
	d.sendLines("olga", "/register", erasedWord+" by the age of the cluster")
	d.runSSHAdmin("setting set retention.age 1min --yes")
	d.awaitExpiry("lobby")
	d.runSSHAdmin("setting set retention.age 0")
	d.sendLines("olga", "/join #brief", erasedWord+" by the age of a room")
}

// expireRoomMessages lets a room's retention period erase its messages. It then sets a period so long that nothing
// expires during later tests.
func (d clusterDriver) expireRoomMessages() {
	d.runSSHAdmin("room keep #brief 1min --yes")
	d.awaitExpiry("brief")
	d.sendLines("olga", "/join #brief", "/keep 90y", "kept for long")
}

func (d clusterDriver) awaitExpiry(room string) {
	d.t.Helper()
	rig.Eventually(d.t, expiryTimeout, "the messages of "+room+" expire", func() bool {
		return !strings.Contains(d.mustExec("olga", "history "+room).Out, erasedWord)
	})
}

// createArchiveOnlyMessages creates messages that exist only in the archive. It posts messages of every kind, and
// then enough filler messages to evict them from memory. It returns an event ID that lies after the evicted messages
// and before the filler.
func (d clusterDriver) createArchiveOnlyMessages() (end string) {
	d.runSSHAdmin("setting set rate.lines 600000")
	d.sendLines("pete", "/register", "/join #attic", "/me opens the attic", erasedWord+" by an edit", "/edit an edited heirloom")
	d.sendLines("olga", "/join #attic", "/react pete tada", erasedWord+" by /delete", "/delete", "閣樓裡的傳家寶", "@here look")
	d.sendMessage("pete", "--reply "+d.sendMessage("olga", "attic whose heirloom is this?")+" attic it is mine, olga")
	d.sendMessage("pete", "@olga a private heirloom")
	d.sendLines("pete", "/join #attic", "@all the attic is open")
	for _, prefix := range []string{"early", "late"} {
		d.sendLines("olga", "/join #attic", erasedWord+" as a hit of "+prefix)
		d.sendLines(prefix+"-cleared", "/join #attic", erasedWord+" with all of an author")
		d.sendLines(prefix+"-erased", "/join #attic", "/react pete heart", "/msg olga "+erasedWord+" with a conversation")
		d.sendMessage("olga", "--reply "+d.sendMessage(prefix+"-erased", "attic "+erasedWord+" with a person")+" attic an answer that stays")
	}
	end = d.sendMessage("olga", "attic the end of the first messages")
	d.postFillerMessages("attic", atticLines)
	d.postFillerMessages("@pete", directLines)
	return end
}

// postFillerMessages posts numbered messages to a place as olga.
func (d clusterDriver) postFillerMessages(place string, lines int) {
	d.t.Helper()
	res, err := runSession(mustDial(d.t, d.n1.SSH, "olga"), func(s *ssh.Session) error {
		s.Stdin = strings.NewReader(fillerText(lines))
		return s.Run("send --lines " + place)
	})
	must(d.t, err)
	d.requireSuccess("send", res)
}

func fillerText(lines int) string {
	var text strings.Builder
	for i := range lines {
		fmt.Fprintln(&text, "box", i)
	}
	return text.String()
}

// createLevel3Data sets the preferences, settings and room modes that feature level 3 introduced. The names of the
// users and rooms that it creates begin with prefix.
func (d clusterDriver) createLevel3Data(prefix string) {
	d.runSSHAdmin("setting set registration.auto 1")
	d.sendLines(prefix+"-editor", "/join #"+prefix+"-news", "/readonly", "an announcement", "/notify mentions",
		"/set keywords deploy", "/set desktop osc9", "/set preview on", "/set title on", "/set private known")
	for _, set := range []string{"registration.auto 0", "here 0", "here 1", "here.interval 5m", "here.members 60", "retention.bytes 3GB --yes"} {
		d.runSSHAdmin("setting set " + set)
	}
	d.sendLines("olga", "/join #"+prefix+"-closed", "only operators can export this", "/part")
}

// createErasures creates an erasure of each kind that users and operators can request.
func (d clusterDriver) createErasures(prefix string) {
	room := "#" + prefix
	d.sendLines("olga", "/join #attic", `/search "hit of `+prefix+`"`, "/delete [1]")
	d.runSSHAdmin("message delete " + prefix + "-cleared --room #attic --yes")
	d.runSSHAdmin("person forget " + prefix + "-erased --yes")
	d.sendLines("olga", "/join "+room+"-deleted", erasedWord+" with a room")
	d.runSSHAdmin("room delete " + room + "-deleted --yes")
	d.sendLines("olga", "/join "+room+"-again", erasedWord+" with a closed room", "/part", "/join "+room+"-again", "in the second room")
	d.runSSHAdmin("room delete " + room + "-again --closed --yes")
	d.sendLines("olga", "/join "+room+"-void", erasedWord+" by /keep", "/keep nothing", erasedWord+" at once")
	d.runSSHAdmin("setting set guests 1")
	d.sendLines(guest, "/msg olga "+erasedWord+" with a guest", "/quit")
	d.runSSHAdmin("setting set guests 0")

	d.runSSHAdmin("setting set forget 1")
	c := openSession(d.t, d.n1, prefix+"-leaver", (*ssh.Session).Shell)
	c.typeText(erasedWord + " by /forget\n/forget\n")
	confirmation := regexp.MustCompile(`/forget \d+\r?\n`)
	rig.Eventually(d.t, waitTimeout, "/forget shows a code", func() bool { return confirmation.MatchString(c.out.String()) })
	c.typeText(confirmation.FindString(c.out.String()))
	rig.Eventually(d.t, waitTimeout, "the user is erased", func() bool {
		return !strings.Contains(d.mustExec("olga", "history lobby").Out, erasedWord)
	})
}

// scrubErasedText waits until the nodes have removed all erased text from their files. Text that is erased after this
// call stays in the recorded files. A node that a test later starts on those files must therefore scrub that text
// itself.
func (d clusterDriver) scrubErasedText(nodes []*node) {
	d.runSSHAdmin("setting set erase.within 5s")
	for _, n := range nodes {
		awaitScrubbed(d.t, n, erasedWord+" by /forget")
	}
	d.runSSHAdmin("setting set erase.within 8m")
}

// recordQueries writes the release's responses to archive queries to path. end is the event ID returned by
// createArchiveOnlyMessages.
func (d clusterDriver) recordQueries(path, end string) {
	all := []recordedQuery{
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
		all[i].Messages = c.run(d.t, d.n1)
		if len(all[i].Messages) == 0 {
			d.t.Errorf("%s finds nothing", c.Command)
		}
	}
	data, err := json.MarshalIndent(all, "", " ")
	must(d.t, err)
	must(d.t, os.WriteFile(path, append(data, '\n'), 0o644))
}
