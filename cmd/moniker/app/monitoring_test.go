package app

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/cmd/moniker/node/config"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// scrapeNewNode starts a node and returns its /metrics page. A real node is needed because several components
// register metrics.
func scrapeNewNode(t *testing.T) string {
	t.Helper()
	c := config.Config{Dir: t.TempDir(), Name: "n1", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Metrics: ports.FreeAddr(t), Init: true}
	out, _ := startNode(t, c)
	out.Await(t, "n1 is ready")
	return httpGet(t, "http://"+c.Metrics+"/metrics")
}

// readPackagingFile returns the contents of a file whose path is relative to cmd/moniker/package.
func readPackagingFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../package/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func runPromtool(t *testing.T, stdin string, args ...string) rig.Result {
	t.Helper()
	rig.RequireTools(t, "promtool")
	cmd := exec.Command("promtool", args...)
	cmd.Stdin = strings.NewReader(stdin)
	return rig.Run(t, cmd, 2*time.Minute)
}

func TestAlertRulesAndDashboardUseOnlyMetricsThatExist(t *testing.T) {
	t.Parallel()
	scrape := scrapeNewNode(t)
	for _, file := range []string{"alerts.yml", "grafana.json"} {
		names := regexp.MustCompile(`\b(?:moniker|process|go)_\w+`).FindAllString(readPackagingFile(t, file), -1)
		slices.Sort(names)
		names = slices.Compact(names)
		if len(names) < 10 {
			t.Errorf("%s has only %d metrics", file, len(names))
		}
		for _, name := range names {
			if !strings.Contains(scrape, "\n"+name+" ") && !strings.Contains(scrape, "\n"+name+"{") {
				t.Errorf("%s asks for %s, which does not exist", file, name)
			}
		}
	}
}

func TestMetricsFollowPrometheusConventions(t *testing.T) {
	t.Parallel()
	runPromtool(t, scrapeNewNode(t), "check", "metrics").Want(t, 0)
}

func TestAlertRulesPassTheirTests(t *testing.T) {
	t.Parallel()
	rules, tests := readPackagingFile(t, "alerts.yml"), readPackagingFile(t, "alerts_test.yml")
	for _, rule := range strings.Split(rules, "- alert: ")[1:] {
		name, _, _ := strings.Cut(rule, "\n")
		if !strings.Contains(tests, `alertname="`+name+`"`) {
			t.Errorf("%s fires in no test", name)
		}
	}
	runPromtool(t, "", "test", "rules", "../package/alerts_test.yml").Want(t, 0)
}

func TestEveryAlertHasSummaryAndRunbookSection(t *testing.T) {
	annotations := regexp.MustCompile(`summary: .+\n +description: .+\n +runbook: (\w+\.md)#(.+)\n`)
	for _, rule := range strings.Split(readPackagingFile(t, "alerts.yml"), "- alert: ")[1:] {
		m := annotations.FindStringSubmatch(rule)
		if m == nil {
			t.Errorf("annotations are missing in %s", rule)
			continue
		}
		if heading := "# " + strings.ReplaceAll(m[2], "-", " ") + "\n"; !strings.Contains(strings.ToLower(readPackagingFile(t, "../../../docs/"+m[1])), heading) {
			t.Errorf("%s has no section %s", m[1], m[2])
		}
	}
}
