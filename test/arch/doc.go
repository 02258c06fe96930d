// Package arch checks the structure of the repository: which packages may import which, what the
// state machine may not use, which package variables are allowed, how long files and functions
// may be, and other rules of style that a program can check.
//
// A rule is a function that inspects the parsed files. Each test runs its rule on the repository (enforceRule) and on
// small examples that the rule must reject (assertRejects) or allow (assertAllows). With -v, the tests print the
// largest files and functions.
package arch
