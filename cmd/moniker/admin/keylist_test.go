package admin

import (
	"crypto/ed25519"
	"crypto/rand"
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

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// testKey is a generated key.
type testKey struct {
	signer      ssh.Signer
	line, print string // line ends in the comment
}

func generateKey(comment string) testKey {
	seed := sha256.Sum256([]byte(comment))
	signer, _ := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(seed[:]))
	return testKey{signer, lineOf(signer.PublicKey()) + " " + comment, ssh.FingerprintSHA256(signer.PublicKey())}
}

func lineOf(pub ssh.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(pub)))
}

func (k testKey) certificate() *ssh.Certificate {
	cert := &ssh.Certificate{Key: k.signer.PublicKey(), CertType: ssh.UserCert}
	_ = cert.SignCert(rand.Reader, k.signer)
	return cert
}

func (f *fake) with(args ...string) result { return f.call(Request{Args: args}) }

// piped runs a command over SSH, as alice.
func (f *fake) piped(line string, input ...string) result {
	return f.call(Request{Args: strings.Fields(line), Stdin: strings.NewReader(strings.Join(input, "\n")), Who: alice})
}

func (f *fake) allowed() (notes []string) {
	for _, a := range f.State.Bans().Allowances() {
		notes = append(notes, a.Note)
	}
	slices.Sort(notes)
	return notes
}

func (f *fake) lastAct() string {
	acts := f.State.Acts().Acts()
	return acts[len(acts)-1].Command
}

func expect(t *testing.T, got result, exit int, parts ...string) {
	t.Helper()
	if got.exit != exit || slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(got.out+got.err, p) }) {
		t.Errorf("got exit %d\n%s--- stderr\n%s\nwant exit %d and %q", got.exit, got.out, got.err, exit, parts)
	}
}

func TestSeveralKeysAreAllAddedAndRemoved(t *testing.T) {
	a, b := generateKey("ann"), generateKey("ben")
	for _, keys := range [][]string{{a.line + "\n" + b.line}, {a.line, b.line}, strings.Fields(a.line + " " + b.line), {a.print, b.print}} {
		f := recorded(t)
		expect(t, f.with(append([]string{"operator", "add"}, keys...)...), 0, "added   "+a.print, "added   "+b.print)
		if n := f.State.Members().OperatorsLen(); n != 3 {
			t.Errorf("%q: %d operators", keys, n)
		}
		expect(t, f.with(append([]string{"operator", "remove"}, keys...)...), 0, "removed  "+a.print, "removed  "+b.print)
		if n := f.State.Members().OperatorsLen(); n != 1 {
			t.Errorf("%q: %d operators are left", keys, n)
		}
	}
}

func TestChangeOfOneKeyIsShownAtATerminal(t *testing.T) {
	f, a := recorded(t), generateKey("ann")
	expect(t, f.run(80, "operator add "+a.print), 0, "added", a.print)
	golden(t, f.run(0, "operator remove "+a.print), 0, "", "")
}

func TestOneRefusedKeyChangesNothing(t *testing.T) {
	f, a, b, c := recorded(t), generateKey("ann"), generateKey("ben"), generateKey("cat")
	expect(t, f.piped("operator add", a.line), 0, "added")
	if got := f.lastAct(); got != "operator add < "+a.print {
		t.Errorf("the record has %s", got)
	}
	expect(t, f.piped("operator add", b.line, `from="192.0.2.1" `+c.line), 2, "(cat) has the option from")
	expect(t, f.piped("operator add", b.line, c.line[:40]), 2, "standard input: line 2")
	expect(t, f.with("operator", "add", "1024 "+b.print+" ben (RSA)"), 2, "1024 bits")
	expect(t, f.with("operator", "remove", a.print, b.print), 1, "there is no operator "+short(b.print), "Nothing was changed.")
	for _, second := range []string{"alice", "b.pub", "-", string(alice[:20])} {
		expect(t, f.with("operator", "remove", a.print, second), 2)
	}
	expect(t, f.with("operator", "remove", a.line, "b.pub"), 2, "b.pub looks like a file")
	f.ok(inc3, fsm.SetSetting{Name: setting.LimitOperators, Value: 3})
	expect(t, f.with("operator", "add", b.line, c.line), 1, "would have 4 entries, and the limit is 3")
	if n := f.State.Members().OperatorsLen(); n != 2 {
		t.Errorf("%d operators", n)
	}
	expect(t, f.with("operator", "remove", `from="192.0.2.1" `+a.line), 0) // a limit does not keep a key from losing a right
}

func TestEveryCommandTakesEveryFormOfAKey(t *testing.T) {
	k := generateKey("ann")
	putty := "---- BEGIN SSH2 PUBLIC KEY ----\r\n" + strings.Fields(k.line)[1] + "\r\n---- END SSH2 PUBLIC KEY ----\r\n"
	for _, form := range []string{k.line, lineOf(k.certificate()), putty, "256 " + k.print + " ann (ED25519)", "-"} {
		f := recorded(t)
		for _, line := range []string{
			"allow add", "allow remove", "operator add", "operator remove", "ban add", "ban remove", "mute add", "mute remove", "key add mallory",
			"key list", "bot add", "bot remove", "message delete", "nick reserve ann", "key remove mallory",
		} {
			args := append(strings.Fields(line), form)
			expect(t, f.call(Request{Args: args, Stdin: strings.NewReader(k.line)}), 0)
			if line == "allow add" {
				expect(t, f.run(0, "allow list"), 0, k.print)
			}
		}
		if who, admitted := f.State.Keys().Who(id.Fingerprint(k.print)); who != mallory || admitted {
			t.Errorf("%s: the key is %s's, admitted: %v", form, who, admitted)
		}
	}
}

func TestCommandForOneKeyRefusesSeveral(t *testing.T) {
	f, both := recorded(t), generateKey("ann").line+"\n"+generateKey("ben").line
	index := f.Index
	for _, line := range []string{"key add mallory", "key remove mallory", "nick reserve ann", "ban add", "mute add", "bot add", "audit --by"} {
		expect(t, f.with(append(strings.Fields(line), both)...), 2, "these are 2 keys")
	}
	if f.Index != index {
		t.Error("something was proposed")
	}
}

func TestEntryOfAWholeCertificateIsRemovedByItsLine(t *testing.T) {
	f, cert := recorded(t), generateKey("ann").certificate()
	f.ok(inc3, fsm.AddOperator{Identity: id.Identity(ssh.FingerprintSHA256(cert))})
	expect(t, f.with("operator", "add", lineOf(cert)), 0, "A certificate counts as the key in it.")
	expect(t, f.with("operator", "remove", lineOf(cert)), 0)
	if n := f.State.Members().OperatorsLen(); n != 1 {
		t.Errorf("%d operators are left", n)
	}
}

func TestNodeOpensNoFile(t *testing.T) {
	f := recorded(t)
	for _, line := range []string{"allow add", "allow sync", "key add NAME", "ban add"} {
		expect(t, f.piped(line+" ./keylist.go"), 2, "moniker admin "+line+" - < ./keylist.go")
	}
	expect(t, f.piped("allow add id_ed25519.pub"), 2, "< id_ed25519.pub")
	expect(t, f.piped("ban add ann.pub"), 1, "write ./ann.pub")
}

func TestOnlyAMissingOperandReadsStandardInput(t *testing.T) {
	f := recorded(t)
	everyCommand(t, func(words []string) {
		in := strings.NewReader(newKey)
		f.call(Request{Args: words, Stdin: in})
		if read := in.Len() == 0; read != slices.Contains(words, "-") {
			t.Errorf("%q has read standard input: %v", words, read)
		}
	})
	// The client of 0.2.0 shows no notice while it waits, and a terminal over SSH has no input.
	for _, r := range []Request{{}, {Who: alice, Width: 80}} {
		r.Args, r.Stdin = []string{"motd", "set"}, iotest.ErrReader(io.ErrNoProgress)
		expect(t, recorded(t).call(r), 2, "TEXT is missing.", "motd set - < FILE")
	}
}

func TestCommandSaysThatItWaitsForInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := recorded(t)
		in, typed := io.Pipe()
		time.AfterFunc(time.Minute, func() { typed.Close() })
		expect(t, f.call(Request{Args: []string{"allow", "add"}, Stdin: in, Who: alice}), 2, awaitsInput, "standard input has no key.")
	})
}

func TestMotdFromAFileKeepsIndentAndLosesColours(t *testing.T) {
	const art = "\ufeff\r\n   \x1b[91m/\\\x1b[0m\r\n  /__\\ \r\n\r\n"
	for _, run := range []func(*fake) result{
		func(f *fake) result { return f.piped("motd set", art) },
		func(f *fake) result { return f.piped("motd set -", art) },
		func(f *fake) result { return f.with("motd", "set", art) },
	} {
		f := recorded(t)
		golden(t, run(f), 0, "", "")
		expect(t, f.piped("motd set", "\n"), 2, "standard input has none")
		if got := f.State.Settings().Motd().Text; got != "   /\\\n  /__\\" {
			t.Errorf("the message is %q", got)
		}
	}
}

func TestReasonsAndNotesLoseColours(t *testing.T) {
	f := recorded(t)
	f.with("allow", "add", newKey, "--note", "\x1b[1mann\x1b[m\r")
	f.with("mute", "add", "mallory", "--reason", "\x1b[31mspam\x1b[m\n")
	expect(t, f.run(0, "allow list --json"), 0, `"note":"ann"`)
	expect(t, f.run(0, "mute list --json"), 0, `"reason":"spam"`)
}

func TestSyncMakesTheListEqualToAFile(t *testing.T) {
	f, a, b, c, d := recorded(t), generateKey("ann"), generateKey("ben"), generateKey("cat"), generateKey("dan")
	f.ok(inc3, fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	f.ok(inc3, fsm.SetSetting{Name: setting.LimitAllowed, Value: 3})
	f.piped("allow add", a.line, b.line, c.line)
	file := []string{"# team", a.print, b.line + " b", d.line, d.line}
	difference := "" +
		"CHANGE   KEY                                                 NAME  NOTE\n" +
		"removed  " + c.print + "  -     cat\n" +
		"changed  " + b.print + "  -     ben b\n" +
		"added    " + d.print + "  -     dan\n" +
		"1 added, 1 removed, 1 changed, 1 unchanged."
	index := f.Index
	golden(t, f.piped("allow sync --dry-run", file...), 0, difference+" This was a dry run, so nothing was changed.\n", "")
	expect(t, f.piped("allow sync --dry-run --json", file...), 0,
		`{"changes":[{"change":"removed","key":"`+c.print+`","identity":"`+c.print+`","nick":null,"note":"cat"},`, `"unchanged":1,"dry_run":true}`)
	expect(t, f.piped("allow sync"), 2, "has no key")
	expect(t, f.piped("allow sync", "# nobody", ""), 2, "has no key")
	expect(t, f.piped("allow sync", a.line, "<html>"), 2, "line 2")
	expect(t, f.piped("allow sync", a.line, "\xff"), 1, "cannot read")
	expect(t, f.piped("allow sync", a.line, "restrict "+b.line), 2, "option restrict")
	expect(t, f.piped("allow sync", a.line, b.line, c.line, d.line), 1, "the limit is 3")
	expect(t, f.piped("allow sync "+a.print), 2, "whole list")
	cut := io.MultiReader(strings.NewReader(a.line+"\n"), iotest.ErrReader(io.ErrClosedPipe))
	expect(t, f.call(Request{Args: []string{"allow", "sync", "-"}, Stdin: cut}), 1, "cannot read")
	if f.Index != index {
		t.Fatal("a dry run or a refused file has changed something")
	}

	golden(t, f.piped("allow sync", file...), 0, difference+"\n", "")
	if got := f.allowed(); !slices.Equal(got, []string{"ann", "ben b", "dan"}) {
		t.Errorf("the list is %q", got)
	}
	if got, want := f.lastAct(), "allow sync < 1 added, 1 removed, 1 changed, 1 unchanged: -"+short(c.print)+" ~"+short(b.print)+" +"+short(d.print); got != want {
		t.Errorf("the record has %s", got)
	}
	index = f.Index
	golden(t, f.piped("allow sync --json", file...), 0, `{"changes":[],"unchanged":3,"dry_run":false}`+"\n", "")
	if f.Index != index {
		t.Error("the second run has proposed something")
	}
}

func TestSyncCountsAPersonWithSeveralKeysOnceAtLevel3(t *testing.T) {
	f, phone, laptop := recordedAt(t, 3), generateKey("phone"), generateKey("laptop")
	f.with("allow", "add", phone.line, string(alice)) // before the key is mallory's
	f.with("key", "add", "mallory", phone.line)
	f.with("key", "add", "mallory", laptop.line)
	expect(t, f.piped("allow sync", phone.line, laptop.line), 0, "1 added",
		string(mallory)+" is not in the file, but can log in as a key of mallory", "alice (SHA256:JKd708Me) is not in the file, but is an operator")
	f.with("key", "remove", "mallory", phone.line)
	expect(t, f.piped("allow sync", phone.line, laptop.line), 0, "0 added, 0 removed", phone.print+" is in the file, but was removed from mallory")
	if all := f.State.Bans().Allowances(); len(all) != 1 || all[0].Who != mallory {
		t.Errorf("the list is %+v", all)
	}
}

func TestSyncThatFailsMidwayShowsWhatItDid(t *testing.T) {
	f := recorded(t)
	var file []string
	for i := range 3 * maxInFlight {
		file = append(file, fmt.Sprintf("SHA256:%043d %s", i, strings.Repeat("long ", 30)))
	}
	f.failsFrom = f.Index + 1 + 200
	got := f.piped("allow sync", file...)
	expect(t, got, 1, "200 added, 0 removed", "Only the changes that are shown")
	if strings.Contains(got.err, "Nothing was changed") || len(f.allowed()) != 200 {
		t.Errorf("%d entries after %s", len(f.allowed()), got.err)
	}
	f.failsFrom = 0
	expect(t, f.piped("allow sync", file...), 0, "184 added, 0 removed, 0 changed, 200 unchanged.")
}

func TestNoKeyIsTakenForAComment(t *testing.T) {
	f, a, b, c := recorded(t), generateKey("ann"), generateKey("ben"), generateKey("cat")
	f.with("operator", "add", a.line, b.line, c.line)
	for _, second := range []string{"team.keys", "./keys/ben", "ben", strings.TrimPrefix(b.print, "SHA256:")} {
		expect(t, f.with("operator", "remove", a.line, second), 2)
	}
	expect(t, f.piped("operator remove "+a.line+" team.keys"), 2, "team.keys looks like a file")
	expect(t, f.piped("operator remove "+a.line+" ben"), 0, "one key, with the comment: ann ben")
	expect(t, f.with("allow", "add", a.print, "team.keys"), 2, "looks like a file")
	expect(t, f.with(strings.Fields("allow add "+a.line+" @revoked * "+b.line)...), 2)
	expect(t, f.with("operator", "remove", "# interns\n# none", b.print, c.line), 0, "removed  "+b.print, "removed  "+c.print)
	expect(t, f.piped("allow add", a.line+"\r"+b.line+"\r", c.line), 0, "added   "+a.print, "added   "+b.print)
	expect(t, f.with("allow", "remove", a.line+"\r"+b.line+"\n"), 0, "removed  "+a.print, "removed  "+b.print)
}

func TestTextThatHasLostItsQuotesIsRefused(t *testing.T) {
	f, a := recorded(t), generateKey("ann")
	for _, line := range []string{
		"allow add " + a.print + " --note Carol from HR", "allow add " + a.line + " --note Carol from HR", "allow add --note Carol " + a.print + " HR",
		"motd set Scripts can use --json now", "motd set Down until 11:00 -- sorry",
	} {
		expect(t, f.piped(line), 2, "unexpected argument")
	}
	expect(t, f.call(Request{Args: strings.Fields("motd set Rules: be kind"), Line: "admin motd set Rules:\n  be kind", Who: alice}), 2, "motd set - < FILE")
	if f.State.Bans().AllowedLen() > 0 || f.State.Settings().Motd().Text != "" {
		t.Errorf("the list has %q, and the message is %q", f.allowed(), f.State.Settings().Motd().Text)
	}
	expect(t, f.call(Request{Args: strings.Fields("motd set Type /help"), Line: `admin motd set Type "/help"`, Who: alice}), 0, "so TEXT is: Type /help")
	expect(t, f.call(Request{Args: strings.Fields("motd set Scripts use --json"), Line: "admin motd set Scripts use --json", Who: alice}), 0, "so TEXT is: Scripts use\n")
	expect(t, f.piped("motd set --- Welcome ---"), 2, "put -- before it")
	for _, line := range []string{"motd set see you -o json", "motd set -- use --json now", "motd set --json set the motd", "allow add " + a.line + " --note Carol"} {
		expect(t, f.piped(line), 0)
	}
}

func TestSyncAdmitsNobodyByARemovedKey(t *testing.T) {
	f, lost, other := recorded(t), generateKey("lost"), generateKey("other")
	f.with("key", "add", "mallory", lost.line)
	f.with("key", "remove", "mallory", lost.line)
	expect(t, f.piped("allow sync", lost.line, other.line), 0, "1 added", "was removed from mallory")
	expect(t, f.piped("allow sync", lost.line), 1, "every key of the file was removed")
	f.with("key", "add", "mallory", generateKey("new").line)
	expect(t, f.with("key", "remove", "mallory", string(mallory)), 0)
	expect(t, f.piped("allow sync", string(mallory), other.line), 0, "0 added", "was removed from mallory")
	if _, listed := f.State.Bans().Allowance(mallory); listed {
		t.Error("mallory is on the list")
	}
}
