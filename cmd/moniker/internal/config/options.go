package config

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/fsm/member"
)

// option is an option of serve that the folder remembers.
type option struct {
	flag     string
	given    *string // in the Config; empty: as at the last start
	kept     *string // in the record
	usage    string
	check    func(flag, value string) error // nil: any value
	optional bool                           // the value "off" unsets it
	path     bool                           // a file or a folder
	list     bool                           // it may be repeated, and has commas between its values
	hidden   bool
}

// options returns all options that the folder remembers. A new one needs a field in Config, a field in
// folder.Further and a row here.
func options(c *Config, r *folder.Record) []option {
	return []option{
		{flag: "name", given: &c.Name, kept: &r.Name, check: checkName,
			usage: "name of the node, such as n1; with --init or --peers, the host's name by default"},
		{flag: "ssh", given: &c.SSH, kept: &r.SSH, check: checkAddress,
			usage: "HOST:PORT to listen on for users; with --init or --peers, :2222 by default"},
		{flag: "peer", given: &c.Peer, kept: &r.Peer, check: checkAddress,
			usage: "HOST:PORT to listen on for other nodes; by default " + loopbackPeer + " with --init, and with --peers the port that all of them have"},
		{flag: "advertise-peer", given: &c.AdvertisePeer, kept: &r.Advertise, check: checkAddress, optional: true,
			usage: "HOST:PORT that other nodes connect to, if it differs from --peer; off: --peer"},
		{flag: "advertise-ssh", given: &c.AdvertiseSSH, kept: &r.AdvertiseSSH, check: checkUsersAddress, optional: true,
			usage: "HOST:PORT that users connect to, if it differs from --ssh, such as behind NAT; off: --ssh"},
		{flag: "peers", given: &c.Peers, kept: &r.Peers, check: checkPeers, optional: true, list: true,
			usage: "HOST:PORT of all voters, this node included, with commas between them: join their cluster, or found it with them; off: none"},
		{flag: "secret", given: &c.Secret, kept: &r.Secret, check: checkSecretOption, optional: true,
			usage: "@FILE with the secret that the nodes of --peers share; MONIKER_SECRET may have the secret itself; off: none"},
		{flag: "proxy-from", given: &c.ProxyFrom, kept: &r.ProxyFrom, check: checkBalancers, optional: true, list: true,
			usage: "addresses or networks of load balancers, which must send a PROXY header (v1 or v2); off: none"},
		{flag: "metrics", given: &c.Metrics, kept: &r.Metrics, check: checkAddress, optional: true,
			usage: "HOST:PORT to serve /metrics, /healthz, /readyz and a status page on; off: none"},
		{flag: "log-format", given: &c.LogFormat, kept: &r.LogFormat, check: checkLogFormat,
			usage: "format of the log: text or json"},
		{flag: "log-level", given: &c.LogLevel, kept: &r.LogLevel, check: checkLogLevel,
			usage: "least important lines that the log has: debug, info (the default), warn or error"},
		{flag: "backup-dir", given: &c.BackupDir, kept: &r.BackupDir, optional: true, path: true,
			usage: "existing folder for scheduled backups, local or shared by the nodes; off: make none"},
		{flag: "backup-every", given: &c.BackupEvery, kept: &r.BackupEvery, check: checkBackupEvery,
			usage: "make a backup when the newest in --backup-dir is so old (default " + defaultBackupEvery + ")"},
		{flag: "backup-keep", given: &c.BackupKeep, kept: &r.BackupKeep, check: checkBackupKeep,
			usage: "how many backups of this cluster stay in --backup-dir (default " + defaultBackupKeep + ")"},
		{flag: "ssh-config", given: &c.SSHConfig, kept: &r.SSHConfig, optional: true, hidden: true,
			usage: "ssh_config that a demo's users need; off: none"},
	}
}

// unset as a value removes the value that the folder remembers.
const unset = "off"

// DefineOptions adds the options with these names to flags, or all if there are no names.
func (c *Config) DefineOptions(flags *pflag.FlagSet, names ...string) {
	for _, o := range options(c, new(folder.Record)) {
		switch {
		case len(names) > 0 && !slices.Contains(names, o.flag):
			continue
		case o.path:
			cli.PathVar(flags, o.given, o.flag, o.usage)
		case o.list:
			flags.Var((*ListValue)(o.given), o.flag, o.usage)
		default:
			flags.StringVar(o.given, o.flag, "", o.usage)
		}
		flags.Lookup(o.flag).Hidden = o.hidden
	}
}

// checkOptions returns an error for the first option that has an impossible value.
func (c Config) checkOptions() error {
	for _, o := range options(&c, new(folder.Record)) {
		if *o.given == "" || o.check == nil || (o.optional && *o.given == unset) {
			continue
		}
		if err := o.check("--"+o.flag, *o.given); err != nil {
			return err
		}
	}
	return nil
}

// CheckPlaceholders refuses an option of r with a placeholder that no tool has replaced. If the last start, was,
// had the same value, it only returns a warning.
func CheckPlaceholders(was, r folder.Record) (warnings []string, err error) {
	before := options(new(Config), &was)
	for i, o := range options(new(Config), &r) {
		switch err := cli.CheckPlaceholder("--"+o.flag, *o.kept); {
		case err == nil || o.flag == "secret": // its file is read at once
		case *o.kept == *before[i].kept:
			warnings = append(warnings, err.Error())
		default:
			return nil, err
		}
	}
	return warnings, nil
}

// ApplyOptions returns r with the options that c has.
func (c Config) ApplyOptions(r folder.Record) folder.Record {
	c.Secret = c.secretOption()
	for _, o := range options(&c, &r) {
		*o.kept = cmp.Or(*o.given, *o.kept)
		if o.optional && *o.kept == unset {
			*o.kept = ""
		}
		if abs, err := filepath.Abs(*o.kept); o.path && *o.kept != "" && err == nil { // the next start may be in another folder
			*o.kept = abs
		}
	}
	if r.LogFormat == "text" {
		r.LogFormat = ""
	}
	return r
}

// CommandLine returns a command that starts the node with all its options.
func CommandLine(dir string, r folder.Record) string {
	line := "moniker serve --dir " + cli.QuoteArg(dir)
	for _, o := range options(new(Config), &r) {
		if *o.kept != "" && !o.hidden {
			line += " --" + o.flag + " " + cli.QuoteArg(*o.kept)
		}
	}
	return line
}

// AsCommand returns the arguments that have the effect of c. They have @FILE in the place of a secret or a token.
func (c Config) AsCommand() string {
	r := c.ApplyOptions(folder.Record{})
	if c.SecretText != "" {
		r.Secret = "@FILE"
	}
	line := strings.TrimPrefix(CommandLine(c.Dir, r), "moniker ")
	if c.Init {
		line += " --init"
	}
	if c.Join != "" {
		line += " --join " + cli.QuoteArg(c.Join) + " --token @FILE"
	}
	return line
}

// ListValue is an option that may be repeated. It joins its values with commas.
type ListValue string

func (l *ListValue) String() string { return string(*l) }

// Type implements pflag.Value.
func (l *ListValue) Type() string { return "list" }

// Set implements pflag.Value.
func (l *ListValue) Set(value string) error { return l.Append(value) }

// GetSlice implements pflag.SliceValue.
func (l *ListValue) GetSlice() []string { return splitList(string(*l)) }

// Replace implements pflag.SliceValue.
func (l *ListValue) Replace(all []string) error {
	*l = ListValue(strings.Join(all, ","))
	return nil
}

// Append implements pflag.SliceValue.
func (l *ListValue) Append(value string) error {
	if *l != "" {
		*l += ","
	}
	*l += ListValue(value)
	return nil
}

// splitList returns the values of a list, which has commas or blanks between them.
func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

func checkName(_, name string) error {
	if len(name) > member.MaxName || strings.ContainsFunc(name, notInName) {
		return clierror.Usage(fmt.Sprintf("invalid node name: %s.", shown(name)), "A node name has up to 64 of the characters a-z, A-Z, 0-9, - _ .")
	}
	return nil
}

func notInName(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("-_.", r)
}

func checkLogFormat(_, format string) error {
	if format != "text" && format != "json" {
		return clierror.Usage("invalid log format: "+shown(format)+".", "A log format is text or json.")
	}
	return nil
}

func checkAddress(flag, addr string) error {
	if !address(addr) {
		return clierror.Usage(fmt.Sprintf("invalid address for %s: %s.", flag, shown(addr)), addressHint(addr))
	}
	return nil
}

// checkAddresses checks a list that must have an address.
func checkAddresses(flag, list string) error {
	all := splitList(list)
	if len(all) == 0 {
		return clierror.Usage(flag+" has no address.", "An address is HOST:PORT.")
	}
	for _, addr := range all {
		if err := checkAddress(flag, addr); err != nil {
			return err
		}
	}
	return nil
}

func checkUsersAddress(flag, addr string) error {
	if host, _, _ := net.SplitHostPort(addr); address(addr) && IsWildcard(host) {
		return clierror.Usage("users cannot connect to "+addr+".", flag+" is the address that they can use: HOST:PORT")
	}
	return checkAddress(flag, addr)
}

func address(s string) bool {
	host, port, err := net.SplitHostPort(s)
	if err != nil || len(s) > member.MaxAddr || strings.ContainsAny(host, `/@,"'$`) || strings.ContainsFunc(host, unseen) {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n > 0
}

// addressHint says what an invalid address should be.
func addressHint(s string) string {
	const form = "An address is HOST:PORT"
	_, err := strconv.Atoi(s)
	switch {
	case strings.Contains(s, ","):
		return "The option takes one address. To listen on all addresses of the machine: :PORT"
	case strings.ContainsAny(s, "/@"):
		return form + ", without a scheme such as ssh://, a user or a path."
	case strings.Count(s, ":") > 1 && !strings.HasPrefix(s, "["):
		return form + ". An IPv6 address needs brackets: [::1]:PORT"
	case err == nil:
		return form + ", such as 127.0.0.1:" + s
	}
	return form + "."
}

// unseen reports whether r cannot be seen in a message.
func unseen(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }

// shown returns a wrong value for a message, without secrets, and in quotes if a character of it could not be seen.
func shown(value string) string {
	if strings.ContainsFunc(value, unseen) {
		return strconv.Quote(cli.Redact(value))
	}
	return cli.Redact(value)
}

// LogLevel returns the level with a name, or hclog.NoLevel.
func LogLevel(name string) hclog.Level {
	switch strings.ToLower(strings.TrimSpace(name)) {
	case "debug", "trace", "verbose":
		return hclog.Debug
	case "info", "information", "notice":
		return hclog.Info
	case "warn", "warning", "warnings":
		return hclog.Warn
	case "error", "errors", "err":
		return hclog.Error
	}
	return hclog.NoLevel
}

func checkLogLevel(_, name string) error {
	if LogLevel(name) == hclog.NoLevel {
		return clierror.Usage("invalid log level: "+shown(name)+".", "A log level is debug, info, warn or error.")
	}
	return nil
}
