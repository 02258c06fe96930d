package bridge

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
)

const someSecret = "0123456789abcdefXYZ"

func secretFile(t *testing.T, text string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := errors.Join(os.WriteFile(path, []byte(text), mode), os.Chmod(path, mode)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSecretIsMadeOnFirstUse(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, home)
	}
	first, path, err := secretIn("", "a-secret")
	if err != nil || len(first) < minSecret || !strings.HasPrefix(path, home) || !strings.HasSuffix(path, filepath.Join("moniker", "a-secret")) {
		t.Fatalf("got %q in %s, %v", first, path, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("the file is %v, %v", info, err)
	}
	if second, _, err := secretIn("", "a-secret"); second != first || err != nil {
		t.Errorf("got %q and then %q, %v", first, second, err)
	}
	if other, _, err := secretIn("", "b-secret"); other == first || err != nil {
		t.Errorf("another file has %q, %v", other, err)
	}
}

func TestSecretIsReadAsEditorsSaveIt(t *testing.T) {
	wide := strings.Join(strings.Split(someSecret+"\r\n", ""), "\x00")
	for _, text := range []string{someSecret, someSecret + "\r\n", "\ufeff" + someSecret + " \n\n", "\xff\xfe" + wide + "\x00", "\xfe\xff\x00" + wide} {
		if got, _, err := secretIn(secretFile(t, text, 0o600), ""); got != someSecret || err != nil {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

func TestUnusableSecretIsRefused(t *testing.T) {
	paths := map[string]string{t.TempDir(): "cannot be used"}
	for _, text := range []string{"", someSecret[:minSecret-1], strings.Repeat("a", maxSecret+1), someSecret + " b", someSecret + "?"} {
		paths[secretFile(t, text, 0o600)] = "must have one word"
	}
	if runtime.GOOS != "windows" {
		paths[secretFile(t, someSecret, 0o644)] = "Other users"
	}
	for path, want := range paths {
		var refusal *cli.Error
		if got, _, err := secretIn(path, ""); got != "" || !errors.As(err, &refusal) || !strings.Contains(refusal.What, want) {
			t.Errorf("%s: got %q, %v; want %q", path, got, err, want)
		}
	}
}

func TestSecretIsNotMadeAtAPlaceholder(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range []string{"$SECRET_FILE", "${CREDENTIALS_DIRECTORY}/hook", "%d/hook", "$HERE/../hook"} {
		if _, _, err := secretIn(path, ""); err == nil || !strings.Contains(err.Error(), "has a placeholder") {
			t.Errorf("%s: %v", path, err)
		}
	}
	if left, _ := os.ReadDir("."); len(left) > 0 {
		t.Errorf("the refusals have left %v", left)
	}
	if err := os.WriteFile("$SECRET_FILE", []byte(someSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, _, err := secretIn("$SECRET_FILE", ""); got != someSecret || err != nil {
		t.Errorf("a file that exists: got %q, %v", got, err)
	}
}
