package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	lua "github.com/yuin/gopher-lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	luajson "layeh.com/gopher-json"
)

type health struct {
	Status  string `json:"status"`
	Message string `json:"message"`
}

// What Argo CD opens for a health check from its ConfigMap, but for os, which has only time and date there.
var libraries = []struct {
	name string
	open lua.LGFunction
}{
	{lua.LoadLibName, lua.OpenPackage},
	{lua.BaseLibName, lua.OpenBase},
	{lua.TabLibName, lua.OpenTable},
}

// argo runs the object's health check within the limits of Argo CD: one second, and neither string nor math functions.
// Without a check, Argo CD takes no notice of the object's health.
func argo(object *unstructured.Unstructured, config map[string]string) (health, error) {
	gvk := object.GroupVersionKind()
	script, ok := config[fmt.Sprintf("resource.customizations.health.%s_%s", gvk.Group, gvk.Kind)]
	if !ok {
		return health{}, nil
	}
	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()
	for _, library := range libraries {
		if err := state.CallByParam(lua.P{Fn: state.NewFunction(library.open), Protect: true}, lua.LString(library.name)); err != nil {
			return health{}, err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	state.SetContext(ctx)
	text, err := json.Marshal(object.Object)
	if err != nil {
		return health{}, err
	}
	value, err := luajson.Decode(state, text)
	if err != nil {
		return health{}, err
	}
	state.SetGlobal("obj", value)
	if err := state.DoString(script); err != nil {
		return health{}, err
	}
	encoded, err := luajson.Encode(state.Get(-1))
	if err != nil {
		return health{}, err
	}
	var found health
	return found, json.Unmarshal(encoded, &found)
}
