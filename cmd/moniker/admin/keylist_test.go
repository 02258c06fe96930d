package admin

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/rig"
)

// testKey is an SSH key pair generated for a test.
type testKey struct {
	signer            ssh.Signer
	line, fingerprint string // line is the authorized_keys line, including the comment
}

func generateKey(comment string) testKey {
	seed := sha256.Sum256([]byte(comment))
	signer, _ := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(seed[:]))
	return testKey{signer, authorizedKeyLine(signer.PublicKey()) + " " + comment, ssh.FingerprintSHA256(signer.PublicKey())}
}

func authorizedKeyLine(pub ssh.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(pub)))
}

func (k testKey) certificate() *ssh.Certificate {
	cert := &ssh.Certificate{Key: k.signer.PublicKey(), CertType: ssh.UserCert}
	_ = rig.SignCertificate(cert, k.signer)
	return cert
}

func (f *fakeCluster) runArgs(args ...string) callResult {
	return f.runRequest(sshfront.AdminRequest{Args: args})
}

// runWithStdin runs a command as alice over SSH, with the given lines on standard input.
func (f *fakeCluster) runWithStdin(line string, input ...string) callResult {
	return f.runRequest(sshfront.AdminRequest{Args: strings.Fields(line), Stdin: strings.NewReader(strings.Join(input, "\n")), Who: alice})
}

func (f *fakeCluster) allowlistNotes() (notes []string) {
	for _, a := range f.State.Bans().Allowances() {
		notes = append(notes, a.Note)
	}
	slices.Sort(notes)
	return notes
}

func (f *fakeCluster) lastAuditedCommand() string {
	acts := f.State.AuditLog().Entries()
	return acts[len(acts)-1].Command
}

func expectOutputContains(t *testing.T, got callResult, exit int, parts ...string) {
	t.Helper()
	if got.exit != exit || slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(got.out+got.err, p) }) {
		t.Errorf("got exit %d\n%s--- stderr\n%s\nwant exit %d and %q", got.exit, got.out, got.err, exit, parts)
	}
}

func TestSeveralKeysAreAllAddedAndRemoved(t *testing.T) {
	a, b := generateKey("ann"), generateKey("ben")
	for _, keys := range [][]string{{a.line + "\n" + b.line}, {a.line, b.line}, strings.Fields(a.line + " " + b.line), {a.fingerprint, b.fingerprint}} {
		f := newAuditedCluster(t)
		expectOutputContains(t, f.runArgs(append([]string{"operator", "add"}, keys...)...), cli.Done, "added   "+a.fingerprint, "added   "+b.fingerprint)
		if n := f.State.Members().OperatorsLen(); n != 3 {
			t.Errorf("%q: %d operators", keys, n)
		}
		expectOutputContains(t, f.runArgs(append([]string{"operator", "remove"}, keys...)...), cli.Done, "removed  "+a.fingerprint, "removed  "+b.fingerprint)
		if n := f.State.Members().OperatorsLen(); n != 1 {
			t.Errorf("%q: %d operators are left", keys, n)
		}
	}
}

func TestSingleKeyChangeIsPrintedOnlyOnTerminal(t *testing.T) {
	f, a := newAuditedCluster(t), generateKey("ann")
	expectOutputContains(t, f.run(terminal, "operator add "+a.fingerprint), cli.Done, "added", a.fingerprint)
	expectExactOutput(t, f.run(noTerminal, "operator remove "+a.fingerprint), cli.Done, "", "")
}

func TestOneInvalidKeyRejectsEntireCommand(t *testing.T) {
	f, a, b, c := newAuditedCluster(t), generateKey("ann"), generateKey("ben"), generateKey("cat")
	expectOutputContains(t, f.runWithStdin("operator add", a.line), cli.Done, "added")
	if got := f.lastAuditedCommand(); got != "operator add < "+a.fingerprint {
		t.Errorf("the record has %s", got)
	}
	expectOutputContains(t, f.runWithStdin("operator add", b.line, `from="192.0.2.1" `+c.line), cli.Usage, "(cat) has the option from")
	expectOutputContains(t, f.runWithStdin("operator add", b.line, c.line[:40]), cli.Usage, "standard input: line 2")
	expectOutputContains(t, f.runArgs("operator", "add", "1024 "+b.fingerprint+" ben (RSA)"), cli.Usage, "1024 bits")
	expectOutputContains(t, f.runArgs("operator", "remove", a.fingerprint, b.fingerprint), cli.Failed,
		"there is no operator "+shortKey(b.fingerprint), "Nothing was changed.")
	for _, second := range []string{"alice", "b.pub", "-", string(alice[:20])} {
		expectOutputContains(t, f.runArgs("operator", "remove", a.fingerprint, second), cli.Usage)
	}
	expectOutputContains(t, f.runArgs("operator", "remove", a.line, "b.pub"), cli.Usage, "b.pub looks like a file")
	f.mustApply(inc3, fsm.SetSetting{Name: setting.LimitOperators, Value: 3})
	expectOutputContains(t, f.runArgs("operator", "add", b.line, c.line), cli.Failed, "would have 4 entries, and the limit is 3")
	if n := f.State.Members().OperatorsLen(); n != 2 {
		t.Errorf("%d operators", n)
	}
	expectOutputContains(t, f.runArgs("operator", "remove", `from="192.0.2.1" `+a.line), cli.Done) // a key option such as from= does not prevent removal
}

func TestKeyCommandsAcceptEveryKeyFormat(t *testing.T) {
	k := generateKey("ann")
	putty := "---- BEGIN SSH2 PUBLIC KEY ----\r\n" + strings.Fields(k.line)[1] + "\r\n---- END SSH2 PUBLIC KEY ----\r\n"
	for _, form := range []string{k.line, authorizedKeyLine(k.certificate()), putty, "256 " + k.fingerprint + " ann (ED25519)", "-"} {
		f := newAuditedCluster(t)
		for _, line := range []string{
			"allow add", "allow remove", "operator add", "operator remove", "ban add", "ban remove", "mute add", "mute remove", "key add mallory",
			"key list", "bot add", "bot remove", "message delete --yes", "nick reserve ann", "key remove mallory",
		} {
			args := append(strings.Fields(line), form)
			expectOutputContains(t, f.runRequest(sshfront.AdminRequest{Args: args, Stdin: strings.NewReader(k.line)}), cli.Done)
			if line == "allow add" {
				expectOutputContains(t, f.run(noTerminal, "allow list"), cli.Done, k.fingerprint)
			}
		}
		if who, admitted := f.State.Keys().Who(id.Fingerprint(k.fingerprint)); who != mallory || admitted {
			t.Errorf("%s: the key is %s's, admitted: %v", form, who, admitted)
		}
	}
}

func TestSingleKeyCommandsRejectMultipleKeys(t *testing.T) {
	f, both := newAuditedCluster(t), generateKey("ann").line+"\n"+generateKey("ben").line
	index := f.Index
	for _, line := range []string{"key add mallory", "key remove mallory", "nick reserve ann", "ban add", "mute add", "bot add", "audit --by"} {
		expectOutputContains(t, f.runArgs(append(strings.Fields(line), both)...), cli.Usage, "these are 2 keys")
	}
	if f.Index != index {
		t.Error("something was proposed")
	}
}

func TestRemovingCertificateAlsoRemovesLegacyFingerprintEntry(t *testing.T) {
	f, cert := newAuditedCluster(t), generateKey("ann").certificate()
	f.mustApply(inc3, fsm.AddOperator{Identity: id.Identity(ssh.FingerprintSHA256(cert))})
	expectOutputContains(t, f.runArgs("operator", "add", authorizedKeyLine(cert)), cli.Done, "A certificate counts as the key in it.")
	expectOutputContains(t, f.runArgs("operator", "remove", authorizedKeyLine(cert)), cli.Done)
	if n := f.State.Members().OperatorsLen(); n != 1 {
		t.Errorf("%d operators are left", n)
	}
}

func TestNodeRejectsFileArguments(t *testing.T) {
	f := newAuditedCluster(t)
	for _, line := range []string{"allow add", "allow sync", "key add NAME", "ban add"} {
		expectOutputContains(t, f.runWithStdin(line+" ./keylist.go"), cli.Usage, "moniker admin "+line+" - < ./keylist.go")
	}
	expectOutputContains(t, f.runWithStdin("allow add id_ed25519.pub"), cli.Usage, "< id_ed25519.pub")
	expectOutputContains(t, f.runWithStdin("ban add ann.pub"), cli.Failed, "write ./ann.pub")
}

func TestStdinIsNotReadUnlessRequested(t *testing.T) {
	f := newAuditedCluster(t)
	forEachCommand(t, func(words []string) {
		in := strings.NewReader(newKey)
		f.runRequest(sshfront.AdminRequest{Args: words, Stdin: in})
		if read := in.Len() == 0; read != slices.Contains(words, "-") {
			t.Errorf("%q has read standard input: %v", words, read)
		}
	})
	// A missing operand must not default to standard input over the local socket, where the client adds "-" when it
	// forwards its input. Nor may it do so in an SSH call with a terminal, which has no standard input.
	for _, r := range []sshfront.AdminRequest{{}, {Who: alice, Width: 80}} {
		r.Args, r.Stdin = []string{"motd", "set"}, iotest.ErrReader(io.ErrNoProgress)
		expectOutputContains(t, newAuditedCluster(t).runRequest(r), cli.Usage, "TEXT is missing.", "motd set - < FILE")
	}
}

func TestCommandPrintsNoticeWhileWaitingForStdin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAuditedCluster(t)
		in, typed := io.Pipe()
		time.AfterFunc(time.Minute, func() { typed.Close() })
		expectOutputContains(t, f.runRequest(sshfront.AdminRequest{Args: []string{"allow", "add"}, Stdin: in, Who: alice}), cli.Usage, stdinNotice, "standard input has no key.")
	})
}

func TestSettingMotdPreservesIndentAndStripsColors(t *testing.T) {
	const art = "\ufeff\r\n   \x1b[91m/\\\x1b[0m\r\n  /__\\ \r\n\r\n"
	for _, run := range []func(*fakeCluster) callResult{
		func(f *fakeCluster) callResult { return f.runWithStdin("motd set", art) },
		func(f *fakeCluster) callResult { return f.runWithStdin("motd set -", art) },
		func(f *fakeCluster) callResult { return f.runArgs("motd", "set", art) },
	} {
		f := newAuditedCluster(t)
		expectExactOutput(t, run(f), cli.Done, "", "")
		expectOutputContains(t, f.runWithStdin("motd set", "\n"), cli.Usage, "standard input has none")
		if got := f.State.Settings().Motd().Text; got != "   /\\\n  /__\\" {
			t.Errorf("the message is %q", got)
		}
	}
}

func TestColorsAreStrippedFromReasonsAndNotes(t *testing.T) {
	f := newAuditedCluster(t)
	f.runArgs("allow", "add", newKey, "--note", "\x1b[1mann\x1b[m\r")
	f.runArgs("mute", "add", "mallory", "--reason", "\x1b[31mspam\x1b[m\n")
	expectOutputContains(t, f.run(noTerminal, "allow list --json"), cli.Done, `"note":"ann"`)
	expectOutputContains(t, f.run(noTerminal, "mute list --json"), cli.Done, `"reason":"spam"`)
}

func TestAllowlistMatchesFileAfterSync(t *testing.T) {
	f, a, b, c, d := newAuditedCluster(t), generateKey("ann"), generateKey("ben"), generateKey("cat"), generateKey("dan")
	f.mustApply(inc3, fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	f.mustApply(inc3, fsm.SetSetting{Name: setting.LimitAllowed, Value: 3})
	f.runWithStdin("allow add", a.line, b.line, c.line)
	file := []string{"# team", a.fingerprint, b.line + " b", d.line, d.line}
	difference := "" +
		"CHANGE   KEY                                                 NAME  NOTE\n" +
		"removed  " + c.fingerprint + "  -     cat\n" +
		"changed  " + b.fingerprint + "  -     ben b\n" +
		"added    " + d.fingerprint + "  -     dan\n" +
		"1 added, 1 removed, 1 changed, 1 unchanged."
	index := f.Index
	expectExactOutput(t, f.runWithStdin("allow sync --dry-run", file...), cli.Done, difference+" This was a dry run, so nothing was changed.\n", "")
	expectOutputContains(t, f.runWithStdin("allow sync --dry-run --json", file...), cli.Done,
		`{"changes":[{"change":"removed","key":"`+c.fingerprint+`","identity":"`+c.fingerprint+`","nick":null,"note":"cat"},`, `"unchanged":1,"dry_run":true,"stays_out":[]}`)
	expectOutputContains(t, f.runWithStdin("allow sync"), cli.Usage, "has no key")
	expectOutputContains(t, f.runWithStdin("allow sync", "# nobody", ""), cli.Usage, "has no key")
	expectOutputContains(t, f.runWithStdin("allow sync", a.line, "<html>"), cli.Usage, "line 2")
	expectOutputContains(t, f.runWithStdin("allow sync", a.line, "\xff"), cli.Failed, "cannot read")
	expectOutputContains(t, f.runWithStdin("allow sync", "restrict "+b.line), cli.Usage, "option restrict")
	expectOutputContains(t, f.runWithStdin("allow sync", a.line, b.line, c.line, d.line), cli.Failed, "the limit is 3")
	expectOutputContains(t, f.runWithStdin("allow sync "+a.fingerprint), cli.Usage, "complete list")
	cut := io.MultiReader(strings.NewReader(a.line+"\n"), iotest.ErrReader(io.ErrClosedPipe))
	expectOutputContains(t, f.runRequest(sshfront.AdminRequest{Args: []string{"allow", "sync", "-"}, Stdin: cut}), cli.Failed, "cannot read")
	if f.Index != index {
		t.Fatal("a dry run or a refused file has changed something")
	}

	expectExactOutput(t, f.runWithStdin("allow sync", file...), cli.Done, difference+"\n", "")
	if got := f.allowlistNotes(); !slices.Equal(got, []string{"ann", "ben b", "dan"}) {
		t.Errorf("the list is %q", got)
	}
	if got, want := f.lastAuditedCommand(),
		"allow sync < 1 added, 1 removed, 1 changed, 1 unchanged: -"+shortKey(c.fingerprint)+" ~"+shortKey(b.fingerprint)+" +"+shortKey(d.fingerprint); got != want {
		t.Errorf("the record has %s", got)
	}
	index = f.Index
	expectExactOutput(t, f.runWithStdin("allow sync --json", file...), cli.Done, `{"changes":[],"unchanged":3,"dry_run":false,"stays_out":[]}`+"\n", "")
	if f.Index != index {
		t.Error("the second run has proposed something")
	}
}

func TestAllowlistSyncNamesOperatorsOutsideFileAndRemovedKeysInIt(t *testing.T) {
	f, phone, laptop := newAuditedCluster(t), generateKey("phone"), generateKey("laptop")
	f.runArgs("allow", "add", phone.line, string(alice)) // list the phone key before it is assigned to mallory
	f.runArgs("key", "add", "mallory", phone.line)
	f.runArgs("key", "add", "mallory", laptop.line)
	expectOutputContains(t, f.runWithStdin("allow sync", phone.line, laptop.line), cli.Done,
		"0 added, 1 removed", "alice (SHA256:JKd708Me) is not in the file, but is an operator")
	f.runArgs("key", "remove", "mallory", phone.line)
	expectOutputContains(t, f.runWithStdin("allow sync", phone.line, laptop.line), cli.Failed,
		"0 added, 0 removed", phone.fingerprint+" is in the file, but was removed from mallory")
	if all := f.State.Bans().Allowances(); len(all) != 1 || all[0].Who != keyFingerprint("laptop").Own() {
		t.Errorf("the list is %+v", all)
	}
}

func TestAllowlistSyncReportsAppliedChangesAfterPartialFailure(t *testing.T) {
	f := newAuditedCluster(t)
	var file []string
	for i := range 3 * maxInFlight {
		file = append(file, fmt.Sprintf("SHA256:%043d %s", i, strings.Repeat("long ", 30)))
	}
	f.failsFrom = f.Index + 1 + 200
	got := f.runWithStdin("allow sync", file...)
	expectOutputContains(t, got, cli.Failed, "200 added, 0 removed", "Only the changes that are shown")
	if strings.Contains(got.err, "Nothing was changed") || len(f.allowlistNotes()) != 200 {
		t.Errorf("%d entries after %s", len(f.allowlistNotes()), got.err)
	}
	f.failsFrom = 0
	expectOutputContains(t, f.runWithStdin("allow sync", file...), cli.Done, "184 added, 0 removed, 0 changed, 200 unchanged.")
}

func TestSecondKeyIsNotParsedAsComment(t *testing.T) {
	f, a, b, c := newAuditedCluster(t), generateKey("ann"), generateKey("ben"), generateKey("cat")
	f.runArgs("operator", "add", a.line, b.line, c.line)
	for _, second := range []string{"team.keys", "./keys/ben", "ben", strings.TrimPrefix(b.fingerprint, "SHA256:")} {
		expectOutputContains(t, f.runArgs("operator", "remove", a.line, second), cli.Usage)
	}
	expectOutputContains(t, f.runWithStdin("operator remove "+a.line+" team.keys"), cli.Usage, "team.keys looks like a file")
	expectOutputContains(t, f.runWithStdin("operator remove "+a.line+" ben"), cli.Done, "one key, with the comment: ann ben")
	expectOutputContains(t, f.runArgs("allow", "add", a.fingerprint, "team.keys"), cli.Usage, "looks like a file")
	expectOutputContains(t, f.runArgs(strings.Fields("allow add "+a.line+" @revoked * "+b.line)...), cli.Usage)
	expectOutputContains(t, f.runArgs("operator", "remove", "# interns\n# none", b.fingerprint, c.line), cli.Done, "removed  "+b.fingerprint, "removed  "+c.fingerprint)
	expectOutputContains(t, f.runWithStdin("allow add", a.line+"\r"+b.line+"\r", c.line), cli.Usage, "has another key")
	expectOutputContains(t, f.runArgs("allow", "remove", a.line+"\r"+b.line+"\n"), cli.Usage, "has another key")
}

func TestAmbiguousUnquotedTextIsRejected(t *testing.T) {
	f, a := newAuditedCluster(t), generateKey("ann")
	for _, line := range []string{
		"allow add " + a.fingerprint + " --note Carol from HR", "allow add " + a.line + " --note Carol from HR", "allow add --note Carol " + a.fingerprint + " HR",
		"motd set Scripts can use --json now", "motd set Down until 11:00 -- sorry",
	} {
		expectOutputContains(t, f.runWithStdin(line), cli.Usage, "unexpected argument")
	}
	expectOutputContains(t, f.runRequest(sshfront.AdminRequest{Args: strings.Fields("motd set Rules: be kind"), Line: "admin motd set Rules:\n  be kind", Who: alice}), cli.Usage, "motd set - < FILE")
	if f.State.Bans().AllowedLen() > 0 || f.State.Settings().Motd().Text != "" {
		t.Errorf("the list has %q, and the message is %q", f.allowlistNotes(), f.State.Settings().Motd().Text)
	}
	expectOutputContains(t, f.runRequest(sshfront.AdminRequest{Args: strings.Fields("motd set Type /help"), Line: `admin motd set Type "/help"`, Who: alice}), cli.Done,
		"so TEXT is: Type /help")
	expectOutputContains(t, f.runRequest(sshfront.AdminRequest{Args: strings.Fields("motd set Scripts use --json"), Line: "admin motd set Scripts use --json", Who: alice}), cli.Done, "so TEXT is: Scripts use\n")
	expectOutputContains(t, f.runWithStdin("motd set --- Welcome ---"), cli.Usage, "put -- before it")
	for _, line := range []string{"motd set see you -o json", "motd set -- use --json now", "motd set --json set the motd", "allow add " + a.line + " --note Carol"} {
		expectOutputContains(t, f.runWithStdin(line), cli.Done)
	}
}

// The input may be the rest of a script, or the other lines of a loop.
func TestEmptyOperandOverSSHDoesNotReadStandardInput(t *testing.T) {
	f, key := newAuditedCluster(t), generateKey("ann")
	for _, command := range []string{"motd set", "operator add", "allow add", "allow sync", "key add mallory", "team sync"} {
		in := strings.NewReader(key.line)
		expectOutputContains(t, f.runRequest(sshfront.AdminRequest{Args: strings.Fields(command), EndsEmpty: true, Stdin: in, Who: alice}), cli.Usage, "is missing", "- < FILE")
		if in.Len() < len(key.line) {
			t.Errorf("%s has read its input", command)
		}
	}
}

func TestAllowlistSyncDoesNotAdmitRemovedKey(t *testing.T) {
	f, lost, other := newAuditedCluster(t), generateKey("lost"), generateKey("other")
	f.runArgs("key", "add", "mallory", lost.line)
	f.runArgs("key", "remove", "mallory", lost.line)
	expectOutputContains(t, f.runWithStdin("allow sync", lost.line, other.line), cli.Failed, "1 added", "was removed from mallory")
	expectOutputContains(t, f.runWithStdin("allow sync --dry-run --json", lost.line, other.line), cli.Failed,
		`"stays_out":[{"nick":"mallory","key":"`+lost.fingerprint+`"}]`)
	expectOutputContains(t, f.runWithStdin("allow sync", lost.line), cli.Failed, "every key of the file was removed")
	f.runArgs("key", "add", "mallory", generateKey("new").line)
	expectOutputContains(t, f.runArgs("key", "remove", "mallory", string(mallory)), cli.Done)
	expectOutputContains(t, f.runWithStdin("allow sync", string(mallory), other.line), cli.Failed, "0 added", "was removed from mallory")
	if _, listed := f.State.Bans().Allowance(mallory); listed {
		t.Error("mallory is on the list")
	}
}
