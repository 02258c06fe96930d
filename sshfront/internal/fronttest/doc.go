// Package fronttest runs a real SSH server on a node of package fakecluster, and plays its clients. It imports
// sshfront, so its users are external tests, such as package exec_test. Their TestMain calls [Main].
//
// [StartServer] returns a [Server], to which a [User], a [Bot] or a [Carrier] (moniker chat) connects.
// [InScene] prepares three users and two rooms in virtual time. There a [Visit] uses one of the [Ways] in.
package fronttest
