package view

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/fsm/id"
)

var nodeIDPattern = regexp.MustCompile(`SHA256:[A-Za-z0-9+/]{43}`)

// SetStoredNames sets the persisted node names that NameOf falls back to, because the state may be empty until there
// is a leader. The caller must not modify the map afterwards.
func (v *View) SetStoredNames(names map[id.Node]string) { v.storedNames.Store(&names) }

// NameOf returns the name of a node, or its id if this node does not know the name.
func (v *View) NameOf(node id.Node) string {
	if m, ok := v.Member(node); ok {
		return m.Name
	}
	if stored := v.storedNames.Load(); stored != nil && (*stored)[node] != "" {
		return (*stored)[node]
	}
	return string(node)
}

// LoggerWithNodeNames returns a logger that replaces node ids and raft server addresses with node names. It leaves
// the value of the key "id" unchanged.
func (v *View) LoggerWithNodeNames(to hclog.Logger) hclog.Logger {
	return base.FilterLog(to, func(l *base.LogLine) bool {
		if l.Level < to.GetLevel() {
			return false
		}
		l.Text = v.replaceIDsWithNames(l.Text)
		for i := 1; i < len(l.Args); i += 2 {
			if l.Args[i-1] != "id" {
				l.Args[i] = v.substituteNamesInArg(l.Args[i])
			}
		}
		return true
	})
}

// substituteNamesInArg returns a log argument with node ids and raft server addresses replaced by node names.
func (v *View) substituteNamesInArg(value any) any {
	switch value := value.(type) {
	case raft.Server:
		return v.NameOf(id.Node(value.ID))
	case raft.ServerAddress:
		for _, s := range v.Servers() {
			if s.Address == value {
				return v.NameOf(id.Node(s.ID))
			}
		}
	case hclog.Format:
		return v.replaceIDsWithNames(fmt.Sprintf(value[0].(string), value[1:]...))
	case string, error, id.Node, raft.ServerID:
		return v.replaceIDsWithNames(fmt.Sprint(value))
	}
	return value
}

func (v *View) replaceIDsWithNames(text string) string {
	if !strings.Contains(text, "SHA256:") {
		return text
	}
	return nodeIDPattern.ReplaceAllStringFunc(text, func(node string) string { return v.NameOf(id.Node(node)) })
}
