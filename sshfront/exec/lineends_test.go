package exec_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// pipedText generates the chunks of a text with any mix of line ends. A chunk may end inside a character. The text has
// no slash, because `ssh -T` would run it as a command.
var pipedText = rapid.Custom(func(t *rapid.T) (chunks []string) {
	text := ""
	for range rapid.IntRange(2, 8).Draw(t, "lines") {
		text += rapid.StringMatching(`[!-.0-~äß漢🎉][ \t!-.0-~äß漢🎉]{0,12}`).Draw(t, "line")
		text += rapid.SampledFrom([]string{"\r", "\n", "\r\n", "\r\r\n", "\n\r", "\r\r", "\r ", "\r: ", ""}).Draw(t, "end")
	}
	for text != "" {
		n := rapid.IntRange(1, min(len(text), 20)).Draw(t, "chunk")
		chunks = append(chunks, text[:n])
		text = text[n:]
	}
	return chunks
})

// typeChunks writes each chunk after the server has read the one before.
func typeChunks(write func(string), chunks []string) {
	for _, chunk := range chunks {
		write(chunk)
		synctest.Wait()
	}
}

func TestNoPrintableCharacterOfPipedTextIsLost(t *testing.T) {
	pipeInto := func(command string) func(*fronttest.Server, []string) int {
		return func(h *fronttest.Server, chunks []string) int {
			p := h.NewSession(h.Dial("ci", "ci"))
			defer p.Client.Close()
			if command == "" {
				h.Must(p.Session.Shell())
			} else {
				h.Must(p.Session.Start(command))
			}
			typeChunks(p.Type, chunks)
			p.In.Close()
			return p.WaitExit()
		}
	}
	for name, send := range map[string]func(*fronttest.Server, []string) int{
		"send":         pipeInto("send lobby"),
		"send --lines": pipeInto("send --lines lobby"),
		"ssh -T":       pipeInto(""),
		"TEXT": func(h *fronttest.Server, chunks []string) int {
			status, _, _ := h.ExecWithInput("ci", "send -- lobby "+strings.Join(chunks, ""), "")
			return status
		},
		"bot": func(h *fronttest.Server, chunks []string) int {
			b := h.LogInBot("ci", "")
			defer b.Client.Close()
			request, err := json.Marshal(map[string]string{"do": "say", "room": "#lobby", "text": strings.Join(chunks, "")})
			h.Must(err)
			typeChunks(b.Type, append(strings.Split(string(request), ""), "\r", "\n"))
			h.Must(b.Ch.CloseWrite())
			return b.WaitExit()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := fakecluster.New(t)
				h := fronttest.StartServer(t, w.N1, nil)
				for seed := range 8 {
					chunks, before := pipedText.Example(seed), len(w.PostedTexts("#lobby"))
					status := send(h, chunks)
					posted := w.PostedTexts("#lobby")[before:]
					if status != 0 || !slices.Equal(strings.Fields(strings.Join(posted, "\n")), strings.Fields(strings.Join(chunks, ""))) {
						t.Errorf("seed %d: %q is posted as %q, with status %d", seed, chunks, posted, status)
					}
				}
			})
		})
	}
}

func TestPipeRefusesTextAfterDirectMessageAndCarriageReturn(t *testing.T) {
	const refusal = "only a carriage return separates it from a direct message: secret\n"
	for _, c := range []struct {
		input   string
		public  []string
		refused int
	}{
		{"/msg bob db3\rsecret\nhello\n", []string{"hello"}, 1},
		{"/msg bob db3\rsecret", nil, 1},
		{"/msg bob db3\r\rsecret\r/whois bob\rsecret\r\nhello\r", []string{"hello"}, 2},
		{"/msg bob caf\xe9\rsecret\n", nil, 1},
		{"/msg nobody db3\rsecret\n", nil, 1},
		{"/mgs bob db3\rsecret\n", nil, 1},
		{"/msg bob a\r\nhello\r\n", []string{"hello"}, 0},
		{"/msg bob a\r\r\nhello\n", []string{"hello"}, 0},
		{"/msg bob a\r\x1b[K\nhello\n", []string{"hello"}, 0},
		{"one\rtwo\r/msg bob a\r/msg bob b\r", []string{"one", "two"}, 0},
	} {
		for _, chunks := range [][]string{{c.input}, strings.Split(c.input, "")} {
			synctest.Test(t, func(t *testing.T) {
				w := fakecluster.New(t)
				h := fronttest.StartServer(t, w.N1, nil)
				h.LogInToLobby("bob")
				p := h.LogInWithKey("alice", "alice", false)
				typeChunks(p.Type, chunks)
				p.In.Close()
				status, posted := p.WaitExit(), w.PostedTexts("#lobby")
				if status != min(c.refused, 1) || !slices.Equal(posted, c.public) || strings.Count(p.Err.String(), refusal) != c.refused {
					t.Errorf("%q: posted %q, %d %q", chunks, posted, status, p.Err.String())
				}
			})
		}
	}
}
