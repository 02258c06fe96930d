package bridge

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/text/plain"
)

// The length limits of a secret, in characters.
const (
	minSecretLen = 16
	maxSecretLen = 200
)

// loadOrCreateSecret returns the secret stored in a file, and the path of that file. If path is empty, it uses
// moniker/<defaultName> in the user's configuration directory. A missing file is created with a random secret.
func loadOrCreateSecret(path, defaultName string) (secret, _ string, err error) {
	if path == "" {
		dir, err := os.UserConfigDir()
		if err != nil {
			return "", "", cli.Failf("Name a file for it.", "There is no directory for the file %s: %v.", defaultName, err)
		}
		path = filepath.Join(dir, "moniker", defaultName)
	}
	if err := cli.CheckPlaceholder("the name of the file", path); err != nil {
		return "", "", err
	}
	text, err := readSecret(path)
	if errors.Is(err, fs.ErrNotExist) {
		text = rand.Text()
		err = cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), createSecretFile(path, text+"\n"))
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return "", "", cli.Failf("", "%s cannot be used: %v.", cli.Path(path), pathErr.Err)
	} else if _, ok := errors.AsType[*cli.Error](err); ok {
		return "", "", err
	}
	isInvalid := func(r rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-_+/=.", r) }
	if len(text) < minSecretLen || len(text) > maxSecretLen || strings.ContainsFunc(strings.ToLower(text), isInvalid) {
		return "", "", cli.Failf("Remove the file to get a random one.",
			"%s must have one word of %d to %d letters, digits and -_+/=. signs.", cli.Path(path), minSecretLen, maxSecretLen)
	}
	return text, path, nil
}

// readSecret returns the text of a secret file without surrounding white space.
func readSecret(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Mode()&0o007 != 0 && runtime.GOOS != "windows" {
		return "", cli.Failf("chmod 600 "+cli.QuoteArg(path), "Other users of this machine can use %s.", cli.Path(path))
	}
	text, err := plain.Read(f, 8*maxSecretLen)
	if errors.As(err, new(plain.UnreadableError)) {
		return "", cli.Failf("Save it as UTF-8.", "%s cannot be used: %s.", cli.Path(path), plain.UnreadableSecret)
	}
	return strings.TrimSpace(text), err
}

func createSecretFile(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return cmp.Or(err, f.Close())
}
