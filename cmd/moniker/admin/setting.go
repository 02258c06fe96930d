package admin

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/amount"
	"moniker/sshfront/render"
)

// settingJSON is a setting. Its values are strings that `setting set` accepts.
type settingJSON struct {
	Name    setting.Name `json:"name"`
	Value   string       `json:"value"`
	Default string       `json:"default"`
	Min     string       `json:"min"`
	Max     string       `json:"max"`
	Help    string       `json:"help"`
	By      text         `json:"set_by"`
	At      stamp        `json:"set_at"`
}

func (c *call) settingCommand() *cobra.Command {
	return cli.Group("setting", "durations and limits of the cluster",
		queryCommand("list", "list all settings", c.settingList),
		queryCommand("get NAME", "print the value of a setting", c.settingGet),
		c.asking(cli.Command("set NAME VALUE", "change a setting; deadlines that are running stay as they are", c.settingSet)))
}

// settings returns the settings that the cluster's feature level has.
func (c *call) settings(cmd *cobra.Command) ([]settingJSON, error) {
	var level uint64
	values := map[setting.Name]int64{}
	rows := map[setting.Name]setting.Row{}
	err := c.read(cmd.Context(), func(s *fsm.State) {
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
			Name: d.Name, Value: in(values[d.Name]), Default: in(d.Default), Min: in(d.Min), Max: in(d.Max),
			Help: d.Help, By: text(rows[d.Name].By), At: stamp(rows[d.Name].Wall),
		})
	}
	return all, nil
}

func (c *call) settingList(cmd *cobra.Command, _ []string) error {
	all, err := c.settings(cmd)
	if err != nil {
		return err
	}
	return showList(c, all, []column[settingJSON]{
		{title: "SETTING", cell: func(s settingJSON) string { return string(s.Name) }},
		{title: "VALUE", right: true, cell: func(s settingJSON) string { return s.Value }},
		{title: "DEFAULT", right: true, cell: func(s settingJSON) string { return s.Default }},
		{title: "WHAT", cut: true, cell: func(s settingJSON) string { return s.Help }},
	})
}

func (c *call) settingGet(cmd *cobra.Command, args []string) error {
	name := args[0]
	d, err := findSetting(name)
	if err != nil {
		return err
	}
	all, err := c.settings(cmd)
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
	return refusal(fsm.Answer{Code: fsm.NeedsLevel, Refusal: &fsm.Refusal{Limit: int64(d.Level)}}, name)
}

func (c *call) settingSet(cmd *cobra.Command, args []string) error {
	name, typed := args[0], args[1]
	d, err := findSetting(name)
	if err != nil {
		return err
	}
	value, err := parseSetting(d, typed)
	if err != nil {
		return &cli.Error{Exit: cli.Usage, What: err.Error() + ".", Do: settingRange(d)}
	}
	if err := c.changeBlind(cmd.Context()); err != nil {
		return err
	}
	if isRetention(d) {
		return c.setRetention(cmd.Context(), d, value)
	}
	beyond, erases := int64(0), false
	c.node.View(func(s *fsm.State) { beyond, erases = beyondMemoryLimit(s, d.Name, value) })
	if err := c.propose(cmd.Context(), fsm.SetSetting{Name: d.Name, Value: value, By: c.Who}, name); err != nil {
		return err
	}
	if erases {
		fmt.Fprintf(c.Stderr, "%s is %s. The cluster has no archive yet, so that erases about %s.\n", name, describeSetting(d, value), render.Plural(int(beyond), "message"))
	} else if typed != setting.Format(d.Unit, value) && !c.json {
		fmt.Fprintf(c.Stderr, "%s is %s.\n", name, describeSetting(d, value))
	}
	if d.Name == setting.Allowlist {
		c.warnIfAllowlistEmpty()
	}
	return nil
}

// settingRange returns a sentence about the values that `setting set` accepts.
func settingRange(d setting.Definition) string {
	least, most := setting.Format(d.Unit, d.Min), setting.Format(d.Unit, d.Max)
	switch d.Name {
	case setting.RetentionAge:
		least = strings.ReplaceAll(exactSpan(fsm.MinKeeps), " ", "")
	case setting.RetentionBytes:
		least = setting.Format(d.Unit, minRetentionBytes)
	}
	if isRetention(d) {
		most += ", or 0 for no limit"
	}
	return fmt.Sprintf("%s is between %s and %s.", d.Name, least, most)
}

func isRetention(d setting.Definition) bool {
	return d.Name == setting.RetentionAge || d.Name == setting.RetentionBytes
}

func isSwitch(d setting.Definition) bool { return d.Min == 0 && d.Max == 1 }

func isSize(d setting.Definition) bool { return strings.HasSuffix(string(d.Name), ".bytes") }

// parseSetting reads a value in the unit of its setting. The state machine checks the range.
func parseSetting(d setting.Definition, typed string) (int64, error) {
	switch n, notNumber := amount.Number(typed); {
	case d.Name == setting.RetentionAge:
		age, err := amount.Age(typed)
		if age == amount.Forever {
			return 0, nil
		}
		return age.Microseconds(), err
	case d.Unit == setting.Span:
		span, err := amount.Span(typed)
		return span.Microseconds(), err
	case isSize(d):
		return amount.Size(typed)
	case !isSwitch(d) || notNumber == nil:
		return n, notNumber
	}
	on, err := amount.Switch(typed)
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

// describeSetting returns a value with its unit, for the answer that repeats it.
func describeSetting(d setting.Definition, value int64) string {
	switch {
	case value == 0 && isRetention(d):
		return "0, which is no limit"
	case d.Unit == setting.Span:
		return exactSpan(id.Duration(value))
	case isSize(d):
		return render.Thousands(value) + " bytes"
	case isSwitch(d) && value == 1:
		return "on (1)"
	case isSwitch(d):
		return "off (0)"
	}
	return render.Thousands(value)
}

// findSetting returns the definition of a setting. The error suggests settings whose last
// part is name.
func findSetting(name string) (setting.Definition, error) {
	if d, ok := setting.Define(setting.Name(name)); ok {
		return d, nil
	}
	var near []string
	for _, d := range setting.Definitions() {
		if strings.HasSuffix(string(d.Name), "."+name) {
			near = append(near, string(d.Name))
		}
	}
	do := "To list all settings: moniker admin setting list"
	if len(near) > 0 {
		do = "Did you mean " + strings.Join(near, ", ") + "?"
	}
	return setting.Definition{}, cli.Failf(do, "there is no setting %s.", name)
}
