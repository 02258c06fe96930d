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
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/crypto/ssh/knownhosts"
)

// This file parses known_hosts itself. The parser in package knownhosts fails on files that ssh accepts, mistakes a
// certificate authority for a host key, and matches names by different rules.

const (
	maxHostsFileSize = 64 << 20
	minRSABits       = 1024 // OpenSSH rejects shorter RSA keys
)

// keyStatus is the result of looking up a host's key in known_hosts. If several lines match the host, the highest
// value wins.
type keyStatus int

const (
	keyUnknown keyStatus = iota // no key is listed for the host
	keyChanged                  // only different keys, of any type, are listed for the host
	keyKnown
	keyRevoked
)

// lookupResult holds a key's status and describes the known_hosts line that determined it.
type lookupResult struct {
	status           keyStatus
	location         string // FILE:LINE
	inUserFile       bool   // the line is in one of the user's files and has no wildcard
	hasMultipleNames bool   // the line lists several host names
}

// searchKnownHosts looks up key under the given name in the host's known_hosts files. If reason is not empty, it also
// runs KnownHostsCommand with reason as the %I token.
func (h *host) searchKnownHosts(name, reason string, key ssh.PublicKey) (lookupResult, error) {
	var found lookupResult
	for i, path := range slices.Concat(h.userFiles, h.globalFiles) {
		text, err := readFile(path, maxHostsFileSize)
		if errors.Is(err, errTooLarge) { // other errors are ignored, because ssh skips files that it cannot open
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

// scan updates f with the matching lines of a known_hosts file. It skips malformed lines. It also skips
// @cert-authority lines, because nodes have no host certificates.
func (f *lookupResult) scan(path, text string, isUserFile bool, name string, key ssh.PublicKey) {
	number := 0
	for line := range strings.Lines(text) {
		number++
		words, lineStatus := splitFields(line), keyKnown
		if len(words) > 0 && words[0] == "@revoked" {
			words, lineStatus = words[1:], keyRevoked
		}
		if len(words) == 0 || strings.ContainsAny(words[0][:1], "#@") || !matchHosts(words[0], name) {
			continue
		}
		listed := parseKey(words[1:])
		if listed == nil {
			continue
		}
		if lineStatus == keyRevoked {
			listed = underlyingKey(listed)
		}
		if !keysEqual(listed, key) {
			if lineStatus == keyRevoked {
				continue
			}
			lineStatus = keyChanged
		}
		if lineStatus > f.status {
			*f = lookupResult{lineStatus, fmt.Sprintf("%s:%d", path, number), isUserFile && !strings.ContainsAny(words[0], "*?"), strings.Contains(words[0], ",")}
		}
	}
}

func splitFields(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' || r == '\r' || r == '\n' })
}

// parseKey parses a public key from the fields TYPE BASE64. It returns nil if ssh would reject the key.
func parseKey(words []string) ssh.PublicKey {
	if key := parseKeyOfAnySize(words); !isShortRSAKey(minRSABits, key) {
		return key
	}
	return nil
}

func parseKeyOfAnySize(words []string) ssh.PublicKey {
	if len(words) < 2 {
		return nil
	}
	data, err := base64.StdEncoding.DecodeString(words[1])
	if err != nil {
		return nil
	}
	if dsa := (&agent.Key{Format: words[0], Blob: data}); isDSAKey(dsa) { // The library cannot parse it.
		return dsa
	}
	key, err := ssh.ParsePublicKey(data)
	if err != nil || !slices.Contains(signatureAlgorithms(key), words[0]) {
		return nil
	}
	return key
}

// isDSAKey reports whether key is a DSA key or the certificate of one. A node neither has nor accepts such a key.
func isDSAKey(key ssh.PublicKey) bool {
	if key == nil || !slices.Contains([]string{"ssh-dss", "ssh-dss-cert-v01@openssh.com"}, key.Type()) {
		return false
	}
	return bytes.HasPrefix(key.Marshal(), ssh.Marshal(struct{ Type string }{key.Type()}))
}

// signatureAlgorithms returns the names of the signature algorithms that key supports.
func signatureAlgorithms(key ssh.PublicKey) []string {
	switch key.Type() {
	case ssh.KeyAlgoRSA:
		return []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256, ssh.KeyAlgoRSA}
	case ssh.CertAlgoRSAv01:
		return []string{ssh.CertAlgoRSASHA512v01, ssh.CertAlgoRSASHA256v01, ssh.CertAlgoRSAv01}
	}
	return []string{key.Type()}
}

// isShortRSAKey reports whether key is an RSA key with fewer than minBits bits.
func isShortRSAKey(minBits int, key ssh.PublicKey) bool {
	k, ok := underlyingKey(key).(ssh.CryptoPublicKey)
	if !ok {
		return false
	}
	r, ok := k.CryptoPublicKey().(*rsa.PublicKey)
	return ok && r.N.BitLen() < minBits
}

// underlyingKey returns the public key inside a certificate. Any other key is returned unchanged.
func underlyingKey(key ssh.PublicKey) ssh.PublicKey {
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert.Key
	}
	return key
}

// keysEqual reports whether two keys are equal. It returns false if either is nil.
func keysEqual(a, b ssh.PublicKey) bool {
	return a != nil && b != nil && bytes.Equal(a.Marshal(), b.Marshal())
}

// matchHosts reports whether the hosts field of a known_hosts line matches name, which must be in lower case. The
// field is either a hash or a list of patterns.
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

// matchList reports whether name matches at least one pattern in a comma-separated list and no negated pattern.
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

// addToKnownHosts appends the host's name and key to the user's first known_hosts file.
func (h *host) addToKnownHosts(key ssh.PublicKey) error {
	path, name := h.userFiles[0], h.knownHostsName()
	if h.config.isOn("hashknownhosts") {
		name = knownhosts.HashHostname(name)
	}
	text := name + " " + string(ssh.MarshalAuthorizedKey(key))
	if dir := filepath.Dir(path); filepath.Base(dir) == ".ssh" {
		_ = os.Mkdir(dir, 0o700) // OpenFile reports the error if the directory is still missing
	}
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	last := []byte{'\n'}
	if info, err := f.Stat(); err == nil && info.Size() > 0 {
		_, _ = f.ReadAt(last, info.Size()-1)
	}
	if last[0] != '\n' { // the file lacks a trailing newline
		text = "\n" + text
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// checkRevoked returns an error if a RevokedHostKeys file lists key or cannot be read.
func (h *host) checkRevoked(key ssh.PublicKey) error {
	for _, path := range splitPaths(h.config.get("revokedhostkeys"), h.home) {
		switch listed, err := isRevokedInFile(path, key); {
		case err != nil:
			return fmt.Errorf("RevokedHostKeys in ssh_config cannot be read: %w", err)
		case listed:
			return fmt.Errorf("%w: RevokedHostKeys %s has %s", errHostKey, path, ssh.FingerprintSHA256(key))
		}
	}
	return nil
}

// isRevokedInFile reports whether the file at path lists key. The file is either a list of public keys or a key
// revocation list (KRL).
func isRevokedInFile(path string, key ssh.PublicKey) (bool, error) {
	text, err := readFile(path, maxHostsFileSize)
	if err != nil {
		return false, err
	}
	if bytes.HasPrefix(text, []byte("SSHKRL\n\x00")) {
		return isInKRL(path, key)
	}
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		if words := splitFields(line); len(words) > 0 && words[0][0] != '#' {
			listed := parseKeyOfAnySize(words)
			if listed == nil {
				return false, fmt.Errorf("%s:%d is no key", path, number)
			}
			if keysEqual(underlyingKey(listed), key) {
				return true, nil
			}
		}
	}
	return false, nil
}

// isInKRL runs ssh-keygen to check whether a key revocation list contains key.
func isInKRL(path string, key ssh.PublicKey) (bool, error) {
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

// runCommand expands the tokens in a command from ssh_config, runs it, and returns its output.
func runCommand(command string, tokens map[string]string) ([]byte, error) {
	args, err := splitCommand(command)
	for i := 1; err == nil && i < len(args); i++ {
		args[i], err = expandTokens(args[i], tokens)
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
	text, err := readAll("its output", out, maxHostsFileSize)
	out.Close()
	return text, errors.Join(err, cmd.Wait())
}

var errTooLarge = errors.New("is too large")

// readFile returns the contents of a file, or an error if it exceeds limit bytes. Like ssh, it does no character set
// conversion.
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
