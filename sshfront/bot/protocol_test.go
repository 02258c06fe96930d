package bot

import (
	"encoding/json"
	"os"
	"slices"
	"testing"

	"moniker/fsm"
)

func TestEveryRefusalCodeMapsToErrorListedInSchema(t *testing.T) {
	text, err := os.ReadFile("schema.json")
	if err != nil {
		t.Fatal(err)
	}
	var schema struct {
		Defs struct{ Error struct{ Enum []string } } `json:"$defs"`
	}
	if err := json.Unmarshal(text, &schema); err != nil {
		t.Fatal(err)
	}
	code := fsm.OK + 1
	for ; code.String() != fsm.Code(0).String(); code++ {
		if e := errorNames[code]; !slices.Contains(schema.Defs.Error.Enum, e) {
			t.Errorf("the refusal %q has the error %q: list it in errorNames and in schema.json", code, e)
		}
	}
	if code <= fsm.Unregistered {
		t.Errorf("only the codes before %d were walked", code)
	}
	if e := errorCode(code); e != eventRefused {
		t.Errorf("an unknown code has the error %q", e)
	}
}
