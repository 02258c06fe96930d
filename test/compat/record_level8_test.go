package compat

import (
	"slices"
	"strings"

	"moniker/test/support/rig"
)

// createLevel8Data adds these members to the team, and returns the new team:
//
//	asker   has called a room twice in a row, and has called phoned
//	tapper  has tapped the button of the room's first call
//	typist  has typed that they are coming. Their later tap has posted no message
//	phoned  has tapped the button of the direct call
//
// The names of the users and the room begin with prefix. The allowlist is off afterwards, so that other users can create
// more data.
func (d clusterDriver) createLevel8Data(prefix string, team []string) []string {
	asker, tapper, typist, phoned := prefix+"-asker", prefix+"-tapper", prefix+"-typist", prefix+"-phoned"
	room := prefix + "-taps"
	team = slices.Concat(team, []string{asker, tapper, typist, phoned})
	d.runLocalAdmin("team sync --yes " + writeTeamFile(d.t, team...))
	topics := map[string]string{}
	for _, user := range []string{tapper, typist, phoned} {
		d.sendLines(user, "/set push on")
		topics[user] = d.pushTopic(user)
	}
	for _, user := range []string{asker, tapper, typist} {
		d.mustExec(user, "join "+room)
	}

	d.mustExec(asker, "send --call "+room+" the disk is full")
	tappers, typists := d.n1.push.awaitButton(d.t, topics[tapper]), d.n1.push.awaitButton(d.t, topics[typist])
	d.sendLines(typist, "/join #"+room, "/me is coming")
	typists.tap(d.t)
	tappers.tap(d.t)
	d.awaitComing(asker, room, tapper)
	d.mustExec(asker, "send --call "+room+" the database is down")

	d.mustExec(asker, "send --call @"+phoned+" wake up")
	d.n1.push.awaitButton(d.t, topics[phoned]).tap(d.t)
	d.awaitComing(asker, "@"+phoned, phoned)
	d.runSSHAdmin("setting set allowlist 0")
	return team
}

// awaitComing waits until reader finds the message of a user's tap in the history of a place.
func (d clusterDriver) awaitComing(reader, place, user string) {
	d.t.Helper()
	rig.Eventually(d.t, waitTimeout, "the tap of "+user+" is posted", func() bool {
		return strings.Contains(d.mustExec(reader, "history "+place).Out, user+" is coming")
	})
}
