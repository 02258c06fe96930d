package slash

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"moniker/fsm/profile"
	"moniker/sshfront/text/lang"
	"moniker/test/support/doctable"
)

func TestReferenceListsEveryCommandKeyAndPreference(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	c := w.newCall("alice")
	english := doctable.Page{Path: "../../docs/commands.md"}
	english.Want(t, "commands", "command | what it does", commandRows(c))
	english.Want(t, "keys", "key | what it does", keyRows(c))
	english.Want(t, "preferences", "preference | values | by default", preferenceRows(c))

	c.Lang = lang.Chinese
	chinese := doctable.Page{Path: "../../docs/commands.zh.md"}
	chinese.Want(t, "commands", "命令 | 作用", commandRows(c))
	chinese.Want(t, "keys", "按键 | 作用", keyRows(c))
	chinese.Want(t, "preferences", "偏好设置 | 取值 | 默认效果", preferenceRows(c))
}

func commandRows(c Call) (rows []string) {
	for _, cmd := range Commands() {
		usage := strings.ReplaceAll(c.Lang.Lookup(cmd.Usage), "|", `\|`)
		head := strings.TrimSpace(fmt.Sprintf("`/%s` %s", cmd.Name, usage))
		rows = append(rows, head+" | "+firstSentence(expandSettings(c, c.Lang.Lookup(cmd.Help))))
	}
	return rows
}

func keyRows(c Call) (rows []string) {
	for _, k := range keyBindings(c) {
		rows = append(rows, k.key+" | "+k.does)
	}
	return rows
}

func preferenceRows(c Call) (rows []string) {
	for _, d := range profile.Definitions() {
		var values []string
		for _, value := range allowedValues(d) {
			if value == d.Default {
				value = "**" + value + "**"
			}
			values = append(values, value)
		}
		if values == nil {
			values = []string{"…"}
		}
		effect := strings.NewReplacer("`", "", "*", "").Replace(describeSettingValue(c, d, d.Default))
		rows = append(rows, fmt.Sprintf("`%s` | %s | %s", d.Name, strings.Join(values, ", "), effect))
	}
	return rows
}

func firstSentence(text string) string {
	return regexp.MustCompile(`\. |。`).Split(text, 2)[0]
}
