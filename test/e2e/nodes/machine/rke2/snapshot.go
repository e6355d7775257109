package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

const datastore = data + "server/db/etcd"

// snapshot is `etcd-snapshot save --name NAME`: it creates a file named after NAME, the node and the time, and logs its name.
// It ignores further flags.
func snapshot(args []string) error {
	if len(args) < 3 || args[0] != "save" || args[1] != "--name" {
		return fmt.Errorf("only `save --name NAME` is known here, not %q", args)
	}
	node, err := os.Hostname()
	if err != nil {
		return err
	}
	folder := data + "server/db/snapshots"
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	name := fmt.Sprintf("%s-%s-%d", args[2], node, time.Now().Unix())
	if err := save(folder + "/" + name); err != nil {
		return err
	}
	say("level=info", fmt.Sprintf("msg=%q", "Snapshot "+name+" saved."))
	return nil
}

// save writes a real snapshot if the machine runs a real etcd, and otherwise only a file.
func save(file string) error {
	if _, err := os.Stat(datastore + "/member/snap/db"); err != nil {
		database := []byte("etcd\n")
		checksum := sha256.Sum256(database)
		return os.WriteFile(file, append(database, checksum[:]...), 0o600)
	}
	return etcdctl("snapshot", "save", file)
}

// restore is `server --cluster-reset --cluster-reset-restore-path=FILE`. As the real program does, it moves the datastore aside and creates
// one from the snapshot, whose only member is this server (Restore in k3s, pkg/etcd/etcd.go).
func restore(flags []string) error {
	_, file, known := strings.Cut(strings.Join(flags, " "), "--cluster-reset --cluster-reset-restore-path=")
	if !known {
		return fmt.Errorf("only `--cluster-reset --cluster-reset-restore-path=FILE` is known here, not %q", flags)
	}
	manifest, err := os.ReadFile(config + "static-pods/etcd.yaml")
	if err != nil {
		return err
	}
	// etcd derives a member's ID from its URL, and the snapshot contains that ID.
	peer := regexp.MustCompile(`--initial-advertise-peer-urls=(\S+)`).FindStringSubmatch(string(manifest))
	if peer == nil {
		return errors.New("this machine runs no real etcd")
	}
	if err := os.Rename(datastore, fmt.Sprintf("%s-old-%d", datastore, time.Now().Unix())); err != nil {
		return err
	}
	return etcdctl("snapshot", "restore", file, "--data-dir", datastore, "--initial-advertise-peer-urls", peer[1],
		"--initial-cluster", "default="+peer[1])
}

func etcdctl(args ...string) error {
	if output, err := exec.Command(data+"bin/etcdctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("etcdctl %s: %w: %s", strings.Join(args, " "), err, output)
	}
	return nil
}
