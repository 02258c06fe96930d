package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// prometheus is the address of a real Prometheus.
type prometheus string

func readRepoFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// startPrometheus starts Prometheus with the configuration from the manual and the alerting rules that ship with
// moniker. It overrides only the targets, the intervals and the waiting times.
func startPrometheus(t *testing.T, d *demoCluster, targets []string) prometheus {
	t.Helper()
	rig.RequireTools(t, "prometheus")
	_, config, _ := strings.Cut(readRepoFile(t, "docs/install.md"), "```yaml\nrule_files")
	config, _, _ = strings.Cut(config, "```")
	config = strings.NewReplacer("15s", "1s", "chat1:7202", targets[0], "chat2:7202", targets[1], "chat3:7202", targets[2]).Replace(config)
	for name, text := range map[string]string{
		"prometheus.yml": "global: {evaluation_interval: 500ms}\nrule_files" + config,
		"alerts.yml":     regexp.MustCompile(`(?m)^( +for:) \w+$`).ReplaceAllString(readRepoFile(t, "cmd/moniker/package/alerts.yml"), "$1 500ms"),
	} {
		if err := os.WriteFile(filepath.Join(d.base, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	addr := ports.FreeAddr(t)
	d.launch(t, "prometheus", "--config.file", filepath.Join(d.base, "prometheus.yml"),
		"--storage.tsdb.path", filepath.Join(d.base, "tsdb"), "--web.listen-address", addr)
	return prometheus(addr)
}

type sample struct {
	Metric map[string]string
	Value  [2]any // the time, and the value as a string
}

// query returns the result of an instant query.
func (p prometheus) query(expr string) ([]sample, error) {
	answer, err := http.PostForm("http://"+string(p)+"/api/v1/query", url.Values{"query": {strings.ReplaceAll(expr, "$job", "moniker")}})
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", expr, answer.Status)
	}
	var body struct{ Data struct{ Result []sample } }
	err = json.NewDecoder(answer.Body).Decode(&body)
	return body.Data.Result, err
}

// await waits until the results of a query, formatted by the format function, match a pattern.
func (p prometheus) await(t *testing.T, expr, pattern string, format func(sample) string) {
	t.Helper()
	var got []string
	var err error
	want := regexp.MustCompile("^(" + pattern + ")$")
	if !rig.WaitUntilWithInterval(waitTimeout, 100*time.Millisecond, func() bool {
		var samples []sample
		samples, err = p.query(expr)
		got = nil
		for _, s := range samples {
			got = append(got, format(s))
		}
		slices.Sort(got)
		return err == nil && want.MatchString(strings.Join(got, ", "))
	}) {
		t.Fatalf("%s gives %q (%v), want %s", expr, got, err, pattern)
	}
}

// awaitAlerts waits until exactly the given alerts are firing. It ignores alerts that depend on the test machine.
func (p prometheus) awaitAlerts(t *testing.T, want ...string) {
	t.Helper()
	const firing = `ALERTS{alertstate="firing", alertname!~"MonikerDiskAlmostFull|MonikerSlow.*|Moniker.*Flapping"}`
	p.await(t, firing, strings.Join(want, ", "), func(s sample) string {
		return strings.TrimSpace(strings.TrimPrefix(s.Metric["alertname"], "Moniker") + " " + s.Metric["instance"])
	})
}

// panel is a panel of the Grafana dashboard.
type panel struct {
	Title   string
	Targets []struct {
		Expr    string
		Instant bool
	}
	Options     struct{ TextMode string }
	FieldConfig struct {
		Defaults struct {
			Mappings []struct {
				Options map[string]struct{ Text string }
			}
			Thresholds struct {
				Steps []struct {
					Color string
					Value *float64 // the threshold; nil for the first step, which has no lower bound
				}
			}
		}
	}
}

// formatSample returns the text that the panel displays for a sample, followed by its colour if the panel has
// thresholds.
func (p panel) formatSample(s sample) string {
	text, color := fmt.Sprint(s.Value[1]), ""
	value, _ := strconv.ParseFloat(text, 64)
	for _, step := range p.FieldConfig.Defaults.Thresholds.Steps {
		if step.Value == nil || value >= *step.Value {
			color = " " + step.Color
		}
	}
	for _, m := range p.FieldConfig.Defaults.Mappings {
		if mapped, ok := m.Options[text]; ok {
			text = mapped.Text
		}
	}
	if p.Options.TextMode == "name" {
		text = s.Metric["instance"]
	}
	return text + color
}

// awaitPanels waits until each Grafana panel named in want would display text that matches the panel's pattern. It
// fails the test if any dashboard query is invalid.
func (p prometheus) awaitPanels(t *testing.T, want map[string]string) {
	t.Helper()
	var dashboard struct{ Panels []panel }
	if err := json.Unmarshal([]byte(readRepoFile(t, "cmd/moniker/package/grafana.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, panel := range dashboard.Panels {
		if pattern, ok := want[panel.Title]; ok {
			p.await(t, panel.Targets[0].Expr, pattern, panel.formatSample)
			delete(want, panel.Title)
		}
		for _, q := range panel.Targets {
			if _, err := p.query(q.Expr); err != nil {
				t.Error(err)
			}
			if isTile := len(panel.FieldConfig.Defaults.Thresholds.Steps) > 0; isTile && !q.Instant {
				t.Errorf("the query of %q is not instant, so Grafana shows the last value of series that have ended", panel.Title)
			}
		}
	}
	if len(want) > 0 {
		t.Errorf("the dashboard lacks %v", want)
	}
}

func TestPrometheusAlertsOnDeadNodes(t *testing.T) {
	d := prepareDemo(t)
	targets := []string{ports.FreeAddr(t), ports.FreeAddr(t), ports.FreeAddr(t)}
	slices.Sort(targets)
	p := startPrometheus(t, d, targets)
	d.port = ports.Free(t)
	for i, name := range nodeNames() {
		d.node(name).Flags = []string{"--metrics", targets[i], "--backup-dir", "off"}
	}
	d.node("n1").Start(t, "--init")
	d.node("n2").Start(t, d.joinFlags(t, "n1")...)
	d.node("n3").Start(t, d.joinFlags(t, "n1")...)
	p.await(t, "min(moniker_voters_up)", "3", panel{}.formatSample)
	p.awaitPanels(t, map[string]string{
		"Leader": `127\S+ green`, "Nodes that serve": "3 green", "Voters down": "0 green", "Lag": `\S+ green`, "Age of the last backup": "none red",
	})
	p.awaitAlerts(t, "BackupOld")
	d.mustAdmin(t, "n3", "backup")
	p.awaitPanels(t, map[string]string{"Age of the last backup": `\S+ green`})
	p.awaitAlerts(t)

	d.kill(t, "n3", syscall.SIGKILL)
	p.awaitAlerts(t, "NodeDown "+targets[2], "VoterUnreachable")
	d.mustAdmin(t, "n2", "status", "--check")
	d.runAdmin(t, "n2", "status", "--strict").Want(t, 6, "n3 is unreachable")

	d.kill(t, "n2", syscall.SIGKILL)
	p.awaitAlerts(t, "NoLeader", "NoMajority", "NodeDown "+targets[1], "NodeDown "+targets[2], "NodeNotServing "+targets[0], "VoterUnreachable")
	p.awaitPanels(t, map[string]string{
		"Leader": "none red", "Nodes that serve": "0 red", "Voters up": "1 text", "Voters down": "2 red", "Lag": "unknown red",
		"State of each node": "down, down, (read-only|waiting|lost)",
	})

	d.node("n2").Relaunch(t)
	d.restartNode(t, "n3")
	p.awaitAlerts(t)
}
