package compat

import (
	"slices"
	"strings"
)

// createLevel6Data adds these members to the team, and returns the new team:
//
//	holder  has certificates, and had the keys "retired" and "stolen". Their removal has exposed the push topic
//	chief   is an operator. The team file has listed their keys "misfiled" and "refiled" under another nickname.
//	        They have replaced their exposed push topic
//	taker   has got the key "moved" from giver, who has left the team without any key, and "refiled" from chief
//	pager   is a bot
//
// It also creates calls and a draft, and adds the push topics to accounts. The names of the users, keys and rooms begin
// with prefix. The allowlist is off afterwards, so that other users can create more data.
func (d clusterDriver) createLevel6Data(prefix string, team []string, accounts listing) []string {
	withPrefix := func(members ...string) (all []string) {
		all = slices.Clone(team)
		for _, member := range members {
			all = append(all, prefix+"-"+strings.ReplaceAll(member, " ", " "+prefix+"-"))
		}
		return all
	}
	sync := func(wantExit int, members ...string) {
		d.t.Helper()
		d.n1.Admin(d.t, "team", "sync", writeTeamFile(d.t, withPrefix(members...)...)).Want(d.t, wantExit)
	}
	holder, chief, taker := prefix+"-holder", prefix+"-chief", prefix+"-taker"
	certified := "holder holder@" + currentAuthority

	sync(0, certified+" retired stolen", "chief misfiled refiled", "giver moved", "taker", "pager")
	d.runLocalAdmin("operator add " + chief)
	d.runLocalAdmin("bot add " + prefix + "-pager")
	d.sendLines(prefix+"-moved", "/msg pete sent before the key moved")
	d.sendLines(holder, "/set push text")
	d.sendLines(chief, "/set push on")
	accounts["topic of "+holder] = d.pushTopic(holder)

	sync(0, certified, "chief misfiled refiled", "giver moved", "taker", "pager")
	d.runLocalAdmin("key remove " + prefix + "-giver " + fingerprint(prefix+"-giver"))
	sync(1, certified, "chief", "taker moved misfiled refiled", "pager") // A sync moves no key.
	d.runLocalAdmin("key add " + taker + " " + fingerprint(prefix+"-moved"))
	d.runLocalAdmin("key add " + taker + " " + fingerprint(prefix+"-refiled"))
	final := []string{certified, "chief", "taker moved refiled", "pager"}
	sync(0, final...)
	d.sendLines(chief, "/set push on")
	accounts["topic of "+chief] = d.pushTopic(chief)

	d.createCalls(prefix)
	d.createDraftOfOpenedRoom(prefix)
	d.runSSHAdmin("setting set allowlist 0")
	return withPrefix(final...)
}

// createCalls calls a room as a person and as a bot, while its member taker is offline. The person edits their call,
// and then writes an @here.
func (d clusterDriver) createCalls(prefix string) {
	room := "#" + prefix + "-calls"
	d.sendLines(prefix+"-taker", "/join "+room)
	awaitOffline(d.t, d.n1, prefix+"-taker")
	d.sendLines("frank", "/join "+room, "@all a cal", "/edit @all a call", "@here no call")
	pager := connectBot(d.t, d.n1, prefix+"-pager")
	defer pager.close()
	pager.request(`{"do":"hello","version":1}`)
	pager.request(`{"do":"join","room":"` + room + `"}`)
	pager.request(`{"do":"say","room":"` + room + `","text":"a call of a bot","call":true}`)
}

// createRollCall adds four members to the team, and returns the new team. They share a room, which caller calls. The
// member writer answers with a message, reactor with a reaction, and sleeper not at all. The names of the users and the
// room begin with prefix. The allowlist is off afterwards, so that other users can create more data.
func (d clusterDriver) createRollCall(prefix string, team []string) []string {
	join := "/join #" + prefix + "-roll"
	members := []string{prefix + "-caller", prefix + "-writer", prefix + "-reactor", prefix + "-sleeper"}
	team = slices.Concat(team, members)
	d.runLocalAdmin("team sync --yes " + writeTeamFile(d.t, team...))
	for _, member := range members {
		d.sendLines(member, join)
	}
	d.sendLines(prefix+"-caller", join, "@all please answer")
	d.sendLines(prefix+"-writer", join, "here")
	d.sendLines(prefix+"-reactor", join, "/react "+prefix+"-caller eyes")
	d.runSSHAdmin("setting set allowlist 0")
	return team
}

// createDraftOfOpenedRoom disconnects chief with a line that is held, because its private room was opened while they
// typed.
func (d clusterDriver) createDraftOfOpenedRoom(prefix string) {
	chief, room := prefix+"-chief", "#"+prefix+"-opened"
	d.sendLines("frank", "/private "+room, "/invite "+chief)
	c := openTerminalSession(d.t, d.n1, chief)
	c.typeText("/join " + room + "\r")
	c.awaitOutput(room + " " + chief + "> ")
	c.typeText("a secret of " + prefix)
	c.awaitOutput("a secret of " + prefix)
	d.sendLines("frank", "/join "+room, "/open", "open to all")
	c.awaitOutput("open to all")
	c.typeText("\r")
	c.awaitOutput("Not sent")
	c.close()
	awaitOffline(d.t, d.n1, chief)
}
