// Says what GitOps tools make of objects, with the libraries that the tools use: kstatus and health expressions of Flux, the summary of Rancher
// Fleet, and health checks of Argo CD.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	fluxstatus "github.com/fluxcd/cli-utils/pkg/kstatus/status"
	kustomizev1 "github.com/fluxcd/kustomize-controller/api/v1"
	"github.com/fluxcd/pkg/runtime/cel"
	"github.com/rancher/wrangler/v3/pkg/summary"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/yaml"
)

type question struct {
	Objects []unstructured.Unstructured
	// The data of Argo CD's ConfigMap argocd-cm.
	ArgoCD map[string]string
	// Flux' Kustomizations, in YAML.
	Kustomizations []string
}

type answer struct {
	Kstatus string `json:"kstatus"`
	Flux    string `json:"flux"`
	// One for each Kustomization: by its health expressions, or as Flux does without any.
	Kustomizations []string `json:"kustomizations"`
	Fleet          string   `json:"fleet"`
	Argo           health   `json:"argo"`
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	var asked question
	if err := json.NewDecoder(os.Stdin).Decode(&asked); err != nil {
		return err
	}
	answers := []answer{}
	for i := range asked.Objects {
		found, err := judge(&asked.Objects[i], asked)
		if err != nil {
			return fmt.Errorf("object %d: %w", i, err)
		}
		answers = append(answers, found)
	}
	return json.NewEncoder(os.Stdout).Encode(answers)
}

func judge(object *unstructured.Unstructured, asked question) (answer, error) {
	general, err := kstatus.Compute(object)
	if err != nil {
		return answer{}, err
	}
	flux, err := fluxstatus.Compute(object)
	if err != nil {
		return answer{}, err
	}
	found := answer{Kstatus: general.Status.String(), Flux: flux.Status.String(), Fleet: fleet(object)}
	for _, text := range asked.Kustomizations {
		status, err := expressed(object, text, flux)
		if err != nil {
			return answer{}, err
		}
		found.Kustomizations = append(found.Kustomizations, status)
	}
	found.Argo, err = argo(object, asked.ArgoCD)
	return found, err
}

func fleet(object *unstructured.Unstructured) string {
	switch found := summary.Summarize(object); {
	case found.Error:
		return "error"
	case found.Transitioning:
		return "transitioning"
	default:
		return "ready"
	}
}

// expressed returns the status that Flux sees when it applies the object with this Kustomization.
func expressed(object *unstructured.Unstructured, text string, without *fluxstatus.Result) (string, error) {
	var kustomization kustomizev1.Kustomization
	if err := yaml.UnmarshalStrict([]byte(text), &kustomization); err != nil {
		return "", err
	}
	for _, check := range kustomization.Spec.HealthCheckExprs {
		if check.APIVersion != object.GetAPIVersion() || check.Kind != object.GetKind() {
			continue
		}
		evaluator, err := cel.NewStatusEvaluator(&check.HealthCheckExpressions)
		if err != nil {
			return "", err
		}
		result, err := evaluator.Evaluate(context.Background(), object)
		if err != nil {
			return "", err
		}
		return result.Status.String(), nil
	}
	return without.Status.String(), nil
}
