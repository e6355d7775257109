package main

import (
	"crypto/md5"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	templates = config + "static-pods/"
	manifests = data + "agent/pod-manifests/"
	// The real program needs about a minute. This is still longer than a new API server needs to count as stable in the tests.
	lateBy = 20 * time.Second
)

// earlyManifests does what the real program does before it starts the kubelet: it removes the manifest of kube-proxy and, on a server, writes
// those of etcd and the API server (pkg/executor/staticpod/staticpod.go in RKE2).
func earlyManifests(role string) error {
	if err := os.MkdirAll(manifests, 0o700); err != nil {
		return err
	}
	if err := os.RemoveAll(manifests + "kube-proxy.yaml"); err != nil {
		return err
	}
	if role != "server" {
		return nil
	}
	// This folder marks a member of etcd. A real etcd replaces it while it is empty.
	if err := os.MkdirAll(data+"server/db/etcd/member/wal", 0o700); err != nil {
		return err
	}
	return writeManifests(configured("etcd.yaml", "kube-apiserver.yaml"))
}

// lateManifests writes the other manifests. Until then, the old controller manager runs and matches its old manifest.
func lateManifests(role string) error {
	files := configured("kube-proxy.yaml")
	if role == "server" {
		files = configured("kube-controller-manager.yaml", "kube-proxy.yaml")
	}
	if len(files) == 0 {
		return nil
	}
	time.Sleep(lateBy)
	awaitAPIServer(role)
	return writeManifests(files)
}

// configured returns the files for which the machine has a template.
func configured(files ...string) []string {
	return slices.DeleteFunc(files, func(file string) bool {
		_, err := os.Stat(templates + file)
		return err != nil
	})
}

// writeManifests derives a pod's UID from its specification and leaves an unchanged file alone, as the real program does. So the kubelet
// replaces only pods that a release has changed.
func writeManifests(files []string) error {
	for _, file := range files {
		text, err := os.ReadFile(templates + file)
		if err != nil {
			return err
		}
		manifest := strings.ReplaceAll(string(text), "RELEASE", strings.ReplaceAll(version, "+", "-"))
		switch fault {
		case "flag":
			manifest = strings.Replace(manifest, "--allow-privileged", "--no-such-flag", 1)
		case "late-flag":
			manifest = strings.Replace(manifest, "--known-flag", "--no-such-flag", 1)
		}
		manifest = strings.Replace(manifest, "uid: UID", fmt.Sprintf("uid: \"%x\"", md5.Sum([]byte(manifest))), 1)
		if existing, _ := os.ReadFile(manifests + file); string(existing) == manifest {
			continue
		}
		// The kubelet must not read half a file.
		temporary := data + "agent/" + file
		if err := os.WriteFile(temporary, []byte(manifest), 0o600); err != nil {
			return err
		}
		if err := os.Rename(temporary, manifests+file); err != nil {
			return err
		}
	}
	return nil
}
