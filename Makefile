# The one place that knows the commands. `make help` lists the targets.

.DEFAULT_GOAL := all
.NOTPARALLEL:
.SUFFIXES:

# x64 or arm64; the names that uname and dpkg use are understood as well.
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
FILTER ?= *
PEER ?= /usr/bin/serf
PEERS ?= 100

# Only the SDK itself wants ICU, and only where it is not told otherwise.
export DOTNET_SYSTEM_GLOBALIZATION_INVARIANT := 1
export DOTNET_CLI_TELEMETRY_OPTOUT := 1
export DOTNET_NOLOGO := 1
# The SDK looks for newer workloads at its first use, and reports where it finds none. This project needs no workload.
export DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE := 1

processor = $(patsubst x86_64,x64,$(patsubst amd64,x64,$(patsubst aarch64,arm64,$(1))))
PROCESSOR := $(call processor,$(ARCH))
HOST := $(call processor,$(shell uname -m))
CROSS_x64 := x86_64-linux-gnu-gcc
CROSS_arm64 := aarch64-linux-gnu-gcc
LINKER ?= $(if $(filter $(HOST),$(PROCESSOR)),gcc,$(CROSS_$(PROCESSOR)))
# The time of everything in a package, so that one commit gives the same bytes again.
SOURCE_DATE_EPOCH ?= $(shell git -c safe.directory='*' log -1 --format=%ct 2>/dev/null || date -r Makefile +%s)
export LINKER PROCESSOR SOURCE_DATE_EPOCH

SIZE_MAX := 8200000
VERSION := $(shell sh build/version.sh)
PROGRAM := -r linux-$(PROCESSOR) -p:CppCompilerAndLinker=$(LINKER) -p:ProgramVersion=$(VERSION)
QUIET := --nologo -v quiet

# Folders too: their times change when a file is added or taken away.
SOURCES := $(shell find src rd.xml build/cipher.targets build/order.txt Directory.Build.props Directory.Build.targets Directory.Packages.props)

.PHONY: all help run demo build test lint aot order blackbox partition soak endure balancer deb sim simtrace simscale simfail fuzz bench compare crowd ssh check clean install uninstall dist tool-package texts prerequisites-aot prerequisites-test prerequisites-partition prerequisites-deb FORCE

all: out/serf texts ## build the program: out/serf

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "  %-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo
	@echo '  ARCH=arm64         the processor the program is built for: x64 or arm64, this machine'"'"'s by default'
	@echo '  LINKER=gcc         the C compiler that links it'
	@echo '  PREFIX=/usr/local DESTDIR=   where `make install` puts it'
	@echo '  ARGS=              flags of the agent that `make run` starts'
	@echo '  SEEDS=1..100       the worlds that `make sim` and `make simtrace` run'
	@echo '  JOBS=2             how many of them at the same time'
	@echo '  FILTER=*           the benchmarks that `make bench` runs, such as *Lzw*'
	@echo '  PEER=/usr/bin/serf ROUNDS=3 FILTER=*   for `make compare`: beside whom, how often, which measures, such as latency*,rate'
	@echo '  NODES=2000         the nodes of `make simscale`, its other flags through ARGS; for `make crowd` beside PEERS=100 originals'
	@echo '  CUT=120 ROUNDS=3 REAP=   for `make partition`: seconds of a cut, how often, after how many the lost are forgotten'
	@echo '  MINUTES=30         how long `make soak` goes on, 20 at least for a verdict on memory; SEED=1 what is done'
	@echo '  FAULTS=kill,cut RATE=10   for `make endure`: the kinds of faults, or none; the events of each node a second'
	@echo '  TARGET= SECONDS=60 SEED=1   what `make fuzz` searches, how long, and from which number'

run: out/serf ## build what is missing and start an agent; flags through ARGS
	@exec out/serf agent $(ARGS)

demo: out/serf ## three agents on this machine, one event, every node's handler
	@sh build/demo.sh out/serf

build: prerequisites-test ## compile everything, the tests included
	dotnet build Serf.Native.sln $(QUIET)

test: prerequisites-test ## unit tests, and every fuzz target briefly
	@status=0; for project in Serf.Core.Tests Serf.Tests Serf.Fuzz.Tests; do \
	  sh build/test.sh tests/$$project || status=1; \
	done; exit $$status

lint: prerequisites-test ## compile everything with the analyzers on
	dotnet build Serf.Native.sln $(QUIET) --no-incremental -p:RunAnalyzers=true

aot: out/serf ## build the program and check that it is one small static file
	@sh build/check-binary.sh out/serf $(SIZE_MAX)

order: prerequisites-aot prerequisites-partition ## find the functions that agents run, for build/order.txt: after large changes
	@# Neither this build nor the next one may take over the other's file: only one of them has symbols.
	rm -f artifacts/bin/Serf/release*/native/serf
	dotnet publish src/Serf/Serf.csproj -c Release -o artifacts/order $(QUIET) $(PROGRAM) -p:StripSymbols=false
	rm -f artifacts/bin/Serf/release*/native/serf
	sh build/isolated.sh sh build/order.sh artifacts/order

blackbox: prerequisites-test out/serf ## drive the program as a user does; beside the original where it is installed
	SERF_BINARY="$(CURDIR)/out/serf" sh build/test.sh tests/Serf.Blackbox.Tests

partition: prerequisites-test prerequisites-partition out/serf ## cut clusters of six in two and time how they heal: CUT=120 ROUNDS=3 REAP=30
	@rm -f artifacts/partition.md
	SERF_BINARY="$(CURDIR)/out/serf" SERF_REPORT="$(CURDIR)/artifacts/partition.md" SERF_CUT="$(CUT)" \
	  SERF_ROUNDS="$(ROUNDS)" SERF_REAP="$(REAP)" dotnet test tests/Serf.Blackbox.Tests --nologo --filter PartitionReport
	@cat artifacts/partition.md

soak: prerequisites-test out/serf ## ten agents under load, what they hold and every event: MINUTES=30 SEED=1
	@rm -f artifacts/soak.md
	status=0; SERF_BINARY="$(CURDIR)/out/serf" SERF_REPORT="$(CURDIR)/artifacts/soak.md" SERF_MINUTES="$(MINUTES)" \
	  SERF_SEED="$(SEED)" dotnet test tests/Serf.Blackbox.Tests --nologo --filter SoakReport || status=1; \
	  cat artifacts/soak.md; exit $$status

endure: NODES := 5
endure: prerequisites-test prerequisites-partition out/serf ## event stores under kills, cuts, full disks and damage: MINUTES=30 SEED=1 NODES=5
	dotnet build tests/Serf.Blackbox.Tests $(QUIET)
	@SERF_BINARY="$(CURDIR)/out/serf" SERF_MINUTES="$(MINUTES)" SERF_SEED="$(SEED)" SERF_NODES="$(NODES)" SERF_RATE="$(RATE)" \
	  SERF_FAULTS="$(FAULTS)" sh build/endure.sh "$(CURDIR)/artifacts/endure.md"

balancer: prerequisites-partition out/serf ## twelve web servers behind HAProxy through deploys, restarts and kills
	sh build/isolated.sh python3 tests/balancer/scenario.py out/serf

sim: prerequisites-test ## simulated clusters: SEEDS=1..100 JOBS=2
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -seeds $(SEEDS) -jobs $(JOBS)

simtrace: prerequisites-aot prerequisites-test ## the simulator ahead of time must do what it does under the JIT
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet publish tests/Serf.Simulation -c Release -o artifacts/simulator $(QUIET) $(PROGRAM)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll \
	  -seeds $(SEEDS) -jobs 1 -trace > artifacts/trace-jit
	artifacts/simulator/serf-sim -seeds $(SEEDS) -jobs 1 -trace > artifacts/trace-aot
	cmp artifacts/trace-jit artifacts/trace-aot

simscale: prerequisites-test ## one large cluster: NODES=10000 ARGS='-converged -svg FILE'
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -nodes $(NODES) $(ARGS)

simfail: NODES := 10
simfail: SEEDS := 100
simfail: prerequisites-test ## members that die or only seem to, in simulated clusters: NODES=10 SEEDS=1000
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -failures $(NODES) -seeds $(SEEDS) -jobs $(JOBS) $(ARGS)

fuzz: prerequisites-test ## search TARGET, or all targets in turn, SECONDS each
	dotnet build fuzz/Serf.Fuzz -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Fuzz/release/Serf.Fuzz.dll artifacts/fuzz $(SECONDS) $(SEED) $(TARGET)

bench: prerequisites-test ## time what FILTER= names, or everything, in a few minutes: docs/benchmarks.md
	dotnet build bench/Serf.Bench -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Bench/release/Serf.Bench.dll --artifacts artifacts/bench --filter '$(FILTER)'

compare: prerequisites-test prerequisites-partition out/serf ## this program beside PEER=/usr/bin/serf: docs/benchmarks.md
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary=out/serf -peer='$(PEER)' -rounds='$(ROUNDS)' -filter='$(FILTER)' -report=artifacts/compare.md

crowd: prerequisites-test prerequisites-partition out/serf ## one large cluster of real agents: NODES=1000, beside PEERS=100 of PEER=/usr/bin/serf
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary=out/serf -peer='$(PEER)' -rounds=1 -nodes=$(NODES) -peers=$(PEERS) -report=artifacts/crowd.md

ssh: prerequisites-test prerequisites-partition out/serf ## pssh and Ansible run `true` on local targets, half a minute each: at most NODES=1000
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary=out/serf -peer=out/serf -rounds='$(ROUNDS)' -targets=$(NODES) -report=artifacts/ssh.md

check: build lint test aot blackbox ## all of the above that check something

# Builds nothing: root would own the results, and the next `make` of the clone's owner could not replace them.
install: ## install what `make` has built, with manual page, completions and service: PREFIX=/usr/local DESTDIR=
	@FROM=out PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh build/install.sh
	@out/serf version | grep -qx 'Serf.Native $(VERSION)' || echo 'The source has changed since this program was built. `make` builds version $(VERSION).'

uninstall: ## stop the service, and remove what `make install` has installed
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh build/install.sh uninstall

deb: prerequisites-deb out/serf texts ## build the Debian package: out/serf-native_VERSION_ARCHITECTURE.deb
	@sh build/deb.sh out out '$(VERSION)' $(PROCESSOR)

# For dist.sh: one processor's package of the .NET tool.
tool-package: out/serf
	dotnet pack src/Serf -c Release $(PROGRAM) $(PACK)

dist: prerequisites-deb ## build every package for both processors, into out/dist
	@sh build/dist.sh '$(VERSION)'

texts: out/texts/serf.1
out/texts/serf.1: out/serf build/texts.sh build/man.sh build/components.sh
	@LINKER=$(LINKER) sh build/texts.sh artifacts/bin/Serf/release_linux-$(PROCESSOR) '$(VERSION)' $(PROCESSOR) out/texts

clean: ## remove everything that was built
	rm -rf out artifacts TestResults

# The exit code of the compiler decides; what the linker remarks on the C library is expected in a static file.
out/serf: $(SOURCES) artifacts/settings | prerequisites-aot
	dotnet publish src/Serf/Serf.csproj -c Release -o out $(QUIET) $(PROGRAM)
	@touch $@

# Changes with a variable, the version, the SDK, OpenSSL or libsodium, so that the program is built again.
artifacts/settings: FORCE | prerequisites-aot
	@mkdir -p artifacts
	@echo "$(PROGRAM) $$(dotnet --version 2>&1) $$(echo OPENSSL_VERSION_TEXT | $(LINKER) -E -P -include openssl/opensslv.h - 2>&1 | tail -n 1)" >$@.new
	@cksum "$$($(LINKER) -print-file-name=libsodium.a)" >>$@.new 2>&1 || :
	@cmp -s $@.new $@ || cp $@.new $@

prerequisites-aot prerequisites-test prerequisites-partition prerequisites-deb: prerequisites-%:
	@sh build/prerequisites.sh $*

FORCE:
