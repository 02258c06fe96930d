package lang

import (
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// untranslated lists the code that is deliberately English-only, grouped by reason. Each name is a directory or file
// under sshfront, or a declaration in the form package.name.
var untranslated = map[string]string{
	"for the log": `keyboard.go keychoice.go memory.go output.go resume.go server.go
		sshfront.dropSilent sshfront.dropStuckWrite sshfront.dropStuckClose sshfront.dropNoSession sshfront.dropTooManyRekeys sshfront.dropTooManyRequests
		sshfront.dropOverBudget sshfront.drop exec.errStopping exec.runAdmin exec.end host.RecordClaim host.EndReason delivery.ErrAccessDenied
		host.Apply admission.LogReason host.LogTurnedAway host.turnedAwayForPersonsKey host.WrongCode
		cmdsession.End cmdsession.Open cmdsession.Keep terminal/session/phase.go session.handleResult
		session.endForFailover session.reconcileSeat session.promptForCode session.switchIdentity session.suspend chat/calls/tap`,
	"sent before the client's language is known": "limit/gate handshake.go refuse.go sshfront.acceptChannel",
	"read by programs": `bot bot/client reconnect bot/examples/irc bot/examples/remind slash.OfferRefusal host.NoMajority
		chat/record/event.go exec.eventCutOff exec.printNotice exec.formatTimeAndText exec.markEdit exec.who exec.rooms
		terminal/resume/decode.go resume.requestResume resume.readFrame resume.In push.Do`,
	"for operators and programmers": `config.go host.Validate push.Report chathistory.errMemoryOnly chat.nonMemberAuditFunc chat.Invite plain.readUTF8
		plain.UnreadableSecret text/nick/makehan.go
		chat/pubkey/authorityline.go chat/pubkey/keytype.go chat/pubkey/named.go chat/pubkey/pair.go chat/pubkey/parse.go chat/pubkey/pubkey.go`,
	"the command line of moniker is English":   "chat.Command chat.readLine",
	"the terminal cannot show Chinese":         "session.rejectNonUTF8Line session.notUTF8",
	"translated as a duration or a time":       "text/render/format.go",
	"keys, input and keywords, but not output": "text/lang amount.numberWords amount.foreverWords amount.termPattern text/markup/code.go keycode.Proof",
	"shell commands":                           "exec.helpExamples",
}

var prose = regexp.MustCompile(`(^|[^%\w])[A-Za-z]{2,}[,.:]? [a-z]{2,}\b|^[,.;:]? \(?[a-z]{2,}|^[A-Za-z]{2,} $|%[sdqv] [a-z]{2,}|[a-z]{2,} %[sdqv]`)

// isLogPanicOrComparison reports whether node is a log call, a panic or a comparison. Strings in these are never
// shown to users.
func isLogPanicOrComparison(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.CallExpr:
		qualifier, name := calleeName(n)
		return slices.Contains([]string{"Debug", "Info", "Warn", "Error", "panic"}, name) ||
			qualifier == "strings" && slices.Contains([]string{"Contains", "HasPrefix", "HasSuffix", "CutPrefix", "TrimPrefix"}, name)
	case *ast.BinaryExpr:
		return n.Op == token.EQL || n.Op == token.NEQ
	}
	return false
}

// findUntranslatedLiterals returns the string literals in decl that look like English prose but are not translated.
func (s *sourcePackage) findUntranslatedLiterals(decl ast.Node, translated map[ast.Node]bool) (found []*ast.BasicLit) {
	ast.Inspect(decl, func(node ast.Node) bool {
		if c, ok := node.(*ast.CaseClause); ok {
			for _, value := range c.List {
				translated[value] = true
			}
		}
		if translated[node] || isLogPanicOrComparison(node) {
			return false
		}
		if literal, ok := node.(*ast.BasicLit); ok {
			if text, _ := s.evalStringConstant(literal); prose.MatchString(text) {
				found = append(found, literal)
			}
		}
		return true
	})
	return found
}

// translatedNodes returns the package's translatable expressions and the values of the constants that they refer to.
func (s *sourcePackage) translatedNodes() map[ast.Node]bool {
	all := map[ast.Node]bool{}
	var add func(ast.Node)
	add = func(text ast.Node) {
		all[text] = true
		for node := range ast.Preorder(text) {
			if name, ok := node.(*ast.Ident); ok {
				add(s.constants[name.Name])
			}
		}
	}
	for text := range s.texts {
		add(text)
	}
	return all
}

func TestAllUserFacingStringsUseCatalog(t *testing.T) {
	needed := map[string]bool{}
	for _, names := range untranslated {
		for name := range strings.FieldsSeq(names) {
			needed[name] = false
		}
	}
	for _, s := range loadSourcePackages(t) {
		if !strings.HasPrefix(s.dir, "sshfront") && s.dir != "cmd/moniker/client/chat" { // the other subcommands are for operators and are not translated
			continue
		}
		translated := s.translatedNodes()
		check := func(name string, decl ast.Node) {
			for _, literal := range s.findUntranslatedLiterals(decl, translated) {
				at := fileSet.Position(literal.Pos())
				file := strings.TrimPrefix(at.Filename, "../../../")
				names := []string{path.Base(s.dir) + "." + name, strings.TrimPrefix(file, "sshfront/"), strings.TrimPrefix(s.dir, "sshfront/")}
				if i := slices.IndexFunc(names, func(name string) bool { _, is := needed[name]; return is }); i >= 0 {
					needed[names[i]] = true
				} else {
					t.Errorf("%s:%d: %s does not translate %s", file, at.Line, name, literal.Value)
				}
			}
		}
		for _, file := range s.files {
			for _, decl := range file.Decls {
				switch d := decl.(type) {
				case *ast.FuncDecl:
					check(d.Name.Name, d)
				case *ast.GenDecl:
					for _, spec := range d.Specs {
						if v, ok := spec.(*ast.ValueSpec); ok {
							check(v.Names[0].Name, v)
						}
					}
				}
			}
		}
	}
	for name, is := range needed {
		if !is {
			t.Errorf("%s needs no exception", name)
		}
	}
}
