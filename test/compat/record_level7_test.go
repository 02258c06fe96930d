package compat

import "slices"

// createLevel7Data adds these members to the team, and returns the new team:
//
//	ringer    has called rung at the prompt and from a script, and has sent them an ordinary direct message
//	rung      has push on
//	returner  has kept their push topic through a sync that locked them out
//
// It adds the push topics to accounts. The names of the users begin with prefix. The allowlist is off afterwards, so
// that other users can create more data.
func (d clusterDriver) createLevel7Data(prefix string, team []string, accounts listing) []string {
	ringer, rung, returner := prefix+"-ringer", prefix+"-rung", prefix+"-returner"
	wrong := slices.Concat(team, []string{ringer, rung})
	team = slices.Concat(wrong, []string{returner})
	d.runLocalAdmin("team sync --yes " + writeTeamFile(d.t, team...))
	for _, user := range []string{rung, returner} {
		d.sendLines(user, "/set push on")
		accounts["topic of "+user] = d.pushTopic(user)
	}
	d.sendLines(ringer, "/call "+rung+" wake up", "/msg "+rung+" no hurry")
	d.mustExec(ringer, "send --call @"+rung+" a call of a script")
	d.runLocalAdmin("team sync --yes " + writeTeamFile(d.t, wrong...))
	d.runLocalAdmin("team sync --yes " + writeTeamFile(d.t, team...))
	d.runSSHAdmin("setting set allowlist 0")
	return team
}
