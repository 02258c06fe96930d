package sshclient

import (
	"cmp"
	"crypto/sha1"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"moniker/cmd/moniker/cli"
)

const separators = "/" + string(filepath.Separator)

// expandHome expands a leading ~ or ~USER in path. If home is empty, ~ expands to $HOME.
func expandHome(path, home string) string {
	if rest, ok := strings.CutPrefix(path, "__PROGRAMDATA__"); ok { // OpenSSH for Windows uses this prefix in its default paths
		return os.Getenv("ProgramData") + rest
	}
	if !strings.HasPrefix(path, "~") {
		return path
	}
	end := strings.IndexAny(path+"/", separators)
	if end > 1 {
		other, err := user.Lookup(path[1:end])
		if err != nil {
			return path
		}
		home = other.HomeDir
	} else if home == "" {
		home, _ = os.UserHomeDir()
	}
	return strings.TrimRightFunc(home, func(r rune) bool { return strings.ContainsRune(separators, r) }) + path[end:]
}

// expandPaths returns the expanded paths of a repeatable option such as IdentityFile.
func (h *host) expandPaths(option string) ([]string, error) {
	var paths []string
	for _, value := range h.config[strings.ToLower(option)] {
		if strings.EqualFold(value, "none") {
			continue
		}
		path, err := expandTokens(expandHome(value, h.home), h.tokens())
		if err != nil {
			return nil, cli.Failf("", "%s %s in ssh_config cannot be used: %s.", option, value, err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// tokens returns the values of the % tokens listed in the TOKENS section of ssh_config(5).
func (h *host) tokens() map[string]string {
	machine, _ := os.Hostname()
	short, _, _ := strings.Cut(machine, ".")
	return map[string]string{
		"%%": "%", "%C": fmt.Sprintf("%x", sha1.Sum([]byte(machine+h.name+h.port+h.user))), "%d": h.home, "%h": h.name,
		"%i": strconv.Itoa(os.Getuid()), "%j": h.config.get("proxyjump"), "%k": cmp.Or(h.hostKeyAlias(), h.target.name),
		"%L": short, "%l": machine, "%n": h.target.name, "%p": h.port, "%r": h.user, "%u": localUser(),
	}
}

var tokenPattern = regexp.MustCompile(`%.?|\$\{[^}]*\}?`)

// expandTokens replaces tokens such as %h and environment variables of the form ${NAME} with their values.
func expandTokens(text string, tokens map[string]string) (string, error) {
	var err error
	return tokenPattern.ReplaceAllStringFunc(text, func(found string) string {
		value, ok := tokens[found]
		if name, closed := strings.CutSuffix(found, "}"); closed && found[0] == '$' {
			value, ok = os.LookupEnv(name[len("${"):])
		}
		if !ok {
			err = fmt.Errorf("%s has no value", found)
		}
		return value
	}), err
}

// splitPaths splits a list of paths printed by ssh -G. The list is ambiguous, because ssh separates paths with spaces
// and does not quote paths that contain spaces. An absolute path always starts a new entry. Other boundaries are
// inferred from which files exist.
func splitPaths(list, home string) []string {
	if list == "" {
		return nil
	}
	var paths []string
	for words := strings.Split(list, " "); len(words) > 0; {
		words[0] = expandHome(words[0], home)
		n := 1
		for n < len(words) && !isRooted(expandHome(words[n], home)) {
			n++
		}
		n = firstPathWordCount(words[:n])
		paths, words = append(paths, strings.Join(words[:n], " ")), words[n:]
	}
	return paths
}

// firstPathWordCount returns how many of the words make up the first path.
func firstPathWordCount(words []string) int {
	minWords := 1
	for n := len(words); n >= minWords; n-- {
		if fileExists(strings.Join(words[:n], " ")) {
			return n
		}
		last := words[n-1]
		last = last[:strings.IndexAny(last+"/", separators)]
		if fileExists(strings.Join(append(slices.Clone(words[:n-1]), last), " ")) {
			minWords = n // the directory exists, but the rest of the path may contain more spaces
		}
	}
	if i := slices.IndexFunc(words[minWords:], fileExists); i >= 0 {
		return minWords + i
	}
	if !isRooted(words[0]) {
		return minWords
	}
	return len(words)
}

func isRooted(path string) bool { return filepath.IsAbs(path) || strings.HasPrefix(path, "/") }

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// splitCommand splits a command from ssh_config into arguments, with the quoting rules that ssh applies when it uses
// no shell.
func splitCommand(command string) ([]string, error) {
	var args []string
	var quote byte
	between := true
	for i := 0; i < len(command); i++ {
		c := command[i]
		if quote == 0 && (c == ' ' || c == '\t') {
			between = true
			continue
		}
		if between {
			args, between = append(args, ""), false
		}
		switch next := command[i+1 : min(i+2, len(command))]; {
		case c == '\\' && (strings.ContainsAny(next, `'"\`) || (quote == 0 && next == " ")):
			args[len(args)-1] += next
			i++
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case c == quote:
			quote = 0
		default:
			args[len(args)-1] += command[i : i+1]
		}
	}
	if quote != 0 || args == nil {
		return nil, errors.New("a quote is not closed")
	}
	return args, nil
}
