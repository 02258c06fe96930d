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
	// placeholder matches the unexpanded placeholders of shells, templates, Windows, manuals and systemd: $NAME,
	// ${NAME}, $(command), `command`, {{ name }}, %NAME%, <name> and %S.
	placeholder = regexp.MustCompile(`\$[A-Za-z_{(]|\x60|\{\{|%[A-Za-z_]\w{2,}%|<[\w -]+>|%[A-Za-z]([/:.-]|$)`)

	assignedSecret = regexp.MustCompile(`(?is)(secret=)[^@].*`)
	longWord       = regexp.MustCompile(`(SHA256:)?[\w+/=-]{32,}`)
)

// CheckPlaceholder returns an error if value contains an unexpanded placeholder such as $NAME. The label identifies
// the value in the error. A placeholder is accepted if it is part of the name of an existing file or directory, so
// that a node still finds data that it stored there.
func CheckPlaceholder(label, value string) error {
	names := strings.Split(filepath.ToSlash(value), "/") // filepath.Clean would drop $DIR from $DIR/../data
	for i, name := range names {
		if !placeholder.MatchString(name) {
			continue
		}
		if _, err := os.Lstat(strings.Join(names[:i+1], "/")); errors.Is(err, fs.ErrNotExist) {
			return &Error{
				Exit: Usage, What: label + " has a placeholder that no tool has replaced: " + Redact(value) + ".",
				Do: "Write the value itself. If a file or a directory really has this name, create it first.",
			}
		}
	}
	return nil
}

// Redact hides the parts of value that look like secrets, so that a rejected value can be quoted in an error message.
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

// LooksLikePath reports whether text looks like a file path rather than random base64, which can also contain
// slashes.
func LooksLikePath(text string) bool {
	return strings.Contains(text, "/") && !strings.HasSuffix(text, "=") && (strings.ContainsAny(text, "-_.~") || text == strings.ToLower(text))
}
