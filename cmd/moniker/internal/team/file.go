package team

import (
	"errors"
	"fmt"

	"moniker/fsm/id"
	"moniker/sshfront/nick"
	"moniker/sshfront/pubkey"
)

// User is a nickname from the team file together with its keys, without duplicates.
type User struct {
	Name nick.Name
	Keys []pubkey.NamedKey
}

// Parse parses a team file and returns its users in order of appearance. Any error is a *pubkey.Error.
func Parse(text string) ([]*User, error) {
	keys, err := pubkey.ParseNamed(text)
	if err != nil {
		return nil, err
	}
	f := fileParser{byName: map[string]*User{}, bySkeleton: map[string]*User{}, byKey: map[id.Fingerprint]*User{}}
	for _, k := range keys {
		if err := f.addKey(k); err != nil {
			err.Line = k.Line
			return nil, err
		}
	}
	return f.users, nil
}

// fileParser accumulates the users from the lines parsed so far.
type fileParser struct {
	users      []*User
	byName     map[string]*User
	bySkeleton map[string]*User
	byKey      map[id.Fingerprint]*User
}

func (f *fileParser) addKey(k pubkey.NamedKey) *pubkey.Error {
	var unusable *pubkey.Error
	if errors.As(k.Check(), &unusable) {
		return unusable
	}
	user, err := f.findOrAddUser(k.Name)
	if err != nil {
		return err
	}
	switch other := f.byKey[k.Print]; other {
	case nil:
		f.byKey[k.Print] = user
		user.Keys = append(user.Keys, k)
	case user:
	default:
		return &pubkey.Error{What: fmt.Sprintf("%s has a key that %s has too", user.Name.Display, other.Name.Display), Do: "A key belongs to one nickname."}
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
	user := &User{Name: name}
	for _, skeleton := range name.Skeletons {
		if other := f.bySkeleton[skeleton]; other != nil && other != user {
			return nil, &pubkey.Error{What: fmt.Sprintf("the nickname %s looks like %s", name.Display, other.Name.Display),
				Do: "Spell one user's nickname alike on each line, and give another user another nickname."}
		}
		f.bySkeleton[skeleton] = user
	}
	f.byName[name.Key] = user
	f.users = append(f.users, user)
	return user, nil
}
