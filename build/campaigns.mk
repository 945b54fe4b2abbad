# Campaigns and measurements, which are run by hand. The Makefile includes this file; tests/README.md describes them.

SEEDS ?= 1..100
JOBS ?= 2
NODES ?= 2000
TARGET ?=
SECONDS ?= 60
SEED ?= 1
CUT ?= 120
ROUND ?= 1
ROUNDS ?= 3
REAP ?=
MINUTES ?= 30
FAULTS ?=
RATE ?= 10
COUNT ?= 500
FILTER ?= *
PEER ?= /usr/bin/serf
PEERS ?= 100
RELEASE ?=

# Today's program must pass the tests of the last release, and work beside it. It is also the yardstick of `make compare`.
LAST_RELEASE := 2.0.0
COMMIT_2.0.0 := 9461390f
# Beside this one, it must pause its work.
OUTDATED_RELEASE := 1.24.0
COMMIT_1.24.0 := 79767d7f

# Runs a Python scenario in its own namespaces, where it finds harness.py.
SCENARIO := PYTHONPATH='$(CURDIR)/tests/system' sh build/isolated.sh python3 -B

.PHONY: sim simall simtrace simscale simfail campaign fuzz upgrade-test upgrade-data partition soak endure network outcomes \
  fleet-test setup-test service-test repeat-test ssh-test balancer eviction rolling containers bench compare crowd ssh ansible restart retry links \
  compat-test released-test released-build compat-libraries timed-test samples-test client-test prerequisites-blackbox \
  episodes release-check

##@ Before a release

# .github/workflows/nightly.yml has the same list.
NIGHTLY := audit test-long blackbox model install-test client-test upgrade-test compat-test episodes campaign fuzz

release-check: ## run .ci/run, the nightly checks, and those of containers, systemd and all packages; takes hours, and needs root
	@sh build/release-check.sh $(NIGHTLY) containers fleet-test dist dist-test arm64-test

##@ Simulator and fuzzer

sim: prerequisites-test ## simulate clusters: SEEDS=1..100 JOBS=2
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -seeds $(SEEDS) -jobs $(JOBS)

simall: prerequisites-test ## simulate agents with all features, workloads and faults at once: SEEDS=1..100 ARGS=-log
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll -all $(SEEDS) $(ARGS)

simtrace: prerequisites-aot prerequisites-test ## compare the simulator under native AOT and under the JIT: SEEDS=1..100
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

campaign: SIM := dotnet artifacts/bin/Serf.Simulation/release/serf-sim.dll
campaign: prerequisites-test ## run every kind of world with the seeds of one round: ROUND=1
	dotnet build tests/Serf.Simulation -c Release $(QUIET)
	@status=0; first=$$((10000 + $(ROUND) % 1900 * 500)); \
	for world in all deploys once files commands signed links overload order repair; do $(SIM) -$$world $$first..$$((first + 499)) || status=1; done; \
	for base in 0 1000000 3000000; do \
	  $(SIM) -seeds $$((base + first))..$$((base + first + 499)) -jobs $(JOBS) || status=1; \
	done; exit $$status

fuzz: prerequisites-test ## fuzz one target, or all in turn: TARGET= SECONDS=60 SEED=1
	dotnet build fuzz/Serf.Fuzz -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Fuzz/release/Serf.Fuzz.dll artifacts/fuzz $(SECONDS) $(SEED) $(TARGET)

### JOBS=2 is the number of simulations that run in parallel

##@ Real agents under faults; these take minutes, and most need root

upgrade-test: prerequisites-partition artifacts/releases/$(LAST_RELEASE) artifacts/releases/$(OUTDATED_RELEASE) $(if $(SERF_BINARY),,out/serf) ## upgrade busy clusters of the last release, and roll them back; needs the Git history
	sh build/isolated.sh sh tests/system/upgrade/run.sh '$(NATIVE)' $(filter artifacts/releases/%,$^)

upgrade-data: prerequisites-partition artifacts/releases/$(LAST_RELEASE) ## keep a data directory of the last release as a test
	$(SCENARIO) tests/system/upgrade/directory.py artifacts/releases/$(LAST_RELEASE) \
	  tests/Serf.Blackbox.Tests/Compatibility/StoredDirectories/$(LAST_RELEASE).tar.gz

# Only the samples need the packages.
comma := ,
COMPAT_FILTER := $(subst *,,$(FILTER))
COMPAT_PACKAGES := $(if $(filter samples,$(subst $(comma), ,$(or $(COMPAT_FILTER),samples))),packages)
COMPAT := python3 -B tests/system/compat/run.py --program '$(NATIVE)' --only '$(COMPAT_FILTER)' \
  --release $(LAST_RELEASE) $(COMMIT_$(LAST_RELEASE))
compat-test: released-build compat-libraries $(COMPAT_PACKAGES) $(if $(SERF_BINARY),,out/serf) | prerequisites-blackbox ## run the tests and samples of the last release with the new program and packages: FILTER=InputTests,samples
	@$(COMPAT) --packages out/packages '$(VERSION)'

released-test: released-build compat-libraries $(if $(SERF_BINARY),,out/serf) | prerequisites-blackbox ## run only those tests of the last release that have been changed or deleted since, as .ci/run does
	@python3 -B tests/system/compat/test_changed.py
	@python3 -B tests/system/compat/test_permitted.py
	@$(COMPAT) --changed

released-build: artifacts/compat/$(LAST_RELEASE)/.built artifacts/compat/$(LAST_RELEASE)/.library

compat-libraries: prerequisites-test
	dotnet build tests/Serf.Library.Tests $(QUIET)

samples-test: packages ## build and run only the library's samples of the last release
	sh tests/system/packages/samples.sh out/packages '$(VERSION)' $(COMMIT_$(LAST_RELEASE))

prerequisites-blackbox: prerequisites-test
	@for tools in peer browser partition firewall shells recipes tools; do sh build/prerequisites.sh $$tools || exit 1; done

artifacts/compat/%/.built: | prerequisites-blackbox
	sh tests/system/compat/build.sh $(COMMIT_$*) $(@D)
	@touch $@

artifacts/compat/%/.library: artifacts/compat/%/.built
	sh tests/system/compat/build-library.sh $(@D)
	@touch $@

artifacts/releases/%:
	@sh build/release.sh $(COMMIT_$*) $* $@

# Not `dotnet test`, for the reason in endure.sh.
run_report = dotnet run --project tests/Serf.Blackbox.Tests -- -noLogo -noAutoReporters -class '*.$(1)'

partition: prerequisites-test prerequisites-partition out/serf ## partition six-node clusters and time their recovery: CUT=120 ROUNDS=3 REAP=30
	@rm -f artifacts/partition.md
	SERF_BINARY="$(CURDIR)/out/serf" SERF_REPORT="$(CURDIR)/artifacts/partition.md" SERF_CUT="$(CUT)" \
	  SERF_ROUNDS="$(ROUNDS)" SERF_REAP="$(REAP)" $(call run_report,PartitionReport)
	@cat artifacts/partition.md

soak: prerequisites-test out/serf ## run ten agents under load and check for leaks and lost events: MINUTES=30 SEED=1
	@rm -f artifacts/soak.md
	status=0; SERF_BINARY="$(CURDIR)/out/serf" SERF_REPORT="$(CURDIR)/artifacts/soak.md" SERF_MINUTES="$(MINUTES)" \
	  SERF_SEED="$(SEED)" $(call run_report,SoakReport) || status=1; \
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

fleet-test: prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## follow the README on Debian systems with systemd and sshd, through reboots and upgrades; needs debootstrap
	sh tests/system/fleet/run.sh '$(or $(SERF_BINARY),out/serf)' $(ARGS)

setup-test: deb ## follow docs/setup.md on such systems, and restart them
	sh tests/system/debian/setup.sh out/serf-native_*_$$(dpkg --print-architecture).deb

service-test: deb ## install, upgrade and interrupt the binary's service on such systems: ARGS='fleet crash user group'
	sh tests/system/debian/service.sh out/serf-native_*_$$(dpkg --print-architecture).deb $(ARGS)

repeat-test: deb ## repeat, correct and undo the setup on such systems
	sh tests/system/debian/repeat.sh out/serf-native_*_$$(dpkg --print-architecture).deb

ssh-test: CLIENTS := Cli Commands Events Files Membership Results WorkQueue
ssh-test: prerequisites-test $(if $(SERF_BINARY),,out/serf) ## run the end-to-end tests of the client commands through a fake ssh
	SERF_THROUGH_SSH=1 SERF_BINARY="$(abspath $(or $(SERF_BINARY),out/serf))" sh build/test.sh tests/Serf.Blackbox.Tests \
	  --filter "Route!=Direct&($$(printf 'FullyQualifiedName~Blackbox.%s.\n' $(CLIENTS) | paste -sd '|'))"

client-test: AREAS := Commands. Deploys. Files. Remote. Security.Signing
client-test: client-smoke prerequisites-wine ## run the end-to-end tests of run, deploy, files, signing and ssh with the portable client; then deploy under Wine
	sh tests/system/client/run.sh blackbox '$(NATIVE)' $(CLIENT) sh build/test.sh tests/Serf.Blackbox.Tests \
	  --filter "Client!=Native&($$(printf 'FullyQualifiedName~Blackbox.%s\n' $(AREAS) | paste -sd '|'))"
	rm -rf artifacts/windows
	sh build/client.sh '$(VERSION)' artifacts/windows win-x64
	sh tests/system/client/run.sh wine '$(NATIVE)' artifacts/windows

episodes: SEEDS = $(ROUND)00..$(ROUND)99
episodes: JOBS := 4
episodes: prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## run agents without options through ordinary faults, and check each event: SEEDS=100..199 JOBS=4
	@sh build/prerequisites.sh firewall
	$(SCENARIO) tests/system/episodes/scenario.py '$(NATIVE)' '$(SEEDS)' '$(JOBS)'

balancer: prerequisites-partition out/serf ## test twelve web servers behind HAProxy through deploys, restarts and kills
	$(SCENARIO) tests/system/balancer/scenario.py out/serf

eviction: MINUTES := 10
eviction: prerequisites-test prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## test the library's cache sample with kills and restarts: MINUTES=10 SEED=1
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	dotnet build docs/samples/Cache $(QUIET)
	$(SCENARIO) tests/system/cache/scenario.py '$(or $(SERF_BINARY),out/serf)' '$(PEER)' \
	  artifacts/bin/Cache/debug/Cache.dll '$(MINUTES)' '$(SEED)'

rolling: JOB_COUNT := 10000
rolling: prerequisites-partition packages $(if $(SERF_BINARY),,out/serf) ## restart and kill a web application under requests and jobs: JOB_COUNT=10000
	sh tests/system/rolling/run.sh '$(or $(SERF_BINARY),out/serf)' out/packages '$(VERSION)' '$(JOB_COUNT)'

containers: out/serf ## test the image, the Compose file and the Kubernetes manifests with podman; needs root
	sh tests/system/containers/run.sh out/serf

### FAULTS=kill,cut selects the faults of endure and network; SERF_BINARY= tests another program than out/serf

##@ Measurements; see docs/benchmarks.md

bench: prerequisites-test ## run the microbenchmarks in a few minutes: FILTER='*Lzw*'
	dotnet build bench/Serf.Bench -c Release $(QUIET)
	dotnet artifacts/bin/Serf.Bench/release/Serf.Bench.dll --artifacts artifacts/bench --filter '$(FILTER)'

compare: prerequisites-test prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## compare with another program: PEER=/usr/bin/serf ROUNDS=3 FILTER='latency*,broker'
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	@# The report names a broker that is missing, and has the other figures.
	@case '$(FILTER)' in '*' | *broker*) sh build/prerequisites.sh brokers || : ;; esac
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary='$(or $(SERF_BINARY),out/serf)' -peer='$(PEER)' -release='$(or $(RELEASE),artifacts/releases/$(LAST_RELEASE))' \
	  -rounds='$(ROUNDS)' -filter='$(FILTER)' -report=artifacts/compare.md
	$(if $(filter *,$(FILTER)),@$(MAKE) --no-print-directory timed-test)

timed-test: prerequisites-test $(if $(SERF_BINARY),,out/serf) ## run the tests that compare times, on an idle machine; `make compare` without a filter ends with them
	@sh build/prerequisites.sh peer
	@status=0; for project in Serf.Cluster.Tests Serf.Tests Serf.Blackbox.Tests; do \
	  SERF_BINARY='$(abspath $(NATIVE))' sh build/test.sh tests/$$project -explicit only -parallelMode none || status=1; \
	done; exit $$status

crowd: prerequisites-test prerequisites-partition out/serf ## measure a large cluster of real agents: NODES=1000, compared with PEERS=100 of PEER=/usr/bin/serf
	@SERF_PEER='$(PEER)' sh build/prerequisites.sh peer
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary=out/serf -peer='$(PEER)' -rounds=1 -nodes=$(NODES) -peers=$(PEERS) -report=artifacts/crowd.md

restart: prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## measure the memory for a restart in an old cluster, which is kept in artifacts/aged
	$(SCENARIO) bench/restart.py '$(or $(SERF_BINARY),out/serf)' artifacts/aged

retry: prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## measure the retry of 100,000 failed events on three nodes
	$(SCENARIO) bench/retry.py '$(or $(SERF_BINARY),out/serf)'

links: prerequisites-partition $(if $(SERF_BINARY),,out/serf) ## measure slow links and overload: FILTER=burst ARGS=-h
	$(SCENARIO) bench/links '$(or $(SERF_BINARY),out/serf)' \
	  --filter='$(FILTER)' --report=artifacts/links.md $(ARGS)

ssh: NODES := 8,1000
ssh: prerequisites-test prerequisites-partition out/serf ## measure `serf run` beside pssh and clush: NODES=8,1000 ROUNDS=3 FILTER=ssh,true,lines,bytes,yes
	dotnet build bench/Serf.Compare -c Release $(QUIET)
	sh build/isolated.sh dotnet artifacts/bin/Serf.Compare/release/Serf.Compare.dll \
	  -binary=out/serf -rounds='$(ROUNDS)' -filter='$(FILTER)' -targets=$(NODES) -report=artifacts/ssh.md

ansible: $(if $(SERF_BINARY),,out/serf) ## measure the one-script deploy and its rollback beside Ansible: ROUNDS=3; needs root
	@sh build/prerequisites.sh ansible
	$(SCENARIO) bench/deploy '$(or $(SERF_BINARY),out/serf)' --rounds='$(ROUNDS)' --report=artifacts/ansible.md
