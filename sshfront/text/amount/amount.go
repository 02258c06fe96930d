// Package amount parses durations, sizes, numbers and booleans in the forms that users write: 1h 30m, 10 minutes,
// 10分钟, 256KiB, 1,000,000, yes. Slash commands, admin commands, flags and the demo all use it, so that a value
// means the same everywhere.
//
// The parsers ignore extra whitespace and colour codes, and accept full-width characters. They reject ambiguous input
// instead of guessing. Each error is a user-facing sentence without a full stop that quotes the input and suggests
// what to write instead.
package amount

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"strings"

	"golang.org/x/text/width"

	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/words"
)

const (
	maxInput = 1 << 10 // in bytes; longer input is rejected without being parsed
	maxShown = 40      // maximum number of input characters that an error message quotes
)

var (
	numberAndUnit    = regexp.MustCompile(`^([+-]?)([\d.,_' ]*\d) ?(\pL*)$`)
	groupedNumber    = regexp.MustCompile(`^[1-9]\d{0,2}(?:(?:,\d{3})+(?:\.\d+)?|(?:[ _']\d{3})+)$`) // matches 1,000.5 and 1 000
	dotGroupedNumber = regexp.MustCompile(`^[1-9]\d{0,2}(?:\.\d{3})+$`)                              // matches 1.000 and 1.000.000
	decimal          = regexp.MustCompile(`^(?:\d+|\d*[.,]\d+)$`)                                    // matches 1, 1.5 and 1,5
)

var sizeUnits = map[string]int64{
	"": 1, "b": 1, "byte": 1, "bytes": 1,
	"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
}

// Switch parses a boolean. It accepts on and off, and common synonyms such as yes, no, true and false.
func Switch(input string) (on bool, err error) {
	switch strings.ToLower(normalizeInput(input)) {
	case "on", "yes", "y", "true", "1", "enable", "enabled", "开", "开启", "是":
		return true, nil
	case "off", "no", "n", "false", "0", "disable", "disabled", "关", "关闭", "否":
		return false, nil
	}
	return false, invalidInputError(input, lang.New("is neither on nor off"))
}

// Number parses an optionally signed integer, such as 1000, 1,000,000, 10k or 2M.
func Number(input string) (int64, error) {
	return parseScaledInt(input, lang.New("is not a whole number"), map[string]int64{"": 1, "k": 1e3, "K": 1e3, "M": 1e6}[unitSuffix(input)])
}

// Size parses a byte count, such as 4096, 1MB or 256 KiB. A kB is 1,000 bytes and a KiB is 1,024. The bare units K,
// M, G and T are rejected, because programs disagree on whether they are decimal or binary.
func Size(input string) (int64, error) {
	unit := strings.ToLower(unitSuffix(input))
	if len(unit) == 1 && sizeUnits[unit+"ib"] > 0 {
		return 0, invalidInputError(input, lang.New("can count by 1,000 or by 1,024: write %[1]sB or %[1]siB", strings.ToUpper(unit)))
	}
	return parseScaledInt(input, lang.New("is not a size: write a number, with a unit such as KiB or MB"), sizeUnits[unit])
}

// unitSuffix returns the letters that follow a number.
func unitSuffix(input string) string {
	if m := numberAndUnit.FindStringSubmatch(normalizeInput(input)); m != nil {
		return m[3]
	}
	return ""
}

// parseScaledInt parses the number in input and multiplies it by unit. The caller passes a unit of 0 if the unit
// suffix is unknown. The error for malformed input contains invalidReason.
func parseScaledInt(input string, invalidReason *lang.Phrase, unit int64) (int64, error) {
	m := numberAndUnit.FindStringSubmatch(normalizeInput(input))
	if m == nil || unit == 0 {
		return 0, invalidInputError(input, invalidReason)
	}
	n, ambiguity := parseUnsignedNumber(m[2])
	if n == nil {
		return 0, invalidInputError(input, cmp.Or(ambiguity, invalidReason))
	}
	if m[1] == "-" {
		unit = -unit
	}
	n.Mul(n, big.NewRat(unit, 1))
	switch {
	case !n.IsInt() && m[3] == "":
		return 0, invalidInputError(input, invalidReason)
	case !n.IsInt():
		return 0, invalidInputError(input, lang.New("does not come to a whole number"))
	case !n.Num().IsInt64():
		return 0, invalidInputError(input, lang.New("is too large"))
	}
	return n.Num().Int64(), nil
}

// parseUnsignedNumber parses a decimal number without a sign. A comma followed by three digits is a thousands
// separator, as in moniker's own output. Any other comma is a decimal point. It returns a nil number if s is invalid
// or ambiguous, and in the ambiguous case also returns an explanation.
func parseUnsignedNumber(s string) (n *big.Rat, ambiguity *lang.Phrase) {
	switch {
	case groupedNumber.MatchString(s):
		s = strings.NewReplacer(",", "", " ", "", "_", "", "'", "").Replace(s)
	case dotGroupedNumber.MatchString(s) && strings.Count(s, ".") == 1:
		fraction := strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
		if fraction == s {
			fraction += "0"
		}
		return nil, lang.New("has a point that can mean two things: write %s or %s", strings.ReplaceAll(s, ".", ""), fraction)
	case dotGroupedNumber.MatchString(s):
		s = strings.ReplaceAll(s, ".", "")
	case decimal.MatchString(s):
		s = strings.ReplaceAll(s, ",", ".")
	default:
		return nil, nil
	}
	n, _ = new(big.Rat).SetString(s)
	return n, nil
}

// normalizeInput strips control sequences, converts full-width characters to their normal width and collapses
// whitespace. It returns "" if the input is longer than maxInput.
func normalizeInput(input string) string {
	if len(input) > maxInput {
		return ""
	}
	return strings.Join(strings.FieldsFunc(width.Fold.String(plain.Text(input)), words.IsSpace), " ")
}

// invalidInputError returns an error that consists of the quoted input followed by the cause.
func invalidInputError(input string, cause *lang.Phrase) error {
	return lang.New("%s %s", fmt.Sprintf("%.*q", maxShown, normalizeInput(input[:min(len(input), maxInput)])), cause)
}
