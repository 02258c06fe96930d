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

var nodeID = regexp.MustCompile(`SHA256:[A-Za-z0-9+/]{43}`)

// SetStoredNames gives NameOf the names that an earlier process knew, because the state may be empty
// until there is a leader. The caller must not change them afterwards.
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

// NamingLog returns a logger that writes the names of nodes in place of their ids, and of the addresses by
// which raft names them. The value of the key "id" stays.
func (v *View) NamingLog(to hclog.Logger) hclog.Logger {
	return base.FilterLog(to, func(l *base.LogLine) bool {
		if l.Level < to.GetLevel() {
			return false
		}
		l.Text = v.withNames(l.Text)
		for i := 1; i < len(l.Args); i += 2 {
			if l.Args[i-1] != "id" {
				l.Args[i] = v.named(l.Args[i])
			}
		}
		return true
	})
}

// named returns a value of a line with names in it.
func (v *View) named(value any) any {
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
		return v.withNames(fmt.Sprintf(value[0].(string), value[1:]...))
	case string, error, id.Node, raft.ServerID:
		return v.withNames(fmt.Sprint(value))
	}
	return value
}

func (v *View) withNames(text string) string {
	if !strings.Contains(text, "SHA256:") {
		return text
	}
	return nodeID.ReplaceAllStringFunc(text, func(node string) string { return v.NameOf(id.Node(node)) })
}
