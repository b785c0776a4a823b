# CI runs the same targets as people. `make help` lists them.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := help

VENV := .venv
PYTHON := $(VENV)/bin/python
# .ci/setup writes these files when it has finished. Each one includes what those before it stand for.
CLUSTER_READY := $(VENV)/.cluster
QUICK_READY := $(VENV)/.quick
MOLECULE_READY := $(VENV)/.molecule
READY := $(VENV)/.complete
SETUP_FILES := pyproject.toml .ci/setup .ci/programs images/conda_forge.py
export PATH := $(CURDIR)/$(VENV)/bin:$(PATH)
# With compiled modules, a node starts in half the time.
unexport PYTHONDONTWRITEBYTECODE
# With this variable, which many CI images set, Python reads each piped module of Ansible byte by byte.
unexport PYTHONUNBUFFERED

# Number of seeds for the simulation in `make simulate` and `make compiled-all`.
SEEDS ?= 600
# How long `make soak` runs the simulation.
MINUTES_OF_SOAK ?= 30
# How many seeds of the endurance trial `make soak` runs, for 15 minutes each.
TRIALS ?= 8
# How often `make failover` kills the leader, and how often it transfers the leadership.
KILLS ?= 30
TRANSFERS ?= 20
# How many rounds `make bench` measures. SHORT=1 makes it and `make bench-page` brief, to see whether everything works.
ROUNDS ?= 5
SHORT ?=
# Words that choose the parts of `make bench-page` or of `make release-check`. If empty, all run.
ONLY ?=
# Modules in tests/bench that `make bench-details` runs.
BENCHMARKS ?= bench_resp bench_redis_server bench_writes bench_commands bench_dynamodb_server
# Directory to which `make image` writes an archive of the image. If empty, it writes none.
ARCHIVE ?=
# COMPILE=1 lets `make cluster` compile the hot modules, as `make image` does. Only inventories/local does without them.
COMPILE ?= $(if $(LOCAL),,1)
# Scenarios that `make molecule` runs. If none is chosen, it also runs `make interruptions` and `make local-clusters`.
# The longest come first, because AT_ONCE of them run at the same time. They wait much, for alerts and timeouts.
SCENARIO ?= large disaster day2 backups clusters failover-5 zones endpoint refusals failover-4 first-day bare default
# One step of the scenario, which then runs alone on a new cluster. An unknown name lists the steps, and `destroy` removes the machines.
STEP ?=
# RESUME=1 continues a failed scenario on its machines, with the step that has failed.
RESUME ?=
AT_ONCE ?= 2
# Chooses the moments of `make interruptions`.
SEED ?= 1
# Ansible inventory for `make cluster`, `make cluster-status` and so on.
INVENTORY ?= inventories/local
# ID of the cluster whose data `make cluster-remove` removes.
CLUSTER_ID ?=
# V=1 shows the whole output of Ansible.
V ?=

OF_COMPILED := $(addprefix tests/,redis_api dynamodb_api conformance runtime transport contract raft kv test_compiled.py)
NOT_OF_CORE := $(OF_COMPILED) tests/e2e tests/simulation
E2E := pytest -q -m e2e --dist loadgroup --no-loadscope-reorder
E2E_OF_NODES := tests/drill tests/e2e
E2E_OF_PLAYBOOKS := tests/ansible tests/images tests/docs
# Other targets than `test-slow` run the slow tests in these files and directories.
OF_LOCAL_CLUSTERS := $(addprefix tests/,ansible/test_local_cluster.py ansible/test_processes.py ansible/test_rolling_changes.py formats)
OF_OTHER_TARGETS := $(OF_LOCAL_CLUSTERS) $(addprefix tests/,ansible/test_encrypted_cluster.py ansible/test_planted_secrets.py older_clients libraries release docs)

# If Docker cannot run on this machine, the nodes of inventories/local run as processes. This applies as long as the directory
# with their data exists.
AS_PROCESSES := -e @inventories/processes.yml --tags all,processes --skip-tags containers
LOCAL := $(filter inventories/local,$(INVENTORY))
PROCESSES := $(and $(LOCAL),$(wildcard nodes),$(AS_PROCESSES))

# Shows only the steps with their times. The whole output is in build/ansible.log.
BRIEF = $(if $(V),,ANSIBLE_STDOUT_CALLBACK=elastickv.cluster.elastickv_progress ANSIBLE_LOG_PATH=build/ansible.log)
PLAYBOOK = mkdir -p build && $(BRIEF) ansible-playbook -i $(INVENTORY) $(PROCESSES)

.PHONY: help
help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{ printf "make %-16s %s\n", $$1, $$2 }'

.PHONY: setup
setup: $(READY) ## create .venv from the lock file and install the programs that the tests need

$(READY): requirements.lock $(SETUP_FILES)
	@.ci/setup $(VENV)

$(MOLECULE_READY): requirements.lock $(SETUP_FILES)
	@.ci/setup --molecule $(VENV)

$(QUICK_READY): requirements.lock $(SETUP_FILES)
	@.ci/setup --quick $(VENV)

$(CLUSTER_READY): requirements-cluster.lock $(SETUP_FILES)
	@.ci/setup --cluster $(VENV)

# ---- checks ---------------------------------------------------------------------------------------------------------

.PHONY: check
check: static unit ## check format, lint, types, imports and generated code, and run the unit tests

.PHONY: static
static: $(READY)
	@$(MAKE) -j --output-sync format-check lint types imports generated playbooks-lint sanity alerts

.PHONY: format
format: $(READY) ## format the sources with ruff
	@ruff format .

.PHONY: format-check
format-check: $(READY)
	@ruff format --check --quiet . || { echo "run: make format"; exit 1; }

.PHONY: lint
lint: $(READY) ## run ruff and actionlint
	@ruff check .
	@actionlint .github/workflows/*.yml
	@pre-commit validate-config .pre-commit-config.yaml

.PHONY: types
types: $(READY) ## run mypy --strict
	@mypy
	@MYPYPATH=images:release:molecule/node/python mypy images/*.py release/*.py molecule/node/make.py molecule/node/python/*.py molecule/shared/summary.py \
		molecule/first-day/*.py molecule/large/*.py molecule/run.py roles/*/files/*.py

.PHONY: imports
imports: $(READY) ## check which packages import which
	@lint-imports --no-cache

.PHONY: generated
generated: $(READY)
	@$(PYTHON) proto/generate.py --check || { echo "run: make proto"; exit 1; }

.PHONY: playbooks-lint
playbooks-lint: $(READY) ## run ansible-lint and yamllint, and check the READMEs of the roles
	@$(PYTHON) -m tests.ansible.lint --offline -q
	@yamllint -s .ansible-lint .yamllint .config .github .pre-commit-config.yaml site.yml playbooks/*.yml playbooks/parts playbooks/tasks roles inventories molecule monitoring
	@$(PYTHON) -m tests.ansible.role_docs --check

.PHONY: sanity
sanity: $(READY) ## run ansible-test sanity on the collection
	@$(PYTHON) -m tests.ansible.sanity

.PHONY: alerts
alerts: $(READY) ## test the alert rules for Prometheus
	@out=$$(promtool test rules monitoring/alerts_test.yml 2>&1) || { echo "$$out"; exit 1; }

.PHONY: unit
unit: $(READY) ## run the tests that need no cluster of processes, on all cores
	@pytest -q -n $$(($$(nproc) + 1)) # one more, because many tests wait

.PHONY: test
test: $(QUICK_READY) ## test every part of the product, without a compiler, Docker or root
	@.ci/test quick

.PHONY: test-all
test-all: $(READY) ## run what CI runs: make test and make test-rest
	@.ci/test quick rest

.PHONY: test-rest
test-rest: $(READY) ## run the linters, the tests in tests/rest.txt, the tests with compiled modules, and the Molecule scenario default
	@.ci/test rest

# Tests take all their seeds, examples and variants (tests/kit/soak.py).
test-slow compiled-all e2e simulate soak: export ELASTICKV_THOROUGH := 1

.PHONY: test-slow
test-slow: $(READY) ## run the tests with all their seeds, examples and variants, and the slow tests that need no real nodes
	@$(PYTHON) -m tests.ansible.sanity
	@pytest -q -n 3 --dist worksteal -m "not e2e and not molecule" $(OF_OTHER_TARGETS:%=--ignore=%)
	@$(E2E) -n 2 $(E2E_OF_PLAYBOOKS)

.PHONY: release-check
release-check: $(READY) ## run all that a release must pass, except what has passed with the same files; ONLY="coverage molecule-day2"
	@$(PYTHON) release/check.py $(ONLY)

# The only phase of `make test`. Each file stays with one worker, because its tests may share a cluster.
.PHONY: quick
quick: $(QUICK_READY)
	@$(PYTHON) -m compileall -q -j 0 elastickv tests/kit
	@.ci/hide-programs $(VENV) pytest -q --part quick -m "not slow and not molecule" -n $$(($$(nproc) + 1)) --dist loadfile --no-loadscope-reorder

# `make test-rest` runs the tests of the packages that have compiled modules only with these.
.PHONY: core
core: $(READY)
	@pytest -q --part rest -n $$(nproc) --dist worksteal $(NOT_OF_CORE:%=--ignore=%)

.PHONY: e2e
e2e: $(READY) ## test real processes with real clients: the guide, kill -9, lost and full disks, job queues, SDKs
	@$(E2E) -n 4 $(E2E_OF_PLAYBOOKS) $(E2E_OF_NODES)

# `make test-rest` runs the two halves of `e2e`, and the nodes with compiled modules. It leaves the slow tests to `e2e`,
# `test-slow` and `compiled-all`. Some tests build client programs first, so a test gets more time before it counts as hanging.
.PHONY: e2e-nodes e2e-playbooks
e2e-nodes: $(READY)
	@.ci/compiled $(E2E) --part rest -m "e2e and not slow" -n 4 --timeout 900 $(E2E_OF_NODES)
e2e-playbooks: $(READY)
	@$(E2E) --part rest -m "e2e and not slow" -n 2 $(E2E_OF_PLAYBOOKS)

.PHONY: endurance
endurance: $(READY) ## run a few minutes of the endurance trial with compiled nodes; needs root
	@.ci/compiled $(E2E) -s tests/endurance

# `make test-rest` gives these tests a low priority, so the usual time limit of a test is turned off.
.PHONY: simulation
simulation: $(READY)
	@pytest -q --part rest -n 2 --dist worksteal --timeout 0 tests/simulation

.PHONY: pin-seeds
pin-seeds: $(READY) ## write the seeds that now find the planted bugs and reach the marks into the tests of the simulation
	@ELASTICKV_PIN_SEEDS=1 pytest -q -n 2 --dist worksteal --timeout 0 tests/simulation -k "finds_the_bug or marks_of_search or paths_of_cold_records or paths_of_a_busy_node or interruptions_of_a_purge"
	@ruff format --quiet tests/simulation

.PHONY: simulate
simulate: $(READY) ## run the simulation with SEEDS=600 seeds, and a third as many of the whole server
	@ELASTICKV_SIM_SEEDS=$(SEEDS) pytest -q -m slow tests/simulation

.PHONY: compiled
compiled: $(READY) ## compile the hot modules, and run their tests
	@.ci/compiled pytest -q -n 3 --dist worksteal tests/storage/*engine*.py $(OF_COMPILED)

# `simulation` runs the first seeds of each kind.
.PHONY: compiled-seeds
compiled-seeds: $(READY) ## run the simulation with the hot modules compiled: 4 seeds, 4 of forwarding, 1 with cold data and 20 of the whole server
	@.ci/compiled python -m tests.kit.sim --quiet --processes 1 --start 30 --seeds 4
	@.ci/compiled python -m tests.kit.sim --quiet --processes 1 --start 40 --seeds 4 --forwarding
	@.ci/compiled python -m tests.kit.sim --quiet --processes 1 --start 14 --seeds 1 --cold
	@.ci/compiled python -m tests.kit.sim --quiet --processes 1 --start 40 --seeds 20 --server

.PHONY: compiled-all
compiled-all: $(READY) ## run the unit tests, all tests with real nodes and the simulation with the hot modules compiled
	@.ci/compiled pytest -q -n auto --ignore=tests/ansible --ignore=tests/docs # these read the sources
	@.ci/compiled $(E2E) -n 4 --timeout 900 $(E2E_OF_NODES)
	@ELASTICKV_SIM_SEEDS=$(SEEDS) .ci/compiled pytest -q -m slow tests/simulation

.PHONY: coverage
coverage: $(READY) ## measure which branches the unit tests and the tests with real nodes reach
	@.ci/coverage

.PHONY: deployment
deployment: $(MOLECULE_READY) ## run the Molecule scenario default, and check that it leaves nothing behind
	@pytest -q -m molecule tests/molecule

.PHONY: local-clusters
local-clusters: encryption secrets ## also test `make cluster` with containers and with processes, and a rolling upgrade from the last release
	@pytest -q -m slow -n 2 --dist loadfile $(OF_LOCAL_CLUSTERS)

.PHONY: encryption
encryption: $(MOLECULE_READY) ## encrypt a cluster with the playbooks, reboot it, and search its raw disk for the data
	@pytest -q -x -m slow tests/ansible/test_encrypted_cluster.py

.PHONY: secrets
secrets: $(MOLECULE_READY) ## operate the production example, and search for its secrets as other users of its machines and of its Git repository
	@pytest -q -m slow tests/ansible/test_planted_secrets.py

.PHONY: older-clients
older-clients: $(READY) ## test Debian 12's Redis libraries and previous major versions of others, through the endpoint and on Valkey
	@.ci/older-clients
	@pytest -q -m slow tests/older_clients

.PHONY: libraries
libraries: older-clients ## also test the libraries for search that need environments of their own, such as LlamaIndex and LiteLLM
	@pytest -q -m slow tests/libraries

.PHONY: interruptions
interruptions: $(MOLECULE_READY) ## kill 30 playbooks at moments that SEED=1 chooses, and run each again
	@$(PYTHON) images/dockerd.py start && $(PYTHON) images/build.py
	@$(PYTHON) -m tests.ansible.interruptions --seed $(SEED)

.PHONY: installation
installation: $(READY) ## make a release, install it in all documented ways, and deploy a cluster from dist/ alone
	@$(MAKE) release
	@pytest -q -m slow tests/release tests/docs

.PHONY: molecule
molecule: $(MOLECULE_READY) ## test the playbooks on containers that act as machines; SCENARIO="default day2 ...", STEP=members, RESUME=1
	@$(if $(and $(STEP)$(RESUME),$(filter file,$(origin SCENARIO))),$(error STEP and RESUME need a scenario, such as SCENARIO=day2))
	@$(MAKE) -k -j $(AT_ONCE) $(SCENARIO:%=scenario-%) $(if $(filter file,$(origin SCENARIO)),interruptions local-clusters)

scenario-%:
	@$(PYTHON) molecule/run.py $* $(if $(STEP),--step "$(STEP)") $(if $(RESUME),--resume) </dev/null

.PHONY: soak
soak: $(READY) ## run with new seeds: property tests, the simulation for MINUTES_OF_SOAK=30 minutes, 5000 of the whole server, 5000 with failing operations, and 2000 each with search, under pressure, with cold data and with unequal disks; then TRIALS=8 endurance trials, and long tests of load, failover, damage, greedy clients and the archive
	@pytest -q -n auto -m hypothesis --hypothesis-profile=soak
	@$(PYTHON) -m tests.kit.sim --seeds 100000000 --start "$$(date +%s)" --minutes $(MINUTES_OF_SOAK)
	@$(PYTHON) -m tests.kit.sim --server --seeds 5000 --start "$$(date +%s)"
	@$(PYTHON) -m tests.kit.sim --failing --seeds 5000 --start "$$(date +%s)"
	@$(PYTHON) -m tests.kit.sim --search --seeds 2000 --start "$$(date +%s)"
	@$(PYTHON) -m tests.kit.sim --pressure --seeds 2000 --start "$$(date +%s)"
	@$(PYTHON) -m tests.kit.sim --cold --seeds 2000 --start "$$(date +%s)"
	@$(PYTHON) -m tests.kit.sim --majority --seeds 2000 --start "$$(date +%s)"
	@$(PYTHON) -m tests.endurance --seeds $(TRIALS) --start "$$(date +%s)"
	@$(PYTHON) -m tests.e2e.pressure
	@$(PYTHON) -m tests.e2e.failover --kills 100 --transfers 100
	@$(PYTHON) -m tests.e2e.failover --drill --kills 100
	@$(PYTHON) -m tests.e2e.damage --rounds 300 --seed "$$(date +%s)"
	@$(PYTHON) -m tests.e2e.log_damage --rounds 100 --seed "$$(date +%s)"
	@$(PYTHON) -m tests.e2e.greed
	@ELASTICKV_ARCHIVE_SEEDS=10 pytest -q -m slow tests/backups

.PHONY: bench
bench: $(READY) ## compare clusters with Valkey, dynalite and etcd under many loads; ROUNDS=5, SHORT=1
	@$(PYTHON) -m tests.bench.comparison --rounds $(ROUNDS) $(if $(SHORT),--short)

.PHONY: bench-page
bench-page: $(READY) ## measure and write the figures of docs/performance.md and the README; ONLY=search, SHORT=1
	@$(PYTHON) -m tests.bench.page $(if $(SHORT),--short) $(ONLY)

.PHONY: bench-releases
bench-releases: $(READY) ## compare the instructions of typical requests with their baselines, and print their CPU time
	@$(PYTHON) -m tests.bench.releases

.PHONY: bench-check
bench-check: $(READY) ## fail if a request costs more than its baseline, a command pauses a node for 250 ms, or a test exceeds its limit on time
	@$(PYTHON) -m tests.bench.releases --measures instructions
	@$(PYTHON) -m tests.bench.growth --baselines-only
	@$(PYTHON) -m tests.bench.pauses_at_limits --through-follower
	@$(PYTHON) -m tests.bench.pauses_at_limits
	@$(PYTHON) -m tests.bench.time_limits

.PHONY: bench-details
bench-details: $(READY) ## measure the CPU time per request in parts of a node; BENCHMARKS="bench_resp bench_writes"
	@for name in $(BENCHMARKS); do echo "--- $$name"; $(PYTHON) -m tests.bench.$$name; done

.PHONY: failover
failover: $(READY) ## measure failover under load: KILLS=30 times kill -9 of the leader, TRANSFERS=20 leadership transfers
	@$(PYTHON) -m tests.e2e.failover --kills $(KILLS) --transfers $(TRANSFERS)

# ---- programs -------------------------------------------------------------------------------------------------------

.PHONY: cluster
cluster: $(CLUSTER_READY) ## deploy and verify five nodes on 127.0.0.11 to .15, or with INVENTORY=inventories/... on other machines
ifdef PROCESSES
	@echo "The nodes run as processes. To use containers, remove this cluster first: make cluster-remove CLUSTER_ID=..."
	@$(PLAYBOOK) site.yml
else
	@if $(if $(LOCAL),$(PYTHON) images/dockerd.py start --otherwise "The nodes run as processes.",true); then \
		$(PYTHON) images/build.py $(if $(COMPILE),,--python-only) && $(PLAYBOOK) site.yml; \
	else \
		$(PLAYBOOK) $(AS_PROCESSES) site.yml; \
	fi
endif

.PHONY: cluster-status
cluster-status: $(CLUSTER_READY) ## show the status of the cluster
	@$(PLAYBOOK) playbooks/status.yml

.PHONY: cluster-verify
cluster-verify: $(CLUSTER_READY) ## verify the cluster with grpcurl and redis-cli (steps 5 and 6 of the guide)
	@$(PLAYBOOK) playbooks/verify.yml

.PHONY: cluster-drill
cluster-drill: $(CLUSTER_READY) ## stop two nodes while clients run, and write a report (step 7 of the guide)
	@$(PLAYBOOK) playbooks/drill.yml

.PHONY: cluster-stop
cluster-stop: $(CLUSTER_READY) ## stop the nodes; make cluster starts them again with their data
	@$(PLAYBOOK) playbooks/stop.yml

.PHONY: cluster-remove
cluster-remove: $(CLUSTER_READY) ## remove the nodes and, with CLUSTER_ID=..., the data of the cluster
	@$(PLAYBOOK) $(if $(CLUSTER_ID),,playbooks/stop.yml) playbooks/cleanup.yml $(if $(CLUSTER_ID),-e elastickv_cleanup_data=true -e elastickv_cleanup_cluster_id=$(CLUSTER_ID))
	@$(if $(and $(PROCESSES),$(CLUSTER_ID)),rm -r nodes)

.PHONY: image
image: $(CLUSTER_READY) ## build elastickv:<version> and elastickv:latest; ARCHIVE=dist also writes an archive and SHA256SUMS
	@$(PYTHON) images/build.py $(if $(ARCHIVE),--archive $(ARCHIVE))

.PHONY: release
release: $(CLUSTER_READY) ## write the packages, the image, the collection, checksums and a bill of materials to dist/
	@$(PYTHON) release/dist.py

.PHONY: collection
collection: $(CLUSTER_READY) ## write the Ansible collection elastickv.cluster to dist/
	@ansible-galaxy collection build --force --output-path dist

.PHONY: proto
proto: $(READY) ## generate elastickv/pb from proto/
	@$(PYTHON) proto/generate.py

.PHONY: docs
docs: $(READY) ## generate the reference pages and the READMEs of the roles, and build the site with search in build/site
	@$(PYTHON) -m tests.ansible.role_docs
	@$(PYTHON) -m tests.docs.generated
	@$(PYTHON) -m tests.docs.website
	@echo "To read it at http://localhost:8080: python3 -m http.server -b 127.0.0.1 -d build/site 8080"

.PHONY: lock
lock: ## generate the lock files from pyproject.toml
	@.ci/lock

.PHONY: clean
clean: ## remove generated files, except .venv and the cluster
	@rm -rf build dist .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache .cache *.egg-info
