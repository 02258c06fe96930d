package app

import (
	"context"
	"crypto/rand"
	"os"
	"strings"
	"testing"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/cmdtest"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
	"moniker/transport"
)

func TestPlaceholderSecretPreventsBootstrap(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	listed := newPeerConfigs(t, 1)[0]
	listed.SecretText = cmdtest.PlaceholderSecret
	alone := listed
	alone.Peers, alone.Init = "", true
	for _, c := range []config.Config{listed, alone} {
		cmdtest.WantError(t, Serve(ctx, c), cli.Usage, "the secret in MONIKER_SECRET may be a placeholder that no tool has replaced, which others can guess.")
		must(t, datadir.CheckEmpty(c.Dir))
	}
}

func TestGeneratedPasswordWithPunctuationBootstrapsCluster(t *testing.T) {
	t.Parallel()
	all := newPeerConfigs(t, 2)
	log := new(rig.Output)
	for i := range all {
		all[i].SecretText, all[i].Stderr = "k9#Lm2$vQ8!xR4@tZ7%wB1^nC5&hJ3*d", log
	}
	startAllAndWait(t, all...)
	wantContains(t, log.String(), "the secret is taken for a generated password")
}

func TestPlaceholderSecretAdmitsNodesOnlyAfterOperatorRegistersIt(t *testing.T) {
	t.Parallel()
	all := newPeerConfigs(t, 2)
	first := all[0]
	first.Peers, first.Init = "", true
	log := new(rig.Output)
	first.Stderr = log
	for _, first.SecretText = range []string{"", "${MONIKER_SECRET_OF_THE_WHOLE_CLUSTER}"} {
		stop := startAllAndWait(t, first)[0]
		wantContains(t, mustRunAdmin(t, first, "token", "secret", "show"), "no secret")
		must(t, stop())
	}
	wantContains(t, log.String(), "no node can join by the secret here")
	logs := []*rig.Output{new(rig.Output), new(rig.Output)}
	for i := range all {
		all[i].SecretText, all[i].Stderr = cmdtest.PlaceholderSecret, logs[i]
	}
	startNode(t, all[0])
	logs[0].Await(t, "To use this one anyway: moniker admin token secret set")
	wantContains(t, mustRunAdmin(t, first, "token", "secret", "show"), "\nnone ")
	mustRunAdmin(t, first, "token", "secret", "set")
	startAllAndWait(t, all[1])
	for _, log := range logs {
		wantContains(t, log.String(), "may be a placeholder")
	}
	_, _, errs := runMoniker(t, "admin", "--dir", first.Dir, "token", "revoke", cmdtest.Secret)
	if output := errs + mustRunAdmin(t, first, "audit") + logs[0].String(); strings.Contains(output, cmdtest.Secret) ||
		strings.Contains(output, cmdtest.PlaceholderSecret) {
		t.Errorf("a secret is shown:\n%s", output)
	}
}

func TestErrorsNeverRevealSecrets(t *testing.T) {
	t.Chdir(t.TempDir())
	token, err := transport.NewJoinToken(rand.Reader)
	must(t, err)
	node := "serve --dir n1 --name n1 --ssh " + ports.FreeAddr(t) + " --peer " + ports.FreeAddr(t) + " --join " + ports.FreeAddr(t) + " --token @none "
	for _, secret := range []string{token.Text(), cmdtest.Secret, "Ab/" + cmdtest.Secret[3:], strings.Repeat("5f1c0e7a", 4), "tk_0123456789abcdefghijklmnopqrs"} {
		must(t, os.WriteFile("latin1", []byte(secret+"\xa7\n"), 0o600))
		for _, words := range []string{
			"VALUE", "MONIKER_SECRET=VALUE", "--secret VALUE", "--secret @VALUE", "--secret:VALUE",
			"--secret @latin1", "--token VALUE", "--token @VALUE", "--token @latin1",
			"--join VALUE", "--peers VALUE", "--init=VALUE", "--proxy-from VALUE", "--secret VALUE --secret @none",
			"--push VALUE", "--push-token VALUE", "--push-token @VALUE", "MONIKER_PUSH_TOKEN=VALUE",
			"--push http://127.0.0.1:1?auth=VALUE",
		} {
			for _, format := range []string{"text", "json"} {
				line := node + strings.ReplaceAll(words, "VALUE", secret) + " --log-format " + format
				exit, out, errs := runMoniker(t, strings.Fields(line)...)
				log, _ := os.ReadFile("n1/" + datadir.LogFile)
				if exit == cli.Done || strings.Contains(out+errs+string(log), secret[len(secret)-28:][:12]) {
					t.Fatalf("%s: exit status %d\n%s%s%s", line, exit, out, errs, log)
				}
			}
		}
	}
}
