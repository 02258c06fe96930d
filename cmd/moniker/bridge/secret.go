package bridge

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/charset"
)

// The bounds of a secret, in characters.
const (
	minSecret = 16
	maxSecret = 200
)

// secretIn returns the secret of a file and the file's path. Without a path it is the file name in the user's
// configuration folder. A file that does not exist is made, with a random secret.
func secretIn(path, name string) (secret, _ string, err error) {
	if path == "" {
		dir, err := os.UserConfigDir()
		if err != nil {
			return "", "", cli.Failf("Name a file for it.", "There is no folder for the file %s: %v.", name, err)
		}
		path = filepath.Join(dir, "moniker", name)
	}
	if err := cli.CheckPlaceholder("the name of the file", path); err != nil {
		return "", "", err
	}
	text, err := readSecret(path)
	if errors.Is(err, fs.ErrNotExist) {
		text = rand.Text()
		err = cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), create(path, text+"\n"))
	}
	var forUser *cli.Error
	var failed *fs.PathError
	if errors.As(err, &failed) {
		return "", "", cli.Failf("", "%s cannot be used: %v.", cli.Path(path), failed.Err)
	} else if errors.As(err, &forUser) {
		return "", "", err
	}
	other := func(r rune) bool { return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-_+/=.", r) }
	if len(text) < minSecret || len(text) > maxSecret || strings.ContainsFunc(strings.ToLower(text), other) {
		return "", "", cli.Failf("Remove the file to get a random one.",
			"%s must have one word of %d to %d letters, digits and -_+/=. signs.", cli.Path(path), minSecret, maxSecret)
	}
	return text, path, nil
}

// readSecret returns the text of a file without the blanks and marks that editors add.
func readSecret(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Mode()&0o007 != 0 && runtime.GOOS != "windows" {
		return "", cli.Failf("chmod 600 "+cli.QuoteArg(path), "Other users of this machine can use %s.", cli.Path(path))
	}
	data, err := io.ReadAll(io.LimitReader(f, 8*maxSecret))
	var decoder charset.Decoder
	return strings.Trim(string(decoder.Decode(data))+string(decoder.End()), "\ufeff \t\r\n"), err
}

func create(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return cmp.Or(err, f.Close())
}
