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

const testSecret = "0123456789abcdefXYZ"

func writeSecretFile(t *testing.T, text string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := errors.Join(os.WriteFile(path, []byte(text), mode), os.Chmod(path, mode)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSecretIsCreatedOnFirstUse(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, home)
	}
	first, path, err := loadOrCreateSecret("", "a-secret")
	if err != nil || len(first) < minSecretLen || !strings.HasPrefix(path, home) || !strings.HasSuffix(path, filepath.Join("moniker", "a-secret")) {
		t.Fatalf("got %q in %s, %v", first, path, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("the file is %v, %v", info, err)
	}
	if second, _, err := loadOrCreateSecret("", "a-secret"); second != first || err != nil {
		t.Errorf("got %q and then %q, %v", first, second, err)
	}
	if other, _, err := loadOrCreateSecret("", "b-secret"); other == first || err != nil {
		t.Errorf("another file has %q, %v", other, err)
	}
}

func TestSecretFileMayHaveBOMWhitespaceOrUTF16(t *testing.T) {
	wide := strings.Join(strings.Split(testSecret+"\r\n", ""), "\x00")
	for _, text := range []string{testSecret, testSecret + "\r\n", testSecret + "\r \t\r\r\n\ufeff", "\ufeff" + testSecret + " \n\n", "\xff\xfe" + wide + "\x00", "\xfe\xff\x00" + wide} {
		if got, _, err := loadOrCreateSecret(writeSecretFile(t, text, 0o600), ""); got != testSecret || err != nil {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

func TestUnusableSecretIsRefused(t *testing.T) {
	paths := map[string]string{t.TempDir(): "cannot be used"}
	paths[writeSecretFile(t, strings.Join(strings.Split(testSecret, ""), "\x00"), 0o600)] = "byte-order mark"
	for _, text := range []string{"", testSecret[:minSecretLen-1], strings.Repeat("a", maxSecretLen+1), testSecret + " b", testSecret + "?"} {
		paths[writeSecretFile(t, text, 0o600)] = "must have one word"
	}
	if runtime.GOOS != "windows" {
		paths[writeSecretFile(t, testSecret, 0o644)] = "Other users"
	}
	for path, want := range paths {
		var refusal *cli.Error
		if got, _, err := loadOrCreateSecret(path, ""); got != "" || !errors.As(err, &refusal) || !strings.Contains(refusal.What, want) {
			t.Errorf("%s: got %q, %v; want %q", path, got, err, want)
		}
	}
}

func TestSecretIsNotCreatedAtPathWithUnexpandedVariable(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range []string{"$SECRET_FILE", "${CREDENTIALS_DIRECTORY}/hook", "%d/hook", "$HERE/../hook"} {
		if _, _, err := loadOrCreateSecret(path, ""); err == nil || !strings.Contains(err.Error(), "has a placeholder") {
			t.Errorf("%s: %v", path, err)
		}
	}
	if left, _ := os.ReadDir("."); len(left) > 0 {
		t.Errorf("the refusals have left %v", left)
	}
	if err := os.WriteFile("$SECRET_FILE", []byte(testSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, _, err := loadOrCreateSecret("$SECRET_FILE", ""); got != testSecret || err != nil {
		t.Errorf("a file that exists: got %q, %v", got, err)
	}
}
