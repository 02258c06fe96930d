package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	// placeholder matches what shells, templates, Windows, manuals and systemd put in the place of a value:
	// $NAME, ${NAME}, $(command), `command`, {{ name }}, %NAME%, <name> and %S.
	placeholder = regexp.MustCompile(`\$[A-Za-z_{(]|\x60|\{\{|%[A-Za-z_]\w{2,}%|<[\w -]+>|%[A-Za-z]([/:.-]|$)`)

	assignedSecret = regexp.MustCompile(`(?is)(secret=)[^@].*`)
	longWord       = regexp.MustCompile(`(SHA256:)?[\w+/=-]{32,}`)
)

// CheckPlaceholder returns an error if a value has a placeholder that no tool has replaced. what names the
// value in the error. The part of a path that exists may have any name, because a node must find its data again.
func CheckPlaceholder(what, value string) error {
	names := strings.Split(filepath.ToSlash(value), "/") // not cleaned, because that drops $DIR from $DIR/../data
	for i, name := range names {
		if !placeholder.MatchString(name) {
			continue
		}
		if _, err := os.Lstat(strings.Join(names[:i+1], "/")); errors.Is(err, fs.ErrNotExist) {
			return &Error{
				Exit: Usage, What: what + " has a placeholder that no tool has replaced: " + Redact(value) + ".",
				Do: "Write the value itself. If a file or a folder shall have this very name, create it first.",
			}
		}
	}
	return nil
}

// Redact returns a refused value for an error, without the parts that may be a secret in the wrong place.
func Redact(value string) string {
	const hidden = "(hidden, because it may be a secret)"
	value = assignedSecret.ReplaceAllString(value, "${1}"+hidden)
	return longWord.ReplaceAllStringFunc(value, func(word string) string {
		if strings.HasPrefix(word, "SHA256:") || LooksLikePath(word) {
			return word
		}
		return hidden
	})
}

// LooksLikePath reports whether a text is a path and no random base64, which may have slashes too.
func LooksLikePath(text string) bool {
	return strings.Contains(text, "/") && !strings.HasSuffix(text, "=") && (strings.ContainsAny(text, "-_.~") || text == strings.ToLower(text))
}
