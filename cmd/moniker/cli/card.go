package cli

import "strings"

// CardName returns the name that `admin card` gives to an advertised host name or IP address in ssh_config. It differs
// from the machine's own name, so that ssh still finds the machine's shell there. It has no colon, which would begin a
// port in a list of nodes.
func CardName(advertised string) string {
	return "moniker-" + strings.ReplaceAll(advertised, ":", "_")
}
