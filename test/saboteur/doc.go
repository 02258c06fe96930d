// Package saboteur injects bugs between a node and its clients and checks that the tests detect them. Each bug
// replaces one part of the product with a test double that breaks one rule. The same check also runs against the
// correct part. The product code has no switches for these bugs.
//
// Other tests with injected bugs are in fsm (state machine and leaders), test/model (ownership rules), test/linear
// (responses to clients) and test/chaos/sabotage (whole nodes).
package saboteur
