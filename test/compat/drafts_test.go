package compat

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/rig"
)

const (
	selectKey = "\x0f" // Ctrl-O
	lobbyKey  = "\x1b1"
	endKey    = "\x1b[F"
)

// draftCase is unsent text that a user leaves on one node and sends on another.
type draftCase struct {
	name         string
	failoverOnly bool // the cluster does not save what the case checks
	leave        func(u *typist)
	send         func(u *typist) (want []string)
}

func draftCases() []draftCase {
	leaveSecret := func(u *typist) { u.press("secret", u.room, "secret") }
	sendSecret := func(u *typist) []string {
		u.press(endKey+"s", u.room, "secrets")
		u.typeText("\r")
		u.awaitOutput("was opened to everybody")
		u.awaitPrompt(u.room, "secrets")
		u.awaitMessages(nil)
		u.confirmHeldLine()
		return []string{u.room + " secrets"}
	}
	return []draftCase{
		{name: "reply", leave: (*typist).beginReply, send: (*typist).finishReply},
		{
			name: "reply in another place",
			leave: func(u *typist) {
				u.beginReply()
				u.press(lobbyKey, "#lobby", "")
				u.press("hello", "#lobby", "hello")
			},
			send: func(u *typist) []string {
				u.awaitPrompt("#lobby", "hello")
				u.press("\r", "#lobby", "")
				u.typeText("/join " + u.room + "\r")
				return append([]string{"#lobby hello"}, u.finishReply()...)
			},
		},
		{
			name: "direct message",
			leave: func(u *typist) {
				u.press("/query "+u.host+"\r", "@"+u.host, "")
				u.press("secret", "@"+u.host, "secret")
			},
			send: func(u *typist) []string {
				u.awaitPrompt("@"+u.host, "secret")
				u.typeText("\r")
				return []string{"@" + u.host + " secret"}
			},
		},
		{
			name: "held line",
			leave: func(u *typist) {
				u.typeText("/query nobody\rheld\r")
				u.awaitOutput("Not sent")
				u.awaitPrompt(u.room, "held")
			},
			send: func(u *typist) []string {
				u.awaitPrompt(u.room, "held")
				u.confirmHeldLine()
				return []string{u.room + " held"}
			},
		},
		{
			name: "room opened before", failoverOnly: true,
			leave: func(u *typist) {
				leaveSecret(u)
				u.openRoom()
			},
			send: sendSecret,
		},
		{
			name: "room opened afterwards", failoverOnly: true,
			leave: leaveSecret,
			send: func(u *typist) []string {
				u.openRoom()
				return sendSecret(u)
			},
		},
		{
			name: "other room opened", failoverOnly: true,
			leave: func(u *typist) {
				leaveSecret(u)
				u.press(lobbyKey, "#lobby", "")
			},
			send: func(u *typist) []string {
				u.openRoom()
				u.press("/join "+u.room+"\r", u.room, "secret")
				return sendSecret(u)
			},
		},
	}
}

// TestDraftsSurviveFailoverBetweenReleases kills the node of the released and the current `moniker chat` while they
// have unsent text. The text must keep its place, its selected message and its audience on the other node.
func TestDraftsSurviveFailoverBetweenReleases(t *testing.T) {
	forEachNodePair(t, func(t *testing.T, released string, from, to *node) {
		var afterFailover []func()
		for _, client := range [][2]string{{"released client", released}, {"current client", program}} {
			for _, c := range draftCases() {
				u := newTypist(t, to, len(afterFailover))
				u.logIn(client[1], from, to)
				u.press("/join "+u.room+"\r", u.room, "")
				c.leave(u)
				if !u.isOn(from) {
					t.Fatalf("%s is not on %s", u.name, from.Name)
				}
				afterFailover = append(afterFailover, func() {
					u.subtest(t, client[0]+"/"+c.name, func() {
						u.awaitLive()
						u.awaitMessages(nil)
						u.awaitMessages(c.send(u))
					})
				})
			}
		}
		from.Stop(t, syscall.SIGKILL)
		for _, check := range afterFailover {
			check()
		}
	})
}

// TestSavedDraftsAreRestoredByAnotherRelease kills a client, so that its node saves the drafts in the cluster. The user
// then logs in to the other node.
func TestSavedDraftsAreRestoredByAnotherRelease(t *testing.T) {
	forEachNodePair(t, func(t *testing.T, _ string, from, to *node) {
		for i, c := range draftCases() {
			if c.failoverOnly {
				continue
			}
			u := newTypist(t, to, i)
			u.subtest(t, c.name, func() {
				u.saveDraft(c, program, from)
				u.sendSavedDraft(c, to)
			})
		}
	})
}

// forEachNodePair runs test on clusters of two nodes, with each combination of the previous release and the current
// code. The second node, to which users move, has a quorum alone.
func forEachNodePair(t *testing.T, test func(t *testing.T, released string, from, to *node)) {
	requireReleaseBinaries(t)
	t.Parallel()
	released := buildPreviousRelease(t)
	for name, programs := range map[string][2]string{
		"released to current": {released, program}, "current to released": {program, released},
		"released nodes": {released, released}, "current nodes": {program, program},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, to := newNode(t, t.TempDir(), "n2"), newNode(t, t.TempDir(), "n1")
			to.startOpen(t, released) // Bootstrap at a feature level that both versions support.
			to.AwaitReady(t)
			clusterDriver{t, to}.runLocalAdmin("setting set limit.address.unproven 100")
			to.Stop(t, syscall.SIGTERM)
			to.start(t, programs[1])
			from.join(t, programs[0], to, "--non-voter")
			from.AwaitReady(t)
			test(t, released, from, to)
		})
	}
}

// typist is a user of `moniker chat` who looks at the prompt before typing.
type typist struct {
	interactiveSession
	term       *rig.Terminal
	leader     *node
	name       string
	room, host string // a private room to which the user is invited, and its moderator
	question   string // the ID of the host's message in the room
}

func newTypist(t *testing.T, leader *node, i int) *typist {
	u := &typist{leader: leader, name: fmt.Sprint("user", i), room: fmt.Sprint("#room", i), host: fmt.Sprint("host", i)}
	u.t = t
	d := clusterDriver{t, leader}
	d.sendLines(u.name, "/register")
	d.sendLines(u.host, "/register", "/join "+u.room, "/private", "/invite "+u.name, "who calls?")
	history := sshExec(t, leader.SSH, u.host, "history --json "+u.room).Want(t, 0).Out
	u.question = fmt.Sprint(parseJSON(t, []byte(history)).(map[string]any)["id"])
	return u
}

// subtest runs steps so that the typist's failures end only a subtest.
func (u *typist) subtest(t *testing.T, name string, steps func()) {
	t.Run(name, func(t *testing.T) {
		u.t = t
		steps()
	})
}

func (u *typist) logIn(client string, nodes ...*node) {
	term, err := rig.StartInTerminal(clientCommand(u.t, client, "chat", u.name, nodes), 120, 40)
	must(u.t, err)
	u.t.Cleanup(term.Close)
	u.term, u.in, u.out = term, term.Keyboard, &term.Out
	u.awaitOutput(u.name + "> ")
}

// saveDraft leaves the case's unsent text on a node and kills the client, so that the node saves the text.
func (u *typist) saveDraft(c draftCase, client string, n *node) {
	u.logIn(client, n)
	u.press("/join "+u.room+"\r", u.room, "")
	c.leave(u)
	u.term.Kill()
	awaitOffline(u.t, u.leader, u.name)
}

// sendSavedDraft logs in with the current client, and checks that the saved text reaches its place only when the user
// sends it.
func (u *typist) sendSavedDraft(c draftCase, n *node) {
	u.logIn(program, n)
	u.awaitLive()
	u.awaitMessages(nil)
	u.awaitMessages(c.send(u))
}

// isOn reports whether the user has a session on a node.
func (u *typist) isOn(n *node) bool {
	sessions := parseJSON(u.t, []byte(u.leader.Admin(u.t, "session", "list", "-o", "json").Want(u.t, 0).Out)).([]any)
	return slices.ContainsFunc(sessions, func(s any) bool {
		return s.(map[string]any)["nick"] == u.name && s.(map[string]any)["node"] == n.Name
	})
}

// awaitLive waits until the terminal shows a new message, so that its prompt is not left over from a lost node. The
// message also makes sure that the question is not the newest message of the room.
func (u *typist) awaitLive() {
	u.await("a session on the leader", func() bool { return u.isOn(u.leader) })
	clusterDriver{u.t, u.leader}.sendLines(u.host, "/join "+u.room, "@"+u.name+" still there?")
	u.awaitOutput("still there?")
}

// await waits for a condition, and shows the screen if the wait fails.
func (u *typist) await(what string, ok func() bool) {
	u.t.Helper()
	if !rig.WaitUntil(waitTimeout/3, ok) {
		u.t.Fatalf("%s waits for %s, has sent %q, and sees:\n%s", u.name, what, messagesBy(u.t, u.leader, u.name), u.term.Screen.Text())
	}
}

func (u *typist) awaitOutput(text string) {
	u.t.Helper()
	u.await(text, func() bool { return u.out.Has(text) })
}

func (u *typist) awaitPrompt(place, text string) {
	u.t.Helper()
	want := strings.TrimSpace(place + " " + u.name + "> " + text)
	u.await("the prompt "+want, func() bool { return strings.HasSuffix(u.term.Screen.Text(), "\n"+want) })
}

// awaitMessages waits until the user has sent exactly the given messages, in any order.
func (u *typist) awaitMessages(want []string) {
	u.t.Helper()
	slices.Sort(want)
	u.await(fmt.Sprintf("the messages %q", want), func() bool {
		return slices.Equal(slices.Sorted(slices.Values(messagesBy(u.t, u.leader, u.name))), want)
	})
}

// press types keys, and waits until the prompt shows the place and the text.
func (u *typist) press(keys, place, text string) {
	u.t.Helper()
	u.typeText(keys)
	u.awaitPrompt(place, text)
}

// confirmHeldLine presses Enter after the half second without an Enter that a held line requires.
func (u *typist) confirmHeldLine() {
	<-time.After(time.Second / 2)
	u.typeText("\r")
}

func (u *typist) beginReply() {
	u.typeText(selectKey)
	u.awaitOutput("replying to " + u.host)
	u.press("I wi", u.room, "I wi")
}

func (u *typist) finishReply() (want []string) {
	u.awaitPrompt(u.room, "I wi")
	u.press(endKey+"ll", u.room, "I will")
	u.typeText("\r")
	return []string{u.room + " I will (reply to " + u.question + ")"}
}

// openRoom opens the private room, and waits until the user's terminal has received a later message.
func (u *typist) openRoom() {
	clusterDriver{u.t, u.leader}.sendLines(u.host, "/join "+u.room, "/open", "@"+u.name+" done")
	u.awaitOutput(u.name + " done")
}
