package sshclient

import (
	"bytes"
	"crypto/hmac"
	"crypto/rsa"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// The reader of package knownhosts is not used. It fails on a line that ssh skips, takes a
// certificate authority for a key of the host, and matches names by other rules.

const (
	maxHostsFile = 64 << 20
	minRSABits   = 1024 // OpenSSH reads no shorter key
)

// status is the result of looking up a key under a name in known_hosts. Of several lines, the greatest counts.
type status int

const (
	unknown status = iota // the name has no key
	changed               // it has only other keys, of whatever type
	known
	revoked
)

// finding is a status, with the line that it comes from.
type finding struct {
	status status
	where  string // FILE:LINE
	own    bool   // a file of the user's lists the name without a wildcard
	shared bool   // the line has several names
}

// lookUp looks for a key under a name in the files of a host. Unless reason is "", it also runs
// KnownHostsCommand, which gets the reason as %I.
func (h *host) lookUp(name, reason string, key ssh.PublicKey) (finding, error) {
	var found finding
	for i, path := range slices.Concat(h.userFiles, h.globalFiles) {
		text, err := readFile(path, maxHostsFile)
		if errors.Is(err, errTooLarge) { // ssh skips a file that it cannot open
			return found, err
		}
		found.scan(path, string(text), i < len(h.userFiles), name, key)
	}
	if command := h.config.get("knownhostscommand"); command != "" && reason != "" {
		tokens := h.tokens()
		maps.Copy(tokens, map[string]string{
			"%H": name, "%I": reason, "%t": key.Type(), "%f": ssh.FingerprintSHA256(key), "%K": base64.StdEncoding.EncodeToString(key.Marshal()),
		})
		text, err := runCommand(command, tokens)
		if err != nil {
			return found, fmt.Errorf("KnownHostsCommand in ssh_config fails: %w", err)
		}
		found.scan("KnownHostsCommand", string(text), false, name, key)
	}
	return found, nil
}

// scan adds what the lines of a file say. It skips those that cannot be read, and those of a
// certificate authority, because nodes have no certificates.
func (f *finding) scan(path, text string, own bool, name string, key ssh.PublicKey) {
	number := 0
	for line := range strings.Lines(text) {
		number++
		words, is := fields(line), known
		if len(words) > 0 && words[0] == "@revoked" {
			words, is = words[1:], revoked
		}
		if len(words) == 0 || strings.ContainsAny(words[0][:1], "#@") || !matchHosts(words[0], name) {
			continue
		}
		listed := parseKey(words[1:])
		if listed == nil {
			continue
		}
		if is == revoked {
			listed = bare(listed)
		}
		if !same(listed, key) {
			if is == revoked {
				continue
			}
			is = changed
		}
		if is > f.status {
			*f = finding{is, fmt.Sprintf("%s:%d", path, number), own && !strings.ContainsAny(words[0], "*?"), strings.Contains(words[0], ",")}
		}
	}
}

func fields(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' || r == '\r' || r == '\n' })
}

// parseKey returns the key in the words TYPE BASE64, or nil if ssh does not read it.
func parseKey(words []string) ssh.PublicKey {
	if key := parseAnySize(words); !shorterThan(minRSABits, key) {
		return key
	}
	return nil
}

func parseAnySize(words []string) ssh.PublicKey {
	if len(words) < 2 {
		return nil
	}
	data, err := base64.StdEncoding.DecodeString(words[1])
	if err != nil {
		return nil
	}
	key, err := ssh.ParsePublicKey(data)
	if err != nil || !slices.Contains(algorithms(key), words[0]) {
		return nil
	}
	return key
}

// algorithms returns the names of the signatures that a key makes.
func algorithms(key ssh.PublicKey) []string {
	switch key.Type() {
	case ssh.KeyAlgoRSA:
		return []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSA}
	case ssh.CertAlgoRSAv01:
		return []string{ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01, ssh.CertAlgoRSAv01}
	}
	return []string{key.Type()}
}

// shorterThan reports whether a key is an RSA key with fewer bits.
func shorterThan(bits int, key ssh.PublicKey) bool {
	k, ok := bare(key).(ssh.CryptoPublicKey)
	if !ok {
		return false
	}
	r, ok := k.CryptoPublicKey().(*rsa.PublicKey)
	return ok && r.N.BitLen() < bits
}

// bare returns the key in a certificate, and any other key as it is.
func bare(key ssh.PublicKey) ssh.PublicKey {
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert.Key
	}
	return key
}

// same reports whether two keys are equal. nil equals nothing.
func same(a, b ssh.PublicKey) bool {
	return a != nil && b != nil && bytes.Equal(a.Marshal(), b.Marshal())
}

// matchHosts reports whether the first word of a line, a hash or a list of patterns, covers a name in lower case.
func matchHosts(hosts, name string) bool {
	rest, hashed := strings.CutPrefix(hosts, "|1|")
	if !hashed {
		return matchList(strings.ToLower(hosts), name)
	}
	encoded, hash, _ := strings.Cut(rest, "|")
	salt, err := base64.StdEncoding.DecodeString(encoded)
	mac := hmac.New(sha1.New, salt)
	mac.Write([]byte(name))
	return err == nil && len(salt) == sha1.Size && hash == base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// matchList reports whether a pattern of a list matches a name, and none that is negated does.
func matchList(list, name string) bool {
	matches := false
	for pattern := range strings.SplitSeq(list, ",") {
		pattern, negated := strings.CutPrefix(pattern, "!")
		match := pattern == name
		if strings.ContainsAny(pattern, "*?") {
			match, _ = regexp.MatchString("^"+strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))+"$", name)
		}
		if match && negated {
			return false
		}
		matches = matches || match
	}
	return matches
}

// record adds a key under the host's name to the first of the user's files.
func (h *host) record(key ssh.PublicKey) error {
	path, name := h.userFiles[0], h.knownAs()
	if h.config.on("hashknownhosts") {
		name = knownhosts.HashHostname(name)
	}
	text := name + " " + string(ssh.MarshalAuthorizedKey(key))
	if dir := filepath.Dir(path); filepath.Base(dir) == ".ssh" {
		_ = os.Mkdir(dir, 0o700) // if it is missing afterwards, opening the file fails
	}
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	last := []byte{'\n'}
	if info, err := f.Stat(); err == nil && info.Size() > 0 {
		_, _ = f.ReadAt(last, info.Size()-1)
	}
	if last[0] != '\n' { // the last line has no end
		text = "\n" + text
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// checkRevoked returns an error if a file of RevokedHostKeys has a key, or cannot be read.
func (h *host) checkRevoked(key ssh.PublicKey) error {
	for _, path := range splitPaths(h.config.get("revokedhostkeys"), h.home) {
		switch listed, err := revokes(path, key); {
		case err != nil:
			return fmt.Errorf("RevokedHostKeys in ssh_config cannot be read: %w", err)
		case listed:
			return fmt.Errorf("%w: RevokedHostKeys %s has %s", errHostKey, path, ssh.FingerprintSHA256(key))
		}
	}
	return nil
}

// revokes reports whether a list of public keys or a key revocation list (KRL) has a key.
func revokes(path string, key ssh.PublicKey) (bool, error) {
	text, err := readFile(path, maxHostsFile)
	if err != nil {
		return false, err
	}
	if bytes.HasPrefix(text, []byte("SSHKRL\n\x00")) {
		return inKRL(path, key)
	}
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		if words := fields(line); len(words) > 0 && words[0][0] != '#' {
			listed := parseAnySize(words)
			if listed == nil {
				return false, fmt.Errorf("%s:%d is no key", path, number)
			}
			if same(bare(listed), key) {
				return true, nil
			}
		}
	}
	return false, nil
}

// inKRL asks ssh-keygen whether a key revocation list has a key.
func inKRL(path string, key ssh.PublicKey) (bool, error) {
	f, err := os.CreateTemp("", "moniker-host-key")
	if err != nil {
		return false, err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(ssh.MarshalAuthorizedKey(key))
	if err = errors.Join(err, f.Close()); err != nil {
		return false, err
	}
	cmd := exec.Command("ssh-keygen", "-Q", "-f", path, f.Name())
	if err := cmd.Run(); err != nil && cmd.ProcessState.ExitCode() != 1 {
		return false, fmt.Errorf("ssh-keygen -Q -f %s: %w", path, err)
	}
	return !cmd.ProcessState.Success(), nil
}

// runCommand returns the output of a command of ssh_config.
func runCommand(command string, tokens map[string]string) ([]byte, error) {
	args, err := splitCommand(command)
	for i := 1; err == nil && i < len(args); i++ {
		args[i], err = expand(args[i], tokens)
	}
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(args[0], args[1:]...)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	text, err := readAll("its output", out, maxHostsFile)
	out.Close()
	return text, errors.Join(err, cmd.Wait())
}

var errTooLarge = errors.New("is too large")

// readFile returns the bytes of a file as they are, because that is how ssh reads them.
func readFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(path, f, limit)
}

func readAll(name string, r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("%s %w: the limit is %d MiB", name, errTooLarge, limit>>20)
	}
	return data, err
}
