# Entry point for all build and test commands. `make help` lists the targets.

.DEFAULT_GOAL := all
.NOTPARALLEL:
.SUFFIXES:

# x64 or arm64. The names used by uname and dpkg also work.
ARCH ?= $(shell uname -m)
PREFIX ?= /usr/local
DESTDIR ?=
ARGS ?=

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

VERSION := $(or $(shell sh build/version.sh),$(error Cannot determine the version))
PROGRAM := -r linux-$(PROCESSOR) -p:CppCompilerAndLinker=$(LINKER) -p:ProgramVersion=$(VERSION)
QUIET := --nologo -v quiet
NATIVE := $(or $(SERF_BINARY),out/serf)
CLIENT := artifacts/bin/Serf.Portable/debug

# Includes directories, whose modification time changes when a file is added or removed.
SOURCES := $(shell find src dist/serf.service rd.xml build/static-link.targets build/order.txt build/order.ld Directory.Build.props Directory.Build.targets Directory.Packages.props)

.PHONY: all help run demo build test test-long lint audit aot order blackbox image deb model check clean install uninstall \
  client-smoke dist dist-client dist-test arm64-test packages install-test tool-package texts \
  prerequisites-client prerequisites-wine prerequisites-aot prerequisites-test prerequisites-partition \
  prerequisites-deb prerequisites-dist prerequisites-lint lint-scripts FORCE

##@ Every day

all: out/serf texts ## build the program: out/serf

demo: out/serf ## start three local agents, and show events, a work queue and a deploy
	@sh build/demo.sh out/serf

run: out/serf ## build if needed and start an agent; ARGS= takes its flags
	@exec out/serf agent $(ARGS)

test: prerequisites-test ## run the unit tests, in up to five minutes on two slow cores
	@sh build/test-units.sh 'Category!=Long'

lint-scripts: prerequisites-lint ## check the scripts with ShellCheck, pyflakes and mypy
	@sh build/lint-scripts.sh

lint: prerequisites-test lint-scripts ## check the scripts, and compile everything with the analyzers on
	dotnet build Serf.Native.sln $(QUIET) --no-incremental -p:RunAnalyzers=true

audit: prerequisites-test ## fail if a dependency has a known vulnerability, or if NuGet has no advisories
	@sh build/audit.sh

clean: ## remove all build output
	rm -rf out artifacts TestResults

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / { printf "%s%s\n", groups++ ? "\n" : "", substr($$0, 5) } /^### / { print "  " substr($$0, 5) } \
	  /^[a-z0-9-]+:.*## / { printf "  %-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Before a merge; .ci/run runs most of these, and the nightly run the rest

# Under the JIT, each start of an agent takes a second or more of CPU time.
test-long: prerequisites-test out/serf ## run the unit tests that take long: simulations, fuzzing, soak tests, samples and the library beside agents
	@SERF_BINARY="$(CURDIR)/out/serf" sh build/test-units.sh Category=Long

blackbox: prerequisites-test out/serf ## run the end-to-end tests, with HashiCorp Serf if it is installed
	SERF_BINARY="$(CURDIR)/out/serf" sh build/test.sh tests/Serf.Blackbox.Tests

aot: out/serf ## build the program, print its size, and check that it is static and linked in a current order
	@sh build/check-binary.sh out/serf
	@sh build/check-order.sh build/order.txt artifacts/bin/Serf/release_linux-$(PROCESSOR)/native/serf.dbg

model: ## check the models of the voters of serf once with spin
	@sh build/prerequisites.sh model
	sh tests/system/models/check.sh

install-test: prerequisites-aot packages ## install the library's packages into a new project, and run it with the JIT and native AOT
	@sh tests/system/packages/run.sh out/packages '$(VERSION)'

client-smoke: prerequisites-test prerequisites-client $(if $(SERF_BINARY),,out/serf) ## deploy and roll back with the portable client, through sshd; needs root
	dotnet build src/Serf.Portable $(QUIET)
	@sh tests/system/client/run.sh short '$(NATIVE)' $(CLIENT)

build: prerequisites-test ## compile everything, including the tests
	dotnet build Serf.Native.sln $(QUIET)

check: build lint test aot test-long blackbox ## run build, lint, test, aot, test-long and blackbox

##@ Install and package

# Does not build anything: root would own the output, and the next `make` as a normal user could not overwrite it.
install: ## install the built program with man page, completions and service: PREFIX=/usr/local DESTDIR=
	@FROM=out PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh build/install.sh
	@out/serf version | grep -qx 'Serf.Native $(VERSION)' || echo 'The source has changed since this program was built. `make` builds version $(VERSION).'

uninstall: ## stop the service and remove the files installed by `make install`
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' sh build/install.sh uninstall

deb: prerequisites-deb out/serf texts ## build the Debian package: out/serf-native_VERSION_ARCHITECTURE.deb
	@sh build/deb.sh out out '$(VERSION)' $(PROCESSOR)

image: out/serf texts ## build the container image `serf` from out/serf and busybox-static: ENGINE=docker or podman
	@sh build/image.sh out/serf

packages: prerequisites-test ## build the three NuGet packages of the .NET library into out/packages
	rm -rf out/packages
	for package in Cluster Hosting Testing; do \
	  dotnet pack src/Serf.Native.$$package -o out/packages --artifacts-path artifacts/library $(QUIET) \
	    -p:LibraryVersion=$(VERSION) || exit 1; \
	done

dist: prerequisites-dist ## build all packages, for both architectures and for workstations, into out/dist
	@sh build/dist.sh '$(VERSION)'

dist-client: prerequisites-test ## build only the client for macOS and Windows into out/dist: ARGS='any osx-arm64 osx-x64 win-x64'
	@sh build/client.sh '$(VERSION)' out/dist $(ARGS)

dist-test: prerequisites-client prerequisites-wine ## after `make dist`, deploy with its .NET tool and, under Wine, its Windows archive; needs root
	@sh tests/system/client/run.sh tool out/dist/serf-$$(uname -m) out/dist linux-$(HOST)
	@sh tests/system/client/run.sh tool out/dist/serf-$$(uname -m) out/dist osx-arm64
	@sh tests/system/client/run.sh wine out/dist/serf-$$(uname -m) out/dist

arm64-test: ## after `make dist`, run a cluster of its arm64 program, or of SERF_BINARY=, natively or under qemu
	@sh build/prerequisites.sh arm64
	@sh tests/system/arm64/run.sh '$(or $(SERF_BINARY),out/dist/serf-aarch64)'

order: prerequisites-aot prerequisites-partition ## regenerate build/order.txt, the function order for the linker; run after large changes
	@# This build has symbols and the normal build does not, so neither may reuse the other's output.
	rm -f artifacts/bin/Serf/release*/native/serf
	dotnet publish src/Serf/Serf.csproj -c Release -o artifacts/order $(QUIET) $(PROGRAM) -p:StripSymbols=false
	rm -f artifacts/bin/Serf/release*/native/serf
	sh build/isolated.sh sh build/order.sh artifacts/order

# Used by dist.sh: the .NET tool package for one architecture.
tool-package: out/serf texts
	dotnet pack src/Serf -c Release $(PROGRAM) $(PACK) -p:ToolLicenses='$(CURDIR)/out/texts/LICENSES'

texts: out/texts/serf.1
out/texts/serf.1: out/serf build/texts.sh build/man.sh build/components.sh build/licenses.sh LICENSE dist/licenses $(wildcard dist/notices/*)
	@LINKER=$(LINKER) sh build/texts.sh artifacts/bin/Serf/release_linux-$(PROCESSOR) '$(VERSION)' $(PROCESSOR) out/texts

### ARCH=x64 or arm64 selects the architecture, and LINKER=gcc the C compiler that links

include build/campaigns.mk

# The image contains the licenses.
containers: texts

# Only the compiler's exit code matters. Linker warnings about the C library are expected for a static executable.
out/serf: $(SOURCES) artifacts/settings | prerequisites-aot
	@# The SDK does not count the system's archives and our C files as inputs of the linker.
	@rm -f artifacts/bin/Serf/release_linux-$(PROCESSOR)/native/serf
	dotnet publish src/Serf/Serf.csproj -c Release -o out $(QUIET) $(PROGRAM)
	@touch $@

# Changes whenever a variable, the version, the SDK or a linked file of the system changes, which triggers a rebuild.
artifacts/settings: FORCE | prerequisites-aot
	@mkdir -p artifacts
	@echo "$(PROGRAM) $$(dotnet --version 2>&1) $$(echo OPENSSL_VERSION_TEXT | $(LINKER) -E -P -include openssl/opensslv.h - 2>&1 | tail -n 1)" >$@.new
	@files=$$(sh build/linked-files.sh) && echo "$$files" | xargs -d '\n' cksum >>$@.new
	@cmp -s $@.new $@ || cp $@.new $@

prerequisites-aot prerequisites-test prerequisites-partition prerequisites-deb prerequisites-dist prerequisites-client \
  prerequisites-wine prerequisites-lint: prerequisites-%:
	@sh build/prerequisites.sh $*

FORCE:
