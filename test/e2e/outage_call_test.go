package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"moniker/test/support/rig"
)

const (
	commitMessage = "Fix @Channel docs"
	alertText     = "@all db1 does not answer"
)

func (d outageDay) pushesTo(user string) []phonePush { return readPushes(d.phones[user]) }

// addJob gives a script the account ci, as the page says.
func (d outageDay) addJob() {
	keygen(d.T, filepath.Join(d.hosts["laptop"].home, "ci"))
	d.hosts["chat2"].run("cat >> team", "ci "+d.mustRun("laptop", "cat ci.pub").Out).Want(d.T, exitOK)
	d.mustRun("chat2", "moniker admin team sync team; moniker admin bot add ci")
}

// passOnCommitMessage lets the job post a text that has a call word by chance.
func (d outageDay) passOnCommitMessage(reader *terminal) {
	r := d.runCommand("ci", "chat2", "send lobby "+commitMessage).Want(d.T, exitRefused)
	assertMatches(d.T, r.Err, `calls nobody`)
	reader.waitForMessage("ci", commitMessage, waitTimeout)
}

// sendAlert lets the job call the team. The call must be the first push of each phone. dave has replaced his key, so
// his push has no text.
func (d outageDay) sendAlert() {
	d.runCommand("ci", "chat2", "send lobby "+alertText).Want(d.T, exitOK)
	for user := range d.phones {
		rig.Eventually(d.T, waitTimeout, "the phone of "+user+" rings", func() bool { return len(d.pushesTo(user)) > 0 })
		first := d.pushesTo(user)[0]
		hasText := strings.Contains(first.Message, "#lobby ci: "+alertText)
		if first.Priority != callPriority || hasText == (user == "dave") || strings.Contains(first.Message, commitMessage) {
			d.Errorf("%s got:\n%s", user, d.phones[user])
		}
	}
}

// callMissingColleagues lets alice call four colleagues who have not answered the alert. hugo and erin ignore her, and
// she gets the same answers for them as for frank and jon. Only frank's phone rings: at once, because the alert was a
// bot's, and for her second call a minute later.
func (d outageDay) callMissingColleagues(alice *terminal) {
	alice.runStep(commandStep{"/rollcall", `(?s)have answered ci's call.*Missing: [^.]*frank.*/call NAME TEXT`})
	answerFor := func(user string) string {
		r := d.typeLines("alice", "chat3", "/call "+user+" we need you")
		_, answer, _ := strings.Cut(r.Out, "[to "+user+"]")
		return strings.ReplaceAll(answer+r.Err, user, "NAME")
	}
	for _, c := range []struct{ ignores, listens, answer string }{
		{"erin", "jon", "NAME is offline and has no push, so phone them."},
		{"hugo", "frank", "Called NAME."},
	} {
		if ignored, heard := answerFor(c.ignores), answerFor(c.listens); ignored != heard || !strings.Contains(heard, c.answer) {
			d.Errorf("want %q for both. For %s alice got\n%s\nand for %s\n%s", c.answer, c.ignores, ignored, c.listens, heard)
		}
	}
	d.awaitCallOfFrank(1, "we need you")
	alice.runStep(commandStep{"/call frank the database is down", `Called frank\.`})
	d.awaitCallOfFrank(2, "the database is down")
	assertNever(d.T, 2*time.Second, "another phone gets a second push", func() bool {
		return slices.ContainsFunc(d.colleagues(), func(user string) bool {
			return user != "frank" && d.phones[user] != nil && len(d.pushesTo(user)) > 1
		})
	})
}

// awaitCallOfFrank waits for the push that follows a number of earlier pushes, and checks that it is a call with a text.
func (d outageDay) awaitCallOfFrank(earlier int, text string) {
	rig.Eventually(d.T, time.Minute+waitTimeout, "frank's phone rings again", func() bool { return len(d.pushesTo("frank")) > earlier })
	if p := d.pushesTo("frank")[earlier]; p.Priority != callPriority || !strings.Contains(p.Message, text) {
		d.Errorf("frank got:\n%s", d.phones["frank"])
	}
}
