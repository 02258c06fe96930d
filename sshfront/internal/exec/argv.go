package exec

import (
	"errors"
	"strings"
)

const (
	maxCommand = 16 << 10 // bytes
	maxArgs    = 256
)

// Split splits a command line into words at blanks. Quotes and \ work as in a shell, and nothing
// else does.
func Split(s string) ([]string, error) {
	if len(s) > maxCommand {
		return nil, errors.New("the command is too long")
	}
	var args []string
	var arg strings.Builder
	begun, quote := false, byte(0)
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case c == 0:
			return nil, errors.New("the command holds a zero byte")
		case quote == '\'' && c != quote:
			arg.WriteByte(c)
		case quote != 0 && c == quote:
			quote = 0
		case c == '\\' && i+1 < len(s) && (quote == 0 || s[i+1] == '"' || s[i+1] == '\\'):
			i++
			begun = true
			arg.WriteByte(s[i])
		case quote == 0 && (c == '\'' || c == '"'):
			begun, quote = true, c
		case quote == 0 && (c == ' ' || c == '\t' || c == '\n' || c == '\r'):
			if begun {
				args, begun = append(args, arg.String()), false
				arg.Reset()
			}
		default:
			begun = true
			arg.WriteByte(c)
		}
		if len(args) > maxArgs {
			return nil, errors.New("the command has too many words")
		}
	}
	if quote != 0 {
		return nil, errors.New("a quote is not closed")
	}
	if begun {
		args = append(args, arg.String())
	}
	return args, nil
}
