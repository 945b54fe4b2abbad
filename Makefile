# Entry point for all build and test commands. `make help` lists the targets.

.DEFAULT_GOAL := all
.NOTPARALLEL:
.SUFFIXES:

# x64 or arm64. The names used by uname and dpkg also work.
ARCH ?= $(shell uname -m)
PREFIX ?= /usr/local
DESTDIR ?=
ARGS ?=
SEEDS ?= 1..100
JOBS ?= 2
NODES ?= 2000
TARGET ?=
SECONDS ?= 60
SEED ?= 1
CUT ?= 120
ROUNDS ?= 3
REAP ?=
MINUTES ?= 30
FAULTS ?=
RATE ?= 10
COUNT ?= 500
FILTER ?= *
PEER ?= /usr/bin/serf
PEERS ?= 100

# Only the SDK needs ICU, and this setting removes that dependency.
export DOTNET_SYSTEM_GLOBALIZATION_INVARIANT := 1
export DOTNET_CLI_TELEMETRY_OPTOUT := 1
export DOTNET_NOLOGO := 1
# On first use, the SDK checks for workload updates and complains if it cannot. This project does not use workloads.
export DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE := 1

processor = $(patsubst x86_64,x64,$(patsubst amd64,x64,$(patsubst aarch64,arm64,$(1))))
PROCESSOR := $(call processor,$(ARCH))
HOST := $(call processor,$(shell uname -m))
CROSS_x64 := x86_64-linux-gnu-gcc
CROSS_arm64 := aarch64-linux-gnu-gcc
LINKER ?= $(if $(filter $(HOST),$(PROCESSOR)),gcc,$(CROSS_$(PROCESSOR)))
# Timestamp for all files in a package, so that builds of the same commit are reproducible.
SOURCE_DATE_EPOCH ?= $(shell sh build/version.sh time)
export LINKER PROCESSOR SOURCE_DATE_EPOCH

SIZE_MAX := 10999999
VERSION := $(or $(shell sh build/version.sh),$(error Cannot determine the version))
PROGRAM := -r linux-$(PROCESSOR) -p:CppCompilerAndLinker=$(LINKER) -p:ProgramVersion=$(VERSION)
QUIET := --nologo -v quiet

# Includes directories, whose modification time changes when a file is added or removed.
SOURCES := $(shell find src rd.xml build/static-link.targets build/order.txt Directory.Build.props Directory.Build.targets Directory.Packages.props)

.PHONY: all help run demo build test lint aot order blackbox partition soak endure network outcomes balancer image containers deb sim simall model simtrace simscale simfail fuzz bench compare crowd ssh check clean install uninstall dist packages install-test upgrade-test eviction tool-package texts prerequisites-aot prerequisites-test prerequisites-partition prerequisites-deb prerequisites-dist FORCE

all: out/serf texts ## build the program: out/serf

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo
	@echo '  ARCH=arm64         target architecture: x64 or arm64; defaults to that of this machine'
	@echo '  LINKER=gcc         C compiler used for linking'
	@echo '  PREFIX=/usr/local DESTDIR=   where `make install` puts the files'
	@echo '  ARGS=              agent flags for `make run`'
	@echo '  SEEDS=1..100       seeds for `make sim`, `make simall` and `make simtrace`'
	@echo '  JOBS=2             number of simulations to run in parallel'
	@echo '  FILTER=*           benchmarks for `make bench`, such as *Lzw*'
	@echo '  PEER=/usr/bin/serf ROUNDS=3 FILTER=*   for `make compare`: other program, rounds, measurements such as latency*,rate'
	@echo '  NODES=2000         cluster size for `make simscale` (other flags in ARGS) and `make crowd` (PEERS=100 for HashiCorp Serf)'
	@echo '  CUT=120 ROUNDS=3 REAP=   for `make partition`: duration in seconds, rounds, seconds until failed members are reaped'
	@echo '  MINUTES=30         duration of `make soak`, at least 20 for the memory check; SEED=1 selects the workload'
	@echo '  FAULTS=kill,cut RATE=10   for `make endure`: kinds of faults, or none; events per node and second'
	@echo '  FAULTS=link,nat SERF_BINARY=   for `make network`: kinds of faults; the program to test, if not out/serf'
	@echo '  COUNT=500 SEED=1 SERF_BINARY=   for `make outcomes`: how many exit codes 0 to check, the seed, and the program'
	@echo '  TARGET= SECONDS=60 SEED=1   for `make fuzz`: target, duration and seed'

run: out/serf ## build if needed and start an agent; pass flags in ARGS
	@exec out/serf agent $(ARGS)

demo: out/serf ## start three local agents, send an event and show the handlers' output
	@sh build/demo.sh out/serf

build: prerequisites-test ## compile everything, including the tests
	dotnet build Serf.Native.sln $(QUIET)

test: prerequisites-test ## run the unit tests, and each fuzz target briefly
	@status=0; for project in Serf.Core.Tests Serf.Tests Serf.Library.Tests Serf.Fuzz.Tests; do \
	  sh build/test.sh tests/$$project || status=1; \
	done; exit $$status

lint: prerequisites-test ## compile everything with the analyzers on
	dotnet build Serf.Native.sln $(QUIET) --no-incremental -p:RunAnalyzers=true

aot: out/serf ## build the program and check that it is static, within the size limit, and linked in a current order
	@sh build/check-binary.sh out/serf $(SIZE_MAX)
	@sh build/check-order.sh build/order.txt artifacts/bin/Serf/release_linux-$(PROCESSOR)/native/serf.dbg

order: prerequisites-aot prerequisites-partition ## regenerate build/order.txt, the function order for the linker; run after large changes
	@# This build has symbols and the normal build does not, so neither may reuse the other's output.
	rm -f artifacts/bin/Serf/release*/native/serf
	dotnet publish src/Serf/Serf.csproj -c Release -o artifacts/order $(QUIET) $(PROGRAM) -p:StripSymbols=false
	rm -f artifacts/bin/Serf/release*/native/serf
	sh build/isolated.sh sh build/order.sh artifacts/order

blackbox: prerequisites-test out/serf ## run the end-to-end tests, with HashiCorp Serf if it is installed
	SERF_BINARY="$(CURDIR)/out/serf" sh build/test.sh tests/Serf.Blackbox.Tests

partition: prerequisites-test prerequisites-partition out/serf ## partition six-node clusters and time their recovery: CUT=120 ROUNDS=3 REAP=30
	@rm -f artifacts/partition.md
	SERF_BINARY="$(CURDIR)/out/serf" SERF_REPORT="$(CURDIR)/artifacts/partition.md" SERF_CUT="$(CUT)" \
	  SERF_ROUNDS="$(ROUNDS)" SERF_REAP="$(REAP)" dotnet test tests/Serf.Blackbox.Tests --nologo --filter PartitionReport
	@cat artifacts/partition.md

soak: prerequisites-test out/serf ## run ten agents under load and check for leaks and lost events: MINUTES=30 SEED=1
	@rm -f artifacts/soak.md
	status=0; SERF_BINARY="$(CURDIR)/out/serf" SERF_REPORT="$(CURDIR)/artifacts/soak.md" SERF_MINUTES="$(MINUTES)" \
	  SERF_SEED="$(SEED)" dotnet test tests/Serf.Blackbox.Tests --nologo --filter SoakReport || status=1; \
	  cat artifacts/soak.md; exit $$status

endure: NODES := 5
endure: prerequisites-test prerequisites-partition out/serf ## test event stores under kills, partitions, full disks and corruption: MINUTES=30 SEED=1 NODES=5
	dotnet build tests/Serf.Blackbox.Tests $(QUIET)
	@SERF_BINARY="$(CURDIR)/out/serf" SERF_MINUTES="$(MINUTES)" SERF_SEED="$(SEED)" SERF_NODES="$(NODES)" SERF_RATE="$(RATE)" \
	  SERF_FAULTS="$(FAULTS)" sh build/endure.sh EnduranceReport "$(CURDIR)/artifacts/endure.md"

network: prerequisites-test prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## test eight hosts under random link, firewall and NAT faults: MINUTES=30 SEED=1
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	@sh build/prerequisites.sh firewall
	dotnet build tests/Serf.Blackbox.Tests $(QUIET)
	@SERF_BINARY="$(abspath $(or $(SERF_BINARY),out/serf))" SERF_PEER='$(PEER)' SERF_MINUTES="$(MINUTES)" SERF_SEED="$(SEED)" \
	  SERF_FAULTS="$(FAULTS)" sh build/endure.sh NetworkReport "$(CURDIR)/artifacts/network.md"

outcomes: prerequisites-test prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## compare exit codes with what the handlers did, under random faults: COUNT=500 SEED=1
	dotnet build tests/Serf.Blackbox.Tests $(QUIET)
	@SERF_BINARY="$(abspath $(or $(SERF_BINARY),out/serf))" SERF_COUNT="$(COUNT)" SERF_SEED="$(SEED)" \
	  sh build/endure.sh OutcomeReport "$(CURDIR)/artifacts/outcomes.md"

balancer: prerequisites-partition out/serf ## test twelve web servers behind HAProxy through deploys, restarts and kills
	sh build/isolated.sh python3 tests/balancer/scenario.py out/serf

eviction: MINUTES := 10
eviction: prerequisites-test prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## test the library's cache sample with kills and restarts: MINUTES=10 SEED=1
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	dotnet build docs/samples/Cache $(QUIET)
	sh build/isolated.sh python3 tests/cache/scenario.py '$(or $(SERF_BINARY),out/serf)' '$(PEER)' \
	  artifacts/bin/Cache/debug/Cache.dll '$(MINUTES)' '$(SEED)'

upgrade-test: prerequisites-partition artifacts/releases/1.12.33 artifacts/releases/1.18.0 $(if $(SERF_BINARY),,out/serf) ## upgrade busy clusters of earlier releases, and roll them back; needs the Git history
	sh build/isolated.sh sh tests/upgrade/run.sh '$(or $(SERF_BINARY),out/serf)' $(filter artifacts/releases/%,$^)

COMMIT_1.12.33 := 026319d8
COMMIT_1.18.0 := bdf2613d
artifacts/releases/%:
	@sh build/release.sh $(COMMIT_$*) $* $@

containers: out/serf ## test the image, the Compose file and the Kubernetes manifests with podman; needs root
	sh tests/containers/run.sh out/serf

sim: prerequisites-test ## simulate clusters: SEEDS=1..100 JOBS=2
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -seeds $(SEEDS) -jobs $(JOBS)

simall: prerequisites-test ## simulate agents with all features, workloads and faults at once: SEEDS=1..100
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -all $(SEEDS)

model: ## check the model of the voters of serf once; needs spin and gcc
	sh tests/models/check.sh

simtrace: prerequisites-aot prerequisites-test ## check that the simulator behaves the same when compiled ahead of time as under the JIT
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet publish tests/Serf.Simulation -c Release -o artifacts/simulator $(QUIET) $(PROGRAM)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll \
	  -seeds $(SEEDS) -jobs 1 -trace > artifacts/trace-jit
	artifacts/simulator/serf-sim -seeds $(SEEDS) -jobs 1 -trace > artifacts/trace-aot
	cmp artifacts/trace-jit artifacts/trace-aot

simscale: prerequisites-test ## simulate one large cluster: NODES=10000 ARGS='-converged -svg FILE'
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -nodes $(NODES) $(ARGS)

simfail: NODES := 10
simfail: SEEDS := 100
simfail: prerequisites-test ## simulate failure detection and count false alarms: NODES=10 SEEDS=1000
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -failures $(NODES) -seeds $(SEEDS) -jobs $(JOBS) $(ARGS)

fuzz: prerequisites-test ## fuzz TARGET, or all targets in turn, for SECONDS each
	dotnet build fuzz/Serf.Fuzz -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Fuzz/release/Serf.Fuzz.dll artifacts/fuzz $(SECONDS) $(SEED) $(TARGET)

bench: prerequisites-test ## run the microbenchmarks that match FILTER (all take a few minutes): docs/benchmarks.md
	dotnet build bench/Serf.Bench -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Bench/release/Serf.Bench.dll --artifacts artifacts/bench --filter '$(FILTER)'

compare: prerequisites-test prerequisites-partition out/serf ## compare Serf.Native with PEER=/usr/bin/serf: docs/benchmarks.md
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary=out/serf -peer='$(PEER)' -rounds='$(ROUNDS)' -filter='$(FILTER)' -report=artifacts/compare.md

crowd: prerequisites-test prerequisites-partition out/serf ## measure a large cluster of real agents: NODES=1000, compared with PEERS=100 of PEER=/usr/bin/serf
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary=out/serf -peer='$(PEER)' -rounds=1 -nodes=$(NODES) -peers=$(PEERS) -report=artifacts/crowd.md

ssh: NODES := 8,1000
ssh: prerequisites-test prerequisites-partition out/serf ## measure `serf run` beside pssh and clush: NODES=8,1000 ROUNDS=3 FILTER=ssh,true,lines,bytes,yes
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary=out/serf -rounds='$(ROUNDS)' -filter='$(FILTER)' -targets=$(NODES) -report=artifacts/ssh.md

check: build lint test aot blackbox ## run build, lint, test, aot and blackbox

# Does not build anything: root would own the output, and the next `make` as a normal user could not overwrite it.
install: ## install the built program with man page, completions and service: PREFIX=/usr/local DESTDIR=
	@FROM=out PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh build/install.sh
	@out/serf version | grep -qx 'Serf.Native $(VERSION)' || echo 'The source has changed since this program was built. `make` builds version $(VERSION).'

uninstall: ## stop the service and remove the files installed by `make install`
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh build/install.sh uninstall

deb: prerequisites-deb out/serf texts ## build the Debian package: out/serf-native_VERSION_ARCHITECTURE.deb
	@sh build/deb.sh out out '$(VERSION)' $(PROCESSOR)

image: out/serf ## build the container image `serf` from out/serf and busybox-static: ENGINE=docker or podman
	@sh build/image.sh out/serf

# Used by dist.sh: the .NET tool package for one architecture.
tool-package: out/serf
	dotnet pack src/Serf -c Release $(PROGRAM) $(PACK)

packages: prerequisites-test ## build the three NuGet packages of the .NET library into out/packages
	rm -rf out/packages
	for package in Cluster Hosting Testing; do \
	  dotnet pack src/Serf.Native.$$package -o out/packages --artifacts-path artifacts/library $(QUIET) \
	    -p:LibraryVersion=$(VERSION) || exit 1; \
	done

install-test: prerequisites-aot packages ## install the library's packages into a new project, and run it with the JIT and native AOT
	@sh build/test-packages.sh out/packages '$(VERSION)'

dist: prerequisites-dist ## build all packages for both architectures into out/dist
	@sh build/dist.sh '$(VERSION)'

texts: out/texts/serf.1
out/texts/serf.1: out/serf build/texts.sh build/man.sh build/components.sh
	@LINKER=$(LINKER) sh build/texts.sh artifacts/bin/Serf/release_linux-$(PROCESSOR) '$(VERSION)' $(PROCESSOR) out/texts

clean: ## remove all build output
	rm -rf out artifacts TestResults

# Only the compiler's exit code matters. Linker warnings about the C library are expected for a static executable.
out/serf: $(SOURCES) artifacts/settings | prerequisites-aot
	dotnet publish src/Serf/Serf.csproj -c Release -o out $(QUIET) $(PROGRAM)
	@touch $@

# Changes whenever a variable, the version, the SDK, OpenSSL or libsodium changes, which triggers a rebuild.
artifacts/settings: FORCE | prerequisites-aot
	@mkdir -p artifacts
	@echo "$(PROGRAM) $$(dotnet --version 2>&1) $$(echo OPENSSL_VERSION_TEXT | $(LINKER) -E -P -include openssl/opensslv.h - 2>&1 | tail -n 1)" >$@.new
	@cksum "$$($(LINKER) -print-file-name=libsodium.a)" >>$@.new 2>&1 || :
	@cmp -s $@.new $@ || cp $@.new $@

prerequisites-aot prerequisites-test prerequisites-partition prerequisites-deb prerequisites-dist: prerequisites-%:
	@sh build/prerequisites.sh $*

FORCE:
