// Command leader competes for the existing Lease at the URL in its argument, and is Ready only
// while it holds it. SSL_CERT_FILE must name the cluster's certificate authority.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

const (
	tokenFile     = "/var/run/secrets/kubernetes.io/serviceaccount/token"
	microTime     = "2006-01-02T15:04:05.000000Z"
	leaseDuration = 30 * time.Second
	retryPeriod   = 2 * time.Second
)

type lease struct {
	// With its resourceVersion, only one of two competing updates succeeds.
	Metadata json.RawMessage `json:"metadata"`
	Spec     struct {
		HolderIdentity string `json:"holderIdentity"`
		RenewTime      string `json:"renewTime"`
	} `json:"spec"`
}

var client = http.Client{Timeout: 5 * time.Second}

func main() {
	var heldUntil atomic.Int64
	go func() {
		for ; ; time.Sleep(retryPeriod) {
			now := time.Now()
			if err := acquire(os.Args[1], os.Getenv("HOSTNAME"), now); err != nil {
				log.Print(err)
				continue
			}
			heldUntil.Store(now.Add(leaseDuration).Unix())
		}
	}()
	log.Fatal(http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if time.Now().Unix() >= heldUntil.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})))
}

func acquire(url, identity string, now time.Time) error {
	current, err := send(http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	renewed, err := time.Parse(microTime, current.Spec.RenewTime)
	isHeld := err == nil && now.Sub(renewed) < leaseDuration
	if isHeld && current.Spec.HolderIdentity != identity {
		return errors.New("the Lease is held by " + current.Spec.HolderIdentity)
	}
	current.Spec.HolderIdentity = identity
	current.Spec.RenewTime = now.UTC().Format(microTime)
	body, err := json.Marshal(current)
	if err != nil {
		return err
	}
	_, err = send(http.MethodPut, url, body)
	return err
}

func send(method, url string, body []byte) (*lease, error) {
	token, err := os.ReadFile(tokenFile)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequest(method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	request.Header.Set("Content-Type", "application/json")
	// A connection that is kept would outlive the API server.
	request.Close = true
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, errors.New(response.Status)
	}
	result := &lease{}
	return result, json.NewDecoder(response.Body).Decode(result)
}
