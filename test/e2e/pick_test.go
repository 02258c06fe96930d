package e2e

import (
	"syscall"
	"testing"
)

// Bob types a reaction in OpenSSH while a newer message arrives. Alice types a reply in `moniker chat` while her node
// is killed. The reaction and the reply must still refer to the message that each user originally chose.
func TestReactionAndReplyReferToIntendedMessage(t *testing.T) {
	d := startDemo(t)
	bob := d.logIn(t, "bob", "n3")
	alice := newTerminal(t, "alice", d.env, program, "chat", "-F", d.path("ssh_config"), "alice@n1,n2")
	alice.waitFor("#lobby alice>", waitTimeout)
	alice.sendLine("I did, sorry")
	bob.waitForMessage("alice", "I did, sorry", waitTimeout)
	bob.typeKeys("/react +")
	bob.waitFor("bob> /react +", waitTimeout)
	alice.sendLine("my cat died")
	bob.waitForMessage("alice", "my cat died", waitTimeout)
	bob.typeKeys("1\r")
	alice.waitFor("bob +1 to alice: I did, sorry", waitTimeout)

	bob.sendLine("Friday?")
	alice.waitForMessage("bob", "Friday?", waitTimeout)
	alice.typeKeys("\x1b[1;3Ayes, ")
	alice.waitFor("replying to bob", waitTimeout)
	d.kill(t, "n1", syscall.SIGKILL)
	alice.typeKeys("fine\r")
	bob.waitFor("yes, fine", waitTimeout)
	bob.assertShown("↳  bob: Friday?")
	bob.assertShown(">   alice  yes, fine")
}
