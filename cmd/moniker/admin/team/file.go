package team

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/nick"
	"moniker/sshfront/text/safe"
)

// User is a nickname from the team file together with its usable keys, without duplicates.
type User struct {
	Nick    nick.Nickname
	Keys    []pubkey.NamedKey // may be empty
	Skipped []*pubkey.Error   // the lines that are understood, but can admit nobody
}

// Parse parses a team file and returns its users in order of appearance. A damaged line is an error, and so is a file
// whose lines are all skipped. Any error is a *pubkey.Error.
func Parse(text string) ([]*User, error) {
	keys, err := pubkey.ParseNamed(text)
	if err != nil {
		return nil, err
	}
	f := fileParser{byName: map[string]*User{}, bySkeleton: map[string]*User{}, listed: map[listedKey]bool{}}
	for _, k := range keys {
		if err := f.addKey(k); err != nil {
			err.Line = k.Line
			return nil, err
		}
	}
	if len(f.users) > 0 && len(f.listed) == 0 {
		return nil, f.users[0].Skipped[0]
	}
	return f.users, nil
}

// Format returns the team file whose sync changes no member. The state has only the fingerprints of keys. A member who
// is locked out gets a line without a key, because without a line the member would leave.
func Format(s *fsm.State) string {
	var file strings.Builder
	for _, name := range s.Lease().Team() {
		hasLine := false
		for _, k := range s.Keys().OfUser(name.Owner) {
			if entry, listed := s.Listing(k.Print); listed || s.IsOperator(name.Owner) {
				fmt.Fprintln(&file, formatLine(name.Display, k.Print, entry.Note))
				hasLine = true
			}
		}
		if !hasLine {
			fmt.Fprintln(&file, name.Display)
		}
	}
	return file.String()
}

// Exists reports whether the cluster has a team.
func Exists(s *fsm.State) bool { return len(s.Lease().Team()) > 0 }

// Outsiders returns the users who are listed or are operators, but are not members. A sync removes them.
func Outsiders(s *fsm.State) (names []string) {
	users := listedUsers(s)
	for _, o := range s.Members().Operators() {
		users = append(users, o.ID)
	}
	slices.Sort(users)
	for _, who := range slices.Compact(users) {
		if _, member := s.TeamNick(who); !member {
			names = append(names, describeUser(s, who))
		}
	}
	return names
}

// formatLine omits a note that Parse would take for a second key.
func formatLine(name string, key id.Fingerprint, note string) string {
	line := name + " " + string(key)
	withNote := strings.TrimSpace(line + " " + safe.Line(note))
	if keys, err := pubkey.ParseNamed(withNote); err != nil || len(keys) != 1 {
		return line
	}
	return withNote
}

// fileParser accumulates the users from the lines parsed so far.
type fileParser struct {
	users      []*User
	byName     map[string]*User
	bySkeleton map[string]*User
	listed     map[listedKey]bool
}

type listedKey struct {
	user *User
	key  id.Fingerprint
}

func (f *fileParser) addKey(k pubkey.NamedKey) *pubkey.Error {
	user, err := f.findOrAddUser(k.Nick)
	if err != nil {
		return err
	}
	var unusable *pubkey.Error
	switch entry := (listedKey{user, k.Print}); {
	case errors.As(k.Check(), &unusable):
		unusable.Line = k.Line
		user.Skipped = append(user.Skipped, unusable)
	case !f.listed[entry]:
		f.listed[entry] = true
		user.Keys = append(user.Keys, k)
	}
	return nil
}

// findOrAddUser returns the user with the given nickname, and adds a user if the nickname is new.
func (f *fileParser) findOrAddUser(typed string) (*User, *pubkey.Error) {
	name, err := nick.Parse(typed)
	if err != nil {
		return nil, &pubkey.Error{What: "the first word is not a valid nickname", Do: err.Error()}
	}
	if user := f.byName[name.Key]; user != nil {
		return user, nil
	}
	user := &User{Nick: name}
	for _, skeleton := range name.Skeletons {
		if other := f.bySkeleton[skeleton]; other != nil && other != user {
			return nil, &pubkey.Error{What: fmt.Sprintf("the nickname %s looks like %s", name.Display, other.Nick.Display),
				Do: "Spell one user's nickname alike on each line, and give another user another nickname."}
		}
		f.bySkeleton[skeleton] = user
	}
	f.byName[name.Key] = user
	f.users = append(f.users, user)
	return user, nil
}
