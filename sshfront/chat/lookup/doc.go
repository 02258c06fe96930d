// Package lookup finds users in the state: the owner of a nickname, the users who are connected, and those to whom a
// room is open.
//
// A function that takes the state needs its caller to hold the state's lock. A function that takes a View locks the
// state for one group of sessions at a time, so its caller must not hold that lock. Lists iterate over sessions,
// because there are far fewer sessions than memberships or nicknames, which also exist for offline users.
//
// A look-alike of an owned nickname resolves to the owned nickname. Before a caller sends a message to the owner or
// takes action against them, it must therefore compare the key of the requested nickname with the key of the nickname
// that was found.
package lookup
