package e2e

import "testing"

func TestOfflineUserReceivesDirectMessageIfRegistered(t *testing.T) {
	d := startDemo(t)
	d.mustAdmin(t, "setting", "set", "lease.grace", "0")
	alice := newTerminal(t, "alice", d.env, program, "chat", "-F", d.path("ssh_config"), "alice@n1")
	alice.waitFor("#lobby alice>", waitTimeout)
	logInAndQuit := func(name, quitMessage string) {
		p := d.logIn(t, name, "n2")
		p.sendLine("/quit")
		p.waitFor(quitMessage, waitTimeout)
		p.waitForExit()
	}
	logInAndQuit("dave", "dave ")
	alice.sendLine("dave: can you look at PR 91?")
	alice.waitFor("and is offline.", waitTimeout)

	d.mustAdmin(t, "setting", "set", "registration.auto", "1")
	logInAndQuit("erin", "erin is registered")
	alice.sendLine("/msg erin and you?")
	alice.waitFor("erin is offline and will see this at the next login.", waitTimeout)
	alice.sendLine("/msg dave please")
	alice.waitFor("and has not registered.", waitTimeout)
	d.logIn(t, "erin", "n3").waitFor("and you?", waitTimeout)
}
