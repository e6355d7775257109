// Command client sends requests at a fixed rate, and appends each result to a file as a line of JSON.
// It uses a file because pod logs pause while containerd restarts.
//
//	client FILE TARGET=ADDRESS...
//
// An address is a URL to get, or a name to resolve.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

const (
	interval = 200 * time.Millisecond
	timeout  = 3 * time.Second
)

type result struct {
	At     int64  `json:"at"`
	Target string `json:"target"`
	Error  string `json:"error,omitempty"`
}

// Each request has a new connection, so that the Service chooses a pod for it.
var client = http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}

func get(url string) error {
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

func resolve(name string) error {
	limited, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	// A shared resolver would merge this lookup with one that still waits.
	_, err := new(net.Resolver).LookupIP(limited, "ip4", name)
	return err
}

func request(target, address string) result {
	send := resolve
	if strings.HasPrefix(address, "http://") {
		send = get
	}
	outcome := result{At: time.Now().UnixMilli(), Target: target}
	if err := send(address); err != nil {
		outcome.Error = err.Error()
	}
	return outcome
}

func main() {
	file, err := os.OpenFile(os.Args[1], os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	for range time.Tick(interval) {
		for _, argument := range os.Args[2:] {
			target, address, _ := strings.Cut(argument, "=")
			go func() {
				if err := json.NewEncoder(file).Encode(request(target, address)); err != nil {
					log.Fatal(err)
				}
			}()
		}
	}
}
