package e2e

import "testing"

func TestColleagueWhoWentHomeCanBeWrittenTo(t *testing.T) {
	d := startDemo(t)
	d.change(t, "setting", "set", "lease.grace", "0")
	alice := newPerson(t, "alice", d.env, program, "chat", "-F", d.path("ssh_config"), "alice@n1")
	alice.waitFor("#lobby alice>", waitMax)
	goesHome := func(name, farewell string) {
		p := d.person(t, name, "n2")
		p.say("/quit")
		p.waitFor(farewell, waitMax)
		p.gone()
	}
	goesHome("dave", "dave ")
	alice.say("dave: can you look at PR 91?")
	alice.waitFor("and is not connected.", waitMax)

	d.change(t, "setting", "set", "registration.auto", "1")
	goesHome("erin", "erin is registered")
	alice.say("/msg erin and you?")
	alice.waitFor("erin is not connected and will see this at the next login.", waitMax)
	alice.say("/msg dave please")
	alice.waitFor("and has not registered.", waitMax)
	d.person(t, "erin", "n3").waitFor("and you?", waitMax)
}
