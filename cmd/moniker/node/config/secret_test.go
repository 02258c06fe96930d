package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/cmdtest"
)

func TestSecretMayBeginWithASlash(t *testing.T) {
	if secret, err := parseSecret("/"+cmdtest.Secret[1:], "a file"); err != nil || secret.BootstrapErr != nil {
		t.Errorf("base64 that begins with a slash: %v, %v", err, secret.BootstrapErr)
	}
}

func TestSecretParsingIgnoresEncodingWhitespaceAndQuotes(t *testing.T) {
	want, err := Config{SecretText: cmdtest.Secret}.readSecret(datadir.Record{})
	if err != nil {
		t.Fatal(err)
	}
	wide := "\xff\xfe" + strings.Join(strings.Split(cmdtest.Secret+"\r\n", ""), "\x00") + "\x00"
	for _, text := range []string{cmdtest.Secret + "\n", "\ufeff" + cmdtest.Secret + " \r\n\r\n", cmdtest.Secret[:20] + "\n" + cmdtest.Secret[20:], `"` + cmdtest.Secret + `"`, wide,
		cmdtest.Secret + "\r", cmdtest.Secret + "\r \t\r\r\n", `"` + cmdtest.Secret + "\r\"\n", "\ufeff" + cmdtest.Secret[:20] + "\r\n\ufeff" + cmdtest.Secret[20:]} {
		path := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := (Config{}).readSecret(datadir.Record{Further: datadir.Further{Secret: "@" + path}}); got != want || err != nil {
			t.Errorf("%q is another secret: %v", text, err)
		}
	}
}

func TestPlaceholderSecretIsDetected(t *testing.T) {
	for text, isPlaceholder := range map[string]bool{
		cmdtest.PlaceholderSecret:                        true,
		"$CREDENTIALS_DIRECTORY/moniker-secret":          true,
		"{{ vault_moniker_cluster_shared_secret }}":      true,
		"__MONIKER_CLUSTER_SHARED_SECRET__":              true,
		"projects/1/secrets/moniker/versions/latest":     true,
		"op://infrastructure/Moniker/cluster-secret":     true,
		"<%= ENV['MONIKER_CLUSTER_SHARED_SECRET'] %>":    true,
		"{{ .Values.moniker.clusterSecret | b64enc }}":   true,
		"k9#Lm2$vQ8!xR4@tZ7%wB1^nC5&hJ3*d":               false,
		"vkqHTwe!nsdpUbRRxmA#tyeoKcz4PLwa":               false,
		"x7@q(wmd+z!k^b2r&tvn)8_hy=c$e0fj#ua5s-gl*p3io%": false,
		"MONIKER_SECRET=" + cmdtest.Secret:               true,
		"ref+vault://kv/v2/k8s/prod-eu1/Chat#/Join":      true,
		"correct!horse!battery!staple!window7":           false,
		"PUT_A_LONG_STRING_OF_32_LETTERS_HERE":           true,
		"<output of: head -c 32 /dev/urandom | base64>":  true,
		"{{ .Values.chat.sharedJoinKey | b64enc }}":      true,
		"op://Infrastructure/chat-prod/credential":       true,
		cmdtest.Secret:                                    false,
		"5f1c0e7a-9b3d-42c8-a6e4-f0b1d7c39e25":            false,
		"größere Pferde, kleinere Batterien und Klammern": false,
	} {
		if secret, err := parseSecret(text, "a file"); err != nil || secret.Token.ID == "" || (secret.BootstrapErr != nil) != isPlaceholder {
			t.Errorf("%s: %v, %v", text, secret.BootstrapErr, err)
		}
	}
}
