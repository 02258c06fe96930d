package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
)

const (
	// RecordFile stores the Record. The embedded Options and Further structs are stored in separate files.
	RecordFile         = "node.json"
	optionsFile        = "options.json"
	furtherOptionsFile = "further-options.json"
)

// Format versions of a data directory, including its Raft log and snapshots. They differ only in that a record of
// oldestFormat has no feature level.
const (
	oldestFormat  = 3
	currentFormat = 4
)

// recordFile is the content of RecordFile.
type recordFile struct {
	Format int `json:"format"`
	Record
}

// Record stores the options of the node's last start, so that the next start needs only --dir.
type Record struct {
	Name         string `json:"name"`
	SSH          string `json:"ssh"`
	Peer         string `json:"peer"`
	Advertise    string `json:"advertise"`   // the address that other nodes dial; defaults to the Peer field
	Metrics      string `json:"metrics"`     // metrics listen address; empty if disabled
	SSHConfig    string `json:"ssh_config"`  // the path of a demo's ssh_config; empty for other nodes
	Cluster      string `json:"cluster"`     // the cluster's id; empty until the node is a member
	Node         string `json:"node"`        // the node's id; empty until it has a key
	Bootstrapped bool   `json:"founder"`     // this node bootstrapped the cluster
	Initialised  bool   `json:"initialised"` // the node's store was created; if the store is missing later, the node must not start

	// Level is the cluster's feature level as last seen by this node. It is zero if the node has seen none above 1.
	Level uint64 `json:"feature_level,omitempty"`
	// ArchiveOwner is the owner ID that is stored in the message archive. It is set if the archive was created before
	// the current cluster, for example after `moniker restore` or `moniker recover`. It is empty below feature level
	// 3.
	ArchiveOwner string `json:"archive_owner,omitempty"`

	Options `json:"-"`
	Further `json:"-"`
}

// Options holds the options that are stored in options.json. Unknown fields in that file are an error, as in node.json.
type Options struct {
	AdvertiseSSH string `json:"advertise_ssh,omitempty"` // the address that users connect to; defaults to Record.SSH
	LogFormat    string `json:"log_format,omitempty"`    // "json", or empty for text
}

// Further holds the options that are stored in further-options.json. A new option belongs here, because unknown fields
// in that file are ignored, so that the previous release can still read it.
type Further struct {
	BackupDir   string `json:"backup_dir,omitempty"`   // directory for scheduled backups; empty disables them
	BackupsOff  bool   `json:"backups_off,omitempty"`  // --backup-dir was "off", so the package's default does not apply
	BackupEvery string `json:"backup_every,omitempty"` // interval between backups, as given to --backup-every; empty means the default
	BackupKeep  string `json:"backup_keep,omitempty"`  // number of backups to retain, as given to --backup-keep; empty means the default

	Peers     string `json:"peers,omitempty"`     // comma-separated peer addresses from --peers
	Secret    string `json:"secret,omitempty"`    // location of the shared secret in the form @FILE; never the secret itself
	LogLevel  string `json:"log_level,omitempty"` // minimum log level; empty means "info"
	ProxyFrom string `json:"proxy_from,omitempty"`

	Push      string `json:"push,omitempty"`       // URL of the ntfy server, without a final slash; empty disables pushes
	PushOff   bool   `json:"push_off,omitempty"`   // --push was "off", so the lack of a server does not degrade the cluster
	PushToken string `json:"push_token,omitempty"` // location of the access token in the form @FILE; never the token itself
	PushText  string `json:"push_text,omitempty"`  // "true" if a call in an open room is pushed with its text, otherwise empty
}

// ReadRecord reads the record of a data directory, even if another process has the directory open. ok is false if
// there is no record.
func ReadRecord(dir string) (r Record, ok bool, err error) {
	path := filepath.Join(dir, RecordFile)
	data, ok, err := readFile(path)
	if err != nil || !ok {
		return Record{}, false, err
	}
	var k recordFile
	if json.Unmarshal(data, &k) == nil { // check the format before strict decoding, because another format may have other fields
		const hint = "Start the node with that version, or use another data directory: --dir OTHER"
		switch {
		case k.Format < oldestFormat || k.Format > currentFormat:
			return Record{}, false, cli.Failf(hint,
				"%s was written by another version of moniker: it has format %d, and this version knows up to format %d.", cli.Path(dir), k.Format, currentFormat)
		case k.Level > fsm.Newest:
			return Record{}, false, cli.Failf(hint,
				"%s was written by a newer version of moniker: it is at feature level %d, and this version knows up to level %d.", cli.Path(dir), k.Level, fsm.Newest)
		}
	}
	if err := Strict(data, &k); err != nil {
		return Record{}, false, Damaged(path, err.Error())
	}
	r = k.Record
	if r.Name == "" || r.SSH == "" || r.Peer == "" {
		return Record{}, false, Damaged(path, "name, ssh or peer is missing")
	}
	path = filepath.Join(dir, optionsFile)
	if data, ok, err = readFile(path); err != nil {
		return Record{}, false, err
	}
	if ok {
		if err := Strict(data, &r.Options); err != nil {
			return Record{}, false, damagedOptions(path, err.Error())
		}
	}
	path = filepath.Join(dir, furtherOptionsFile)
	if data, ok, err = readFile(path); err != nil {
		return Record{}, false, err
	}
	if ok {
		if err := json.Unmarshal(data, &r.Further); err != nil {
			return Record{}, false, damagedOptions(path, "it is not what moniker writes ("+err.Error()+")")
		}
	}
	return r, true, nil
}

// damagedOptions returns the error for a corrupt file that holds nothing but options.
func damagedOptions(path, reason string) error {
	return cli.Failf("It holds only options. Delete it, and start the node with all its options.", "%s is damaged: %s.", cli.Path(path), reason)
}

// SetRecord writes node.json and the option files. It deletes an option file if none of its options is set.
func (f *Directory) SetRecord(r Record) error {
	if r.Options == (Options{}) {
		f.Remove(optionsFile)
	} else if err := f.WriteJSON(optionsFile, r.Options); err != nil {
		return err
	}
	if r.Further == (Further{}) {
		f.Remove(furtherOptionsFile)
	} else if err := f.WriteJSON(furtherOptionsFile, r.Further); err != nil {
		return err
	}
	return f.WriteJSON(RecordFile, recordFile{currentFormat, r})
}

// WriteJSON writes a value as indented JSON.
func (f *Directory) WriteJSON(name string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return f.Write(name, append(data, '\n'))
}

// Strict decodes one JSON value and rejects unknown fields and trailing data. Its errors are worded to complete a
// sentence that is shown to the user.
func Strict(data []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		if errors.Is(err, io.EOF) {
			return errors.New("it is empty")
		}
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return errors.New("it ends in the middle")
		}
		return errors.New("it is not what moniker writes (" + err.Error() + ")")
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("there is more after its end")
	}
	return nil
}
