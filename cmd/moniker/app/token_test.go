package app

import (
	"context"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"moniker/cmd/moniker/cli"
	"moniker/test/ports"
	"moniker/test/rig"
	"moniker/transport"
)

func tokenOf(seed string) transport.JoinToken {
	token, _ := transport.NewJoinToken(strings.NewReader(strings.Repeat(seed, 40)))
	return token
}

func TestTokenIsFoundInWhatSurroundsIt(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		token := tokenOf(string(rapid.SliceOfN(rapid.Byte(), 1, 40).Draw(t, "seed")))
		text := rapid.SampledFrom([]string{
			"T", "T\n", " \tT \n\n", "T # from n1", "'T'", "Here it is: T.\n", "\x1b[1mT\x1b[0m\n", "T\nT\n",
			"T\nOne node can join with this token within 1h: moniker serve ... --join ADDR --token @FILE\nConnection to n1 closed.\n",
			"{\n  \"token\": \"T\",\n  \"role\": \"voter\"\n}\n",
		}).Draw(t, "form")
		text = strings.NewReplacer("T", token.Text(), "\n", rapid.SampledFrom([]string{"\n", "\r\n", "\r\r\n"}).Draw(t, "line end")).Replace(text)
		data := []byte(rapid.SampledFrom([]string{"", "\ufeff"}).Draw(t, "mark") + text)
		if rapid.Bool().Draw(t, "UTF-16") {
			data, _ = binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(string(data))))
		}
		if got, err := findToken(data, "FILE"); err != nil || got != token {
			t.Fatalf("%q: %v, %v", data, got, err)
		}
	})
}

func TestTextWithoutAUsableTokenIsNamed(t *testing.T) {
	whole := tokenOf("x").Text()
	for text, want := range map[string]string{
		"\n":                             "FILE is empty: the command that was to write the join token has failed.",
		"moniker: there is no leader.\n": "FILE has an error message in place of a join token.",
		"hello\n":                        "FILE has no join token.",
		whole[:40] + "\n" + whole[40:]:   "the join token in FILE is mistyped or incomplete.",
		strings.Replace(whole, "eHh4", "eHhX", 1): "the join token in FILE is mistyped or incomplete.",
		whole + "\n" + tokenOf("y").Text():        "FILE has more than one join token.",
		strings.Repeat("x", maxTokenFile+1):       "FILE is too large for a join token.",
	} {
		_, err := findToken([]byte(text), "FILE")
		wantTrouble(t, err, cli.Failed, want)
	}
}

func TestJoinTriesEachAddress(t *testing.T) {
	dir := t.TempDir()
	n1 := Config{Dir: filepath.Join(dir, "n1"), Name: "n1", SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
	first, _ := start(t, n1)
	first.Await(t, "n1 is ready")
	file := filepath.Join(dir, "token")
	token := adminOf(t, n1, "token", "create", "--non-voter", "-o", "json")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	own, dead, gone := ports.FreeAddr(t), ports.FreeAddr(t), ports.FreeAddr(t)
	line := []string{"serve", "--dir", filepath.Join(dir, "n2"), "--name", "n2", "--ssh", ports.FreeAddr(t), "--peer", own, "--join", own + ",\n" + dead}

	exit, _, errs := command(t, append(line, "--join", gone, "--token", "@"+file)...)
	if want := "moniker: the join failed at each address of --join.\n  no answer from " + dead + ": connection refused.\n  no answer from " + gone +
		": connection refused.\n  Is it the --peer address of a running node?\n"; exit != cli.Failed || errs != want {
		t.Errorf("exit status %d: %s", exit, errs)
	}

	ctx, stop := context.WithCancel(t.Context())
	out, ended := new(rig.Output), make(chan int)
	defer func() {
		stop()
		<-ended
	}()
	go func() {
		ended <- Main(ctx, append(line, "--join", n1.Peer, "--join", gone, "--token", "-"), Streams{In: strings.NewReader(token), Out: out, Err: out})
	}()
	out.Await(t, "n2 is ready")
}

func TestWaitForStandardInputEndsWithTheCommand(t *testing.T) {
	in, silent := io.Pipe()
	defer silent.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	if _, err := (Streams{In: in}).readTokenFile(ctx, stdin); err == nil {
		t.Error("there is no error")
	}
}
