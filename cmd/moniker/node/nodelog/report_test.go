package nodelog

import (
	"bytes"
	"encoding/json"
	"errors"
	"net"
	"strconv"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/test/support/cmdtest"
)

func TestLoggedHintSeparatesCommandsWithSemicolons(t *testing.T) {
	line := string(Style{json: true}.formatExitError(cli.Failf("On another\nnode:\n  moniker a\n  moniker b\nThen wait.", "damaged.")))
	if !strings.Contains(line, `"On another node: moniker a; moniker b; Then wait."`) {
		t.Errorf("logged %s", line)
	}
}

func TestLostLinesAreReportedInJSON(t *testing.T) {
	cmdtest.WantJSONLog(t, string(Style{json: true}.formatLostLines(3)), "warn 3 lines lost here")
}

func TestClientsCannotForgeLogLinesOrFields(t *testing.T) {
	const lines, fields = "a\n2030-01-01T00:00:00.000Z [ERROR] n1: \x1b[2J", `b\" from=192.0.2.9:1 x="`
	write := func(style Style) string {
		var out strings.Builder
		from := &net.TCPAddr{IP: net.IPv6loopback, Port: 22}
		style.newLogger(&out).Named("ssh").Info("said "+lines, "from", from, "why", errors.New(lines), "name", fields, "n", 7)
		return out.String()
	}
	want := ` [INFO]  n1.ssh: said ` + strings.Trim(strconv.Quote(lines), `"`) + `: from=[::1]:22 why=` + strconv.Quote(lines) + " name=" + strconv.Quote(fields) + " n=7\n"
	if got := write(Style{name: "n1"}); !strings.HasSuffix(got, want) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	var line map[string]any
	got := write(Style{name: "n1", json: true})
	if err := json.Unmarshal([]byte(got), &line); err != nil || line["from"] != "[::1]:22" || line["why"] != lines ||
		line["name"] != fields || line["n"] != 7.0 || line["@module"] != "n1.ssh" {
		t.Errorf("%v in %s", err, got)
	}
}

func TestLogSupportsJSONFormat(t *testing.T) {
	var out bytes.Buffer
	Style{name: "n1", json: true}.newLogger(&out).Named("ssh").Info("joined", "name", "\"al\nice\"")
	var line map[string]any
	if err := json.Unmarshal(out.Bytes(), &line); err != nil || strings.Count(out.String(), "\n") != 1 ||
		line["name"] != "\"al\nice\"" || line["@module"] != "n1.ssh" {
		t.Errorf("%v in %s", err, out.String())
	}
}
