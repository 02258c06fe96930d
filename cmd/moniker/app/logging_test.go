package app

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/cmdtest"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
	"moniker/transport"
)

// busyAddress returns an address that is in use until the test ends.
func busyAddress(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

func readLog(t *testing.T, dir string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, datadir.LogFile))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func lastLine(text string) string {
	text = strings.TrimSuffix(text, "\n")
	return text[strings.LastIndexByte(text, '\n')+1:]
}

func TestStartupErrorIsLastLogLine(t *testing.T) {
	t.Parallel()
	for want, injectFault := range map[string]func(*testing.T, *config.Config){
		"is in use by another program": func(t *testing.T, c *config.Config) { c.SSH = busyAddress(t) },
		"no answer from": func(t *testing.T, c *config.Config) {
			c.Init, c.Join = false, ports.FreeAddr(t)
			c.Token = func() (transport.JoinToken, error) { return transport.JoinToken{}, nil }
		},
		"raft.db": func(t *testing.T, c *config.Config) {
			_, stop := startAndWait(t, *c)
			stop()
			if err := os.Remove(filepath.Join(c.Dir, "raft.db")); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			c := newBootstrapConfig(t, "n1")
			injectFault(t, &c)
			err := serveUntilError(t, c)
			if last := lastLine(readLog(t, c.Dir)); !strings.Contains(last, "[ERROR] n1: exiting: ") || !strings.Contains(last, want) {
				t.Errorf("the start failed with %v, and the log ends with %q", err, last)
			}
		})
	}
}

func TestHostKeyRotationLogsActiveKey(t *testing.T) {
	t.Parallel()
	c := newBootstrapConfig(t, "n1")
	log, _ := startAndWait(t, c)
	mustRunAdmin(t, c, "hostkey", "rotate")
	log.Await(t, " next=")
	_, next, _ := strings.Cut(log.String(), " next=")
	next, _, _ = strings.Cut(next, "\n")
	mustRunAdmin(t, c, "hostkey", "rotate", "--finish")
	log.Await(t, "the SSH host keys have changed: shown="+next+"\n")
}

func TestJSONLogFormatAppliesToAllServeOutput(t *testing.T) {
	t.Parallel()
	c := newBootstrapConfig(t, "n1")
	c.LogFormat = "json"
	log := new(rig.Output)
	c.Stderr = log
	out, stop := startNode(t, c)
	out.Await(t, " is ready: ")
	stop()
	cmdtest.WantJSONLog(t, out.String(), "info n1 is starting: moniker serve", "info n1 is ready: ssh -p")
	cmdtest.WantJSONLog(t, log.String(), "info stopped")

	empty := filepath.Join(t.TempDir(), "n2")
	for _, run := range []struct{ args, messages []string }{
		{[]string{"--dir", c.Dir, "--name=", "--ssh", busyAddress(t)}, []string{"warn --name is empty", "is in use by another program"}},
		{[]string{"--dir", c.Dir, "--ssh", "22"}, []string{"error exiting: invalid address for --ssh"}},
		{[]string{"--shh", ":22", "--dir", c.Dir}, []string{"error exiting: moniker serve has no option --shh"}},
		{[]string{"--dir", empty, "--log-format", "json"}, []string{"error exiting: the node of " + empty + " is not in a cluster yet"}},
		{[]string{"--init-wait", "soon", "--log-format=json"}, []string{"error exiting: "}},
	} {
		exit, out, errs := runMoniker(t, append([]string{"serve"}, run.args...)...)
		if exit == 0 {
			t.Errorf("%q did not fail", run.args)
		}
		cmdtest.WantJSONLog(t, out+errs, run.messages...)
	}
	cmdtest.WantJSONLog(t, readLog(t, c.Dir), "n1 is ready", "is in use by another program")
}

func TestLogFormatEnvVarAppliesToEarlyErrors(t *testing.T) {
	t.Setenv("MONIKER_LOG_FORMAT", "json")
	for _, args := range [][]string{{"serve"}, {"serve", "--shh"}} {
		_, out, errs := runMoniker(t, args...)
		cmdtest.WantJSONLog(t, out+errs, "error exiting: ")
	}
}

func TestLogLevelPersistsAcrossRestarts(t *testing.T) {
	t.Parallel()
	c := newBootstrapConfig(t, "n1")
	for _, run := range []struct {
		level       string
		info, debug bool
	}{{"WARNING", false, false}, {"", false, false}, {"debug", true, true}, {"info", true, false}} {
		c.LogLevel = run.level
		log, stop := startAndWait(t, c)
		stop()
		if got := log.String(); strings.Contains(got, "[INFO]") != run.info || strings.Contains(got, "[DEBUG]") != run.debug {
			t.Errorf("the log with level %q:\n%s", run.level, got)
		}
	}
	c.LogLevel = "off"
	cmdtest.WantError(t, c.Validate(), 2, "invalid log level: off.")
}

// blockingWriter blocks every write until the channel is closed.
type blockingWriter chan struct{}

func (w blockingWriter) Write(p []byte) (int, error) {
	<-w
	return len(p), nil
}

// startServeCommand runs "moniker serve" as a new single-node cluster until the test ends. The returned channel
// receives the exit status.
func startServeCommand(t *testing.T, s cmdio.Streams) (dir string, stop func(), ended <-chan int) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "n1")
	ctx, stop := context.WithCancel(t.Context())
	exit, done := make(chan int, 1), make(chan struct{})
	args := []string{"serve", "--dir", dir, "--name", "n1", "--ssh", ports.FreeAddr(t), "--peer", ports.FreeAddr(t), "--init", "--init-wait=0"}
	go func() {
		defer close(done)
		exit <- Main(ctx, args, s)
	}()
	t.Cleanup(func() {
		stop()
		<-done
	})
	return dir, stop, exit
}

func TestNodeRunsWhileOutputIsBlocked(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	blocked := make(blockingWriter)
	dir, stop, ended := startServeCommand(t, cmdio.Streams{In: strings.NewReader(""), Out: blocked, Err: blocked})
	t.Cleanup(func() { close(blocked) })
	rig.Eventually(t, time.Minute, "the node elects itself", func() bool {
		exit, _, _ := runMoniker(t, "admin", "--dir", dir, "setting", "set", "guests", "0")
		return exit == 0
	})
	stop()
	select {
	case exit := <-ended:
		if exit != 0 {
			t.Errorf("exit status %d", exit)
		}
	case <-time.After(time.Minute):
		t.Error("it does not stop")
	}
}

func TestSIGHUPReopensLog(t *testing.T) {
	long.SkipIfShort(t, "it waits for a real node")
	out := new(rig.Output)
	dir, _, _ := startServeCommand(t, cmdio.Streams{In: strings.NewReader(""), Out: out, Err: io.Discard})
	out.Await(t, "n1 is ready")
	path := filepath.Join(dir, datadir.LogFile)
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	rig.Eventually(t, time.Minute, "there is a new log", func() bool {
		data, _ := os.ReadFile(path)
		return strings.Contains(string(data), "reopened the log file")
	})
	if exit, _, errs := runMoniker(t, "admin", "--dir", dir, "status"); exit != 0 {
		t.Errorf("the node does not go on: exit status %d, %s", exit, errs)
	}
}
