// Package jaegerstorage has only Jaeger's storage in memory.
package jaegerstorage

import (
	"context"
	"fmt"

	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/extension"

	"github.com/jaegertracing/jaeger/internal/storage/v1"
	settings "github.com/jaegertracing/jaeger/internal/storage/v1/memory"
	"github.com/jaegertracing/jaeger/internal/storage/v2/api/tracestore"
	"github.com/jaegertracing/jaeger/internal/storage/v2/memory"
	"github.com/jaegertracing/jaeger/internal/telemetry"
)

// ID is the name of this extension in the configuration.
var ID = component.MustNewID("jaeger_storage")

type config struct {
	Backends map[string]struct {
		Memory settings.Configuration `mapstructure:"memory"`
	} `mapstructure:"backends"`
}

type stores struct {
	component.StartFunc
	component.ShutdownFunc
	byName map[string]*memory.Factory
}

func NewFactory() extension.Factory {
	newConfig := func() component.Config { return &config{} }
	return extension.NewFactory(ID.Type(), newConfig, create, component.StabilityLevelStable)
}

func create(_ context.Context, _ extension.Settings, given component.Config) (extension.Extension, error) {
	all := &stores{byName: map[string]*memory.Factory{}}
	for name, backend := range given.(*config).Backends {
		store, err := memory.NewFactory(backend.Memory, telemetry.NoopSettings())
		if err != nil {
			return nil, err
		}
		all.byName[name] = store
	}
	return all, nil
}

func find(name string, host component.Host) (*memory.Factory, error) {
	if all, ok := host.GetExtensions()[ID].(*stores); ok && all.byName[name] != nil {
		return all.byName[name], nil
	}
	return nil, fmt.Errorf("there is no storage %q", name)
}

func GetTraceStoreFactory(name string, host component.Host) (tracestore.Factory, error) {
	return find(name, host)
}

func GetSamplingStoreFactory(name string, host component.Host) (storage.SamplingStoreFactory, error) {
	return find(name, host)
}

func GetMetricStorageFactory(name string, _ component.Host) (storage.MetricStoreFactory, error) {
	return nil, fmt.Errorf("there is no storage %q for metrics", name)
}
