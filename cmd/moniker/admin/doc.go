// Package admin implements the `moniker admin` commands for operators. A call is one invocation of a command. Each
// call builds the cobra command tree and runs on a node. Calls over the local socket and over SSH exec take the same
// arguments and produce the same output.
//
// Scripts rely on the following guarantees. Results go to Stdout, while errors, hints and the age of stale data go to
// Stderr. Without --stale, a command sees every write that any node acknowledged before the call. Package cli defines
// the exit statuses. The types whose names end in JSON define the output of -o json.
//
// The caller must be an operator unless the call comes through the local socket. Only that socket gives a backup or an
// export with --stale (restrictStale).
//
// Until a cluster on older data has raised itself to fsm.Oldest, only `node`, `token` and `backup` change anything. All
// other changes are refused in one place (olddata.go), so a command may rely on that level.
//
// # Adding a command
//
// motd.go is a short model. A command runs on a node, so restart the demo to try it.
//
//  1. Add the command to the group in the file of its subject, and a new group to rootCommand. The capital words in
//     "show NAME" are its required arguments.
//  2. A command that only reads is a queryCommand. It copies from the state in c.readState, and answers with
//     showList, which writes a table or JSON. Use showTable if the JSON is not the list of rows. The JSON fields are
//     public from the next release on.
//  3. A command that changes something is a cli.Command that calls c.beginAuditedChange and c.propose. These record it
//     in the audit log before it takes effect, so that it is on record even if its node dies. A command that needs the
//     state begins with c.readForAuditedChange instead.
//  4. Run the tests of this package. A new kind of argument needs an example in forEachCommand. A new group must be
//     listed in TestUsageErrorMessages and TestCompletionWorksWithoutNode.
//  5. Run the command in a script in cmd/moniker/testdata/script, and call it in test/compat/calls_test.go.
//  6. Run .ci/run update.
package admin
