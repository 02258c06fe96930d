package admin

import (
	"crypto/rand"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront"
	"moniker/sshfront/chat/pubkey"
	"moniker/test/support/fake"
)

func TestSyncSkipsLinesThatAdmitNobody(t *testing.T) {
	for command, name := range map[string]string{"team": "ann ", "allow": ""} {
		f := newAuditedCluster(t)
		f.run(noTerminal, "setting set allowlist 1")
		file := name + strings.Join([]string{
			"cert-authority " + generateKey("ca").line,
			`from="192.0.2.1" ` + generateKey("office").line,
			`from="192.0.2.1" ` + generateKey("laptop").line,
			generateKey("laptop").line + " of Ren\xe9",
			generateKey("phone").line,
		}, "\n"+name)
		r := f.runRequest(sshfront.AdminRequest{Args: []string{command, "sync", "-"}, Stdin: strings.NewReader(file)})
		expectOutputContains(t, r, cli.Done, "is skipped, because a certificate authority needs", "option from")
		for key, want := range map[string]bool{"ca": false, "office": false, "laptop": true, "phone": true} {
			if got := f.loginIdentity(key) != ""; got != want {
				t.Errorf("after %s sync, the key %s logs in: %v", command, key, got)
			}
		}
	}
}

func TestNicknameInAnotherEncodingIsNamedAsCause(t *testing.T) {
	newAuditedCluster(t).expectNoChange(teamRequest("", teamFile("ann laptop", "ren\xe9 desk")), 1, "line 2 is not UTF-8")
}

func TestUTF16WithoutMarkInTeamFileIsNamedAsCause(t *testing.T) {
	wide := func(text string) string { return strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	f := newAuditedCluster(t)
	f.expectNoChange(teamRequest("", teamFile("ann laptop")+wide(teamFile("ben desk"))), 1, "line 2 has zero bytes")
	f.expectNoChange(teamRequest("", wide("# our team\r\n"+teamFile("ann laptop"))), 1, "UTF-16 without a byte-order mark")
}

func TestAuthorityIsListedOnlyByTeamFile(t *testing.T) {
	f := newAuditedCluster(t)
	line := `cert-authority,principals="ann@example.org" ` + generateKey("ca").line
	for _, command := range []string{"allow add -", "allow sync -", "operator add -"} {
		f.expectNoChange(sshfront.AdminRequest{Args: strings.Fields(command), Stdin: strings.NewReader(line)}, 2, "for the team file")
	}
	note := "ann@example.org by authority " + generateKey("ca").fingerprint
	expectOutputContains(t, f.runRequest(teamRequest("", "ann "+line)), cli.Done, note)
	expectOutputContains(t, f.run(noTerminal, "allow list"), cli.Done, note)
	expectOutputContains(t, f.run(noTerminal, "key list ann"), cli.Done, note)
	f.runArgs("operator", "add", string(f.State.Lease().Row("ann").Owner))
	expectOutputContains(t, f.run(noTerminal, "operator list"), cli.Done, note)
	if f.loginIdentity("ca") != "" {
		t.Error("the authority's own key logs in")
	}
}

func TestCertificateFileNamesItsAccount(t *testing.T) {
	f, ca := newAuditedCluster(t), fake.Key("ca")
	cert := &ssh.Certificate{Key: fake.Key("monday").PublicKey(), CertType: ssh.UserCert, ValidPrincipals: []string{"staff", "ann"}}
	if err := cert.SignCert(rand.Reader, ca); err != nil {
		t.Fatal(err)
	}
	f.runRequest(teamRequest("", `ann cert-authority,principals="ann" `+authorizedKeyLine(ca.PublicKey())))
	for _, command := range []string{"allow add -", "allow sync --yes -", "operator add -"} {
		request := teamRequest("", strings.TrimSpace(authorizedKeyLine(cert))+" monday@laptop")
		request.Args = strings.Fields(command)
		expectOutputContains(t, f.runRequest(request), cli.Done)
		expectOutputContains(t, f.runArgs(request.Args[0], "list"), cli.Done, "ann by authority")
	}
	expectOutputContains(t, f.runArgs("operator", "remove", "ann"), cli.Done)
	ann := f.State.Lease().Row("ann").Owner
	for _, step := range []struct {
		list, verb       string
		operator, listed bool
	}{
		{"operator", "add", true, true},
		{"allow", "remove", true, false},
		{"operator", "remove", false, false},
		{"allow", "add", false, true},
	} {
		expectOutputContains(t, f.runArgs(step.list, step.verb, authorizedKeyLine(cert)), cli.Done)
		_, listed := f.State.Listing(ann.First())
		if f.State.IsOperator(ann) != step.operator || listed != step.listed || !f.State.UnlistedKey(pubkey.Of(cert).Print) {
			t.Errorf("%s %s has not acted on ann alone", step.list, step.verb)
		}
	}
	expectOutputContains(t, f.runRequest(teamRequest("--confirm ann", "ann "+authorizedKeyLine(cert))), cli.Done, "counts as the key in it")
	if !f.State.UnlistedKey(ann.First()) {
		t.Error("the authority has left the team file, and is still listed")
	}
}

func TestKeyCommentAddsNoLineInAnyCommand(t *testing.T) {
	f := newTeamOfThree(t)
	for _, mark := range []string{"\r", "\v", "\f", "\u0085", "\u2028", "\u2029", strings.Repeat("\b", 200)} {
		pub := generateKey("ben").line + mark + generateKey("second").line + "\n"
		for _, command := range []string{"allow add", "allow remove", "allow sync --yes", "operator add", "key add ben", "ban add", "bot add"} {
			f.expectNoChange(sshfront.AdminRequest{Args: strings.Fields(command + " -"), Stdin: strings.NewReader(pub)}, 2, "has another key")
		}
		f.expectNoChange(sshfront.AdminRequest{Args: []string{"operator", "add", strings.TrimSpace(pub)}}, 2, "has another key")
		file := teamFile("ann ann", "cy cy") + "ben " + generateKey("ben").line + mark + teamFile("ann second")
		f.expectNoChange(teamRequest("", file), 2, "line 3: ", "has another key")
		if _, err := ReadFile(Team, strings.NewReader(file), "team"); err == nil {
			t.Errorf("the local client accepts a file with %q", mark)
		}
	}
}

func TestKeyCommentCannotEraseKeyFromAuditLog(t *testing.T) {
	f, key := newAuditedCluster(t), generateKey("ben")
	expectOutputContains(t, f.runArgs("allow", "add", key.fingerprint+" "+strings.Repeat("\b", 60)+"laptop"), cli.Done)
	if got := f.lastAuditedCommand(); !strings.Contains(got, key.fingerprint) {
		t.Errorf("the audit log has %q", got)
	}
}
