// Package fronttest runs a real SSH server on a node from package fakecluster, and simulates its clients. It imports
// sshfront, so only external tests such as package exec_test can use it. Their TestMain calls [fakecluster.Main].
//
// If a package that sshfront imports has internal tests, its tests that need a server belong in another directory,
// such as terminal/session/overssh. Otherwise Go compiles sshfront, and every package in between, once more for those
// tests.
//
// [StartServer] returns a [Server], to which a [User], a [Bot] or a [ChatClient] (moniker chat) connects.
// [WithFixture] sets up three users and two rooms in virtual time. Within a fixture, a [Client] connects through one
// of the [Interfaces].
package fronttest
