package folder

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
	// RecordFile has the Record, except for its Options and Further.
	RecordFile  = "node.json"
	optionsFile = "options.json"
	furtherFile = "further-options.json"
)

// The formats of a folder, log and snapshots included. A folder has the first one while its
// cluster is at feature level 1, so that release 0.1.0 can read it, and leveled from then
// on, so that this release refuses it with a clear reason.
const (
	first   = 3
	leveled = 4
)

// recordFile is the content of RecordFile.
type recordFile struct {
	Format int `json:"format"`
	Record
}

// Record has the options of the last start, so that --dir is enough for the next one.
type Record struct {
	Name        string `json:"name"`
	SSH         string `json:"ssh"`
	Peer        string `json:"peer"`
	Advertise   string `json:"advertise"`   // the address that other nodes use; empty: Peer
	Metrics     string `json:"metrics"`     // empty: none
	SSHConfig   string `json:"ssh_config"`  // that the users of a demo need, if they have no key; empty: none
	Cluster     string `json:"cluster"`     // the cluster's id; empty until the node is a member
	Node        string `json:"node"`        // the node's id; empty until it has a key
	Founder     bool   `json:"founder"`     // this node made the cluster
	Initialised bool   `json:"initialised"` // the store exists; if it is missing later, the node must not start

	// Level is the feature level of the cluster when this node last looked. Zero is level 1.
	Level uint64 `json:"feature_level,omitempty"`
	// ArchiveOwner is the mark of an archive that is older than the cluster, after restore or recover. It is
	// empty below feature level 3.
	ArchiveOwner string `json:"archive_owner,omitempty"`

	Options `json:"-"`
	Further `json:"-"`
}

// Options are those that release 0.1.0 does not know. They have a file of their own, because
// that release refuses a record with unknown fields, and a node may go back to it.
type Options struct {
	AdvertiseSSH string `json:"advertise_ssh,omitempty"` // the address that users connect to; empty: SSH
	LogFormat    string `json:"log_format,omitempty"`    // json; empty: text
}

// Further are the options that release 0.2.0 does not know. The reader of their file ignores unknown
// fields, so that all later releases can share it.
type Further struct {
	BackupDir   string `json:"backup_dir,omitempty"`   // empty: no scheduled backups
	BackupEvery string `json:"backup_every,omitempty"` // as it was typed; empty: the default
	BackupKeep  string `json:"backup_keep,omitempty"`  // as it was typed; empty: the default

	Peers     string `json:"peers,omitempty"`     // with commas between them
	Secret    string `json:"secret,omitempty"`    // @FILE, and never the secret itself
	LogLevel  string `json:"log_level,omitempty"` // empty: info
	ProxyFrom string `json:"proxy_from,omitempty"`
}

// format returns the format of a folder with this record.
func (r Record) format() int {
	if r.Level > 1 {
		return leveled
	}
	return first
}

// ReadRecord reads the record of a folder, which another process may have open. ok is false
// if there is none.
func ReadRecord(dir string) (r Record, ok bool, err error) {
	path := filepath.Join(dir, RecordFile)
	data, ok, err := read(path)
	if err != nil || !ok {
		return Record{}, false, err
	}
	var k recordFile
	if json.Unmarshal(data, &k) == nil { // checked first, because another format may have other fields
		const do = "Start the node with that version, or use another folder: --dir OTHER"
		switch {
		case k.Format < first || k.Format > leveled:
			return Record{}, false, cli.Failf(do, "%s was written by another version of moniker: it has format %d, and this version knows up to format %d.", cli.Path(dir), k.Format, leveled)
		case k.Level > fsm.Newest:
			return Record{}, false, cli.Failf(do, "%s was written by a newer version of moniker: it is at feature level %d, and this version knows up to level %d.", cli.Path(dir), k.Level, fsm.Newest)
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
	if data, ok, err = read(path); err != nil {
		return Record{}, false, err
	}
	if ok {
		if err := Strict(data, &r.Options); err != nil {
			return Record{}, false, Damaged(path, err.Error())
		}
	}
	path = filepath.Join(dir, furtherFile)
	if data, ok, err = read(path); err != nil {
		return Record{}, false, err
	}
	if ok {
		if err := json.Unmarshal(data, &r.Further); err != nil {
			return Record{}, false, Damaged(path, "it is not what moniker writes ("+err.Error()+")")
		}
	}
	return r, true, nil
}

// SetRecord writes node.json, and the files of the options that are set.
func (f *Folder) SetRecord(r Record) error {
	if r.Level == 1 {
		r.Level = 0 // release 0.1.0 refuses the field
	}
	if r.Options == (Options{}) {
		f.Remove(optionsFile)
	} else if err := f.WriteJSON(optionsFile, r.Options); err != nil {
		return err
	}
	if r.Further == (Further{}) {
		f.Remove(furtherFile)
	} else if err := f.WriteJSON(furtherFile, r.Further); err != nil {
		return err
	}
	return f.WriteJSON(RecordFile, recordFile{r.format(), r})
}

// WriteJSON writes a value as indented JSON.
func (f *Folder) WriteJSON(name string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return f.Write(name, append(data, '\n'))
}

// Strict decodes one JSON value. Unknown fields and data after the value are errors. The text
// of an error is the end of a sentence for the user.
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
