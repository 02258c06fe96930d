package e2e

import (
	"syscall"
	"testing"
)

// bob has OpenSSH and alice moniker chat, whose node dies while she types a reply.
func TestCommandsAndRepliesLandOnTheMessageThatWasMeant(t *testing.T) {
	d := startDemo(t)
	bob := d.person(t, "bob", "n3")
	alice := newPerson(t, "alice", d.env, program, "chat", "-F", d.path("ssh_config"), "alice@n1,n2")
	alice.waitFor("#lobby alice>", waitMax)
	alice.say("I did, sorry")
	bob.hears("alice", "I did, sorry", waitMax)
	bob.press("/react +")
	bob.waitFor("bob> /react +", waitMax)
	alice.say("my cat died")
	bob.hears("alice", "my cat died", waitMax)
	bob.press("1\r")
	alice.waitFor("bob +1 to alice: I did, sorry", waitMax)

	bob.say("Friday?")
	alice.hears("bob", "Friday?", waitMax)
	alice.press("\x1b[1;3Ayes, ")
	alice.waitFor("replying to bob", waitMax)
	d.kill(t, "n1", syscall.SIGKILL)
	alice.press("fine\r")
	bob.waitFor("yes, fine", waitMax)
	bob.wants("↳  bob: Friday?")
	bob.wants(">   alice  yes, fine")
}
