// Package arch checks the structure of the repository:
//
//   - which packages may import which, and which calls of raft are forbidden
//   - that the state machine has no clocks, concurrency, I/O or package state
//   - that the manual has no dead references, and for a release, that no translation is missing
//   - that code is documented, is not too long, does not sleep, and hides no statement in an if or switch header
//
// A rule is a function that inspects the parsed files. Each test runs its rule on the repository (enforceRule) and on
// small examples that the rule must reject (assertRejects) or allow (assertAllows). With -v, the tests print the
// largest files and functions.
package arch
