package admin

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
)

// settingJSON describes a cluster setting in JSON output. Its values are formatted as strings that `setting set`
// accepts.
type settingJSON struct {
	Name    setting.Name `json:"name"`
	Value   string       `json:"value"`
	Default string       `json:"default"`
	Min     string       `json:"min"`
	Max     string       `json:"max"`
	Help    string       `json:"help"`
	By      nullString   `json:"set_by"`
	At      timestamp    `json:"set_at"`
}

func (c *call) settingCommand() *cobra.Command {
	return cli.Group("setting", "show and change the cluster's settings",
		queryCommand("list", "list all settings", c.runSettingList),
		queryCommand("get NAME", "print the value of a setting", c.runSettingGet),
		c.withYesFlag(cli.Command("set NAME VALUE", "change a setting; existing deadlines do not move", c.runSettingSet)))
}

// readSettings returns the settings that are available at the cluster's feature level.
func (c *call) readSettings(cmd *cobra.Command) ([]settingJSON, error) {
	var level uint64
	values := map[setting.Name]int64{}
	rows := map[setting.Name]setting.Row{}
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		level = s.Level()
		for _, d := range setting.Definitions() {
			values[d.Name] = s.Settings().Get(d.Name)
		}
		for _, r := range s.Settings().Rows() {
			rows[r.Name] = r
		}
	})
	if err != nil {
		return nil, err
	}
	all := make([]settingJSON, 0, len(values))
	for _, d := range setting.Definitions() {
		if d.Level > level {
			continue
		}
		in := func(v int64) string { return formatSetting(d, v) }
		all = append(all, settingJSON{
			Name: d.Name, Value: in(values[d.Name]), Default: in(d.DefaultAt(level)), Min: in(d.Min), Max: in(d.Max),
			Help: d.Help, By: nullString(rows[d.Name].By), At: timestamp(rows[d.Name].Wall),
		})
	}
	return all, nil
}

func (c *call) runSettingList(cmd *cobra.Command, _ []string) error {
	all, err := c.readSettings(cmd)
	if err != nil {
		return err
	}
	return c.showList(all, []column[settingJSON]{
		{title: "SETTING", cell: func(s settingJSON) string { return string(s.Name) }},
		{title: "VALUE", right: true, cell: func(s settingJSON) string { return s.Value }},
		{title: "DEFAULT", right: true, cell: func(s settingJSON) string { return s.Default }},
		{title: "WHAT", cut: true, cell: func(s settingJSON) string { return s.Help }},
	})
}

func (c *call) runSettingGet(cmd *cobra.Command, args []string) error {
	name := args[0]
	d, err := findSetting(name)
	if err != nil {
		return err
	}
	all, err := c.readSettings(cmd)
	if err != nil {
		return err
	}
	for _, s := range all {
		if string(s.Name) != name {
			continue
		}
		if c.json {
			return c.showJSON(s)
		}
		fmt.Fprintln(c.Stdout, s.Value)
		return nil
	}
	if c.sawOldData {
		return c.oldDataError(cmd.Context())
	}
	return answerToError(fsm.Answer{Code: fsm.NeedsLevel, Refusal: &fsm.Refusal{Limit: int64(d.Level)}}, name)
}

func (c *call) runSettingSet(cmd *cobra.Command, args []string) error {
	name, arg := args[0], args[1]
	d, err := findSetting(name)
	if err != nil {
		return err
	}
	value, err := parseSetting(d, arg)
	if err != nil {
		return &cli.Error{Exit: cli.Usage, What: err.Error() + ".", Do: describeSettingRange(d)}
	}
	if err := c.beginAuditedChange(cmd.Context()); err != nil {
		return err
	}
	if isRetentionSetting(d) {
		return c.setRetention(cmd.Context(), d, value)
	}
	if d.Name == setting.Allowlist {
		err = c.setAllowlist(cmd.Context(), value)
	} else {
		err = c.propose(cmd.Context(), fsm.SetSetting{Name: d.Name, Value: value, By: c.Who}, name)
	}
	if err != nil {
		return err
	}
	if arg != setting.Format(d.Unit, value) && !c.json {
		fmt.Fprintf(c.Stderr, "%s is %s.\n", name, describeSetting(d, value))
	}
	switch {
	case d.Name == setting.Allowlist:
		c.warnIfAllowlistEmpty()
	case d.Name == setting.Guests && value == 1 && fsm.QuerySetting(c.node.View, setting.Allowlist) == 1:
		fmt.Fprintln(c.Stderr, "The allowlist is on, and keeps guests out. To admit guests and any key: moniker admin setting set allowlist 0")
	}
	return nil
}

// describeSettingRange returns a sentence about the values that `setting set` accepts.
func describeSettingRange(d setting.Definition) string {
	lowest, highest := setting.Format(d.Unit, d.Min), setting.Format(d.Unit, d.Max)
	switch d.Name {
	case setting.RetentionAge:
		lowest = strings.ReplaceAll(formatExactDuration(fsm.MinRetention), " ", "")
	case setting.RetentionBytes:
		lowest = setting.Format(d.Unit, minRetentionBytes)
	}
	if isRetentionSetting(d) {
		highest += ", or 0 for no limit"
	}
	return fmt.Sprintf("%s is between %s and %s.", d.Name, lowest, highest)
}

func isRetentionSetting(d setting.Definition) bool {
	return d.Name == setting.RetentionAge || d.Name == setting.RetentionBytes
}

func isBoolSetting(d setting.Definition) bool { return d.Min == 0 && d.Max == 1 }

func isSizeSetting(d setting.Definition) bool { return strings.HasSuffix(string(d.Name), ".bytes") }

// parseSetting parses a value in the unit of its setting. The range check is left to the state machine.
func parseSetting(d setting.Definition, arg string) (int64, error) {
	switch n, notNumber := amount.Number(arg); {
	case d.Name == setting.RetentionAge:
		age, err := amount.Age(arg)
		if age == amount.Forever {
			return 0, nil
		}
		return int64(fsmtime.FromDuration(age)), err
	case d.Unit == setting.Span:
		span, err := amount.Span(arg)
		return int64(fsmtime.FromDuration(span)), err
	case isSizeSetting(d):
		return amount.Size(arg)
	case !isBoolSetting(d) || notNumber == nil:
		return n, notNumber
	}
	on, err := amount.Switch(arg)
	if on {
		return 1, nil
	}
	return 0, err
}

// formatSetting returns a value in a form that parseSetting accepts.
func formatSetting(d setting.Definition, value int64) string {
	formatted := setting.Format(d.Unit, value)
	if d.Name == setting.RetentionAge && amount.MayMeanMonths(formatted) {
		return formatted + "0s"
	}
	return formatted
}

// describeSetting formats a value with its unit, for the message that confirms a change.
func describeSetting(d setting.Definition, value int64) string {
	switch {
	case value == 0 && isRetentionSetting(d):
		return "0, which is no limit"
	case d.Unit == setting.Span:
		return formatExactDuration(id.Duration(value))
	case isSizeSetting(d):
		return render.Thousands(value) + " bytes"
	case isBoolSetting(d) && value == 1:
		return "on (1)"
	case isBoolSetting(d):
		return "off (0)"
	}
	return render.Thousands(value)
}

// findSetting returns the definition of a setting. If there is no such setting, the error suggests settings whose
// dotted names end with the given name.
func findSetting(name string) (setting.Definition, error) {
	if d, ok := setting.Define(setting.Name(name)); ok {
		return d, nil
	}
	var suggestions []string
	for _, d := range setting.Definitions() {
		if strings.HasSuffix(string(d.Name), "."+name) {
			suggestions = append(suggestions, string(d.Name))
		}
	}
	hint := "To list all settings: moniker admin setting list"
	if len(suggestions) > 0 {
		hint = "Did you mean " + strings.Join(suggestions, ", ") + "?"
	}
	return setting.Definition{}, cli.Failf(hint, "there is no setting %s.", name)
}
