# The only commands of the project; plain `make` lists them.
.DEFAULT_GOAL := help
SHELL := /bin/bash
PYTHON ?= python3
PORT ?= 8888
ARGS ?=
BIN := .venv/bin
PIP := $(BIN)/python -m pip install --quiet --disable-pip-version-check
RUN_TESTS := $(BIN)/python tests/tools/run_tests.py
# Python's and npm's packages are installed side by side
ifeq ($(MAKELEVEL),0)
MAKEFLAGS += --jobs=3
endif
STAMPS := .venv/stamps
# set where trees are to stay clean: each of the many processes of the tests would compile everything
unexport PYTHONDONTWRITEBYTECODE
SOURCES := $(shell find labextension -name lib -prune -o -type f -print 2>/dev/null) server_ext/vgd_server/openapi.yaml $(wildcard vgd_kernel/features/*/openapi.yaml)

help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## (.*)/\1\t\2/' | expand -t 13

lab: $(STAMPS)/install ## set everything up and open JupyterLab on the first notebook (PORT=8888 ARGS="--no-browser"; RTC=1: with real-time collaboration)
	@$(BIN)/python tests/tools/free_port.py $(PORT)
	@export JUPYTER_TOKEN=$${JUPYTER_TOKEN:-$$($(BIN)/python -c "import secrets; print(secrets.token_hex(24))")}; \
	echo "JupyterLab: http://127.0.0.1:$(PORT)/lab/tree/1_start/1_first_flow.ipynb?token=$$JUPYTER_TOKEN (press Ctrl+C to stop)"; \
	exec $(BIN)/python tests/tools/lab.py --notebook-dir=notebooks --ip=127.0.0.1 --port=$(PORT) --port-retries=0 \
	  $(ROOT_FLAG) $(ARGS) notebooks/1_start/1_first_flow.ipynb

demo: $(STAMPS)/install ## run the first notebook without a browser and print its results
	@$(BIN)/python tests/tools/demo.py

test: $(STAMPS)/install ## run the unit tests, in 3 to 8 minutes (ARGS="tests/model -x": these tests instead)
	@$(RUN_TESTS) unit $(ARGS)

test-integration: $(STAMPS)/install ## run the tests with servers, a browser and models (ARGS="--changed-since=main": of the changed features)
	@$(RUN_TESTS) integration $(ARGS)

test-long: $(STAMPS)/install ## run the tests that are too slow for every commit (ARGS="-k operator")
	@$(RUN_TESTS) long $(ARGS)

test-all: ## run test, check and test-integration, as CI does
	$(if $(ARGS),$(error test-all takes no ARGS; pass them to test or test-integration))
	@$(MAKE) --no-print-directory test
	@$(MAKE) --no-print-directory check
	@$(MAKE) --no-print-directory test-integration

coverage: $(STAMPS)/install ## report which lines of Python the unit tests run (ARGS="tests/model": these tests instead)
	@$(BIN)/coverage erase
	@$(RUN_TESTS) unit --coverage $(ARGS); code=$$?; \
	$(BIN)/coverage combine --quiet && $(BIN)/coverage report && $(BIN)/coverage html && exit $$code

check: $(STAMPS)/install ## run the linters, type checks and import rules
	@$(MAKE) --no-print-directory --keep-going --output-sync=target check-types check-python check-web

.PHONY : check-types check-python check-web
# tests/arch/test_types.py has the other platforms
check-types:
	$(BIN)/mypy --platform linux --cache-dir .mypy_cache/linux

check-python:
	$(BIN)/ruff check . && $(BIN)/ruff format --check .
	$(BIN)/lint-imports
	$(BIN)/python tests/tools/import_rules.py

check-web:
	npm run --silent lint
	npx tsc -b labextension

bench: $(STAMPS)/install ## run the benchmarks (ARGS="--only burst --quick")
	$(BIN)/python tests/bench/run.py $(ARGS)

docs: $(STAMPS)/install ## build the documentation site into dist/site (ARGS="--as-they-are": notebooks without outputs)
	$(BIN)/python tests/tools/docs/build.py $(ARGS)

screenshots: $(STAMPS)/install ## regenerate the guide's images in notebooks/images (ARGS="1_start 2_data/3": only these)
	@$(BIN)/python tests/tools/programs.py integration
	$(BIN)/python tests/tools/screenshots.py $(ARGS)

build: $(STAMPS)/install ## build wheel and sdist into dist/
	$(BIN)/python -m build

fix: $(STAMPS)/install ## format the code, apply the linters' fixes and regenerate the stubs
	$(BIN)/python tests/tools/method_examples.py
	$(BIN)/python tests/tools/stubs.py
	$(BIN)/ruff check --fix . ; $(BIN)/ruff format . ; npm run --silent fix

lock: ## update requirements.lock and package-lock.json from pyproject.toml and package.json
	bash tests/tools/lock.sh

clean: ## remove what was built and installed
	rm -rf .venv node_modules tests/bench/nodered/node_modules dist labextension/lib vgd_kernel/labextension vgd_kernel/notebook/static vgd_kernel/services/javascript/bundles tests/artifacts
	find . -name __pycache__ -type d -prune -exec rm -rf {} +

.PHONY: help lab demo test test-integration test-long test-all coverage check bench docs screenshots build fix lock clean

# JupyterLab refuses to run as root unless told; containers and CI are root.
ROOT_FLAG := $(shell [ "$$(id -u)" = 0 ] && echo --allow-root)

# Downloads and npm's logs stay in the checkout, not in the home folder.
$(STAMPS)/%: export XDG_CACHE_HOME := $(CURDIR)/.venv/cache
$(STAMPS)/%: export npm_config_cache := $(CURDIR)/.venv/cache/npm
test coverage check: export npm_config_cache := $(CURDIR)/.venv/cache/npm

$(STAMPS)/python: requirements.lock
	@$(PYTHON) tests/tools/require.py
	@test -x $(BIN)/python || $(PYTHON) -m venv .venv
	@echo "Installing the locked Python dependencies…"
	@$(PIP) --no-compile -r <(sed -n '/^uv==/,/# via/p' requirements.lock)
	@# uv takes an eighth of pip's time; pip has its own settings, such as the index of a company
	@$(BIN)/uv pip install --quiet --python $(BIN)/python -r requirements.lock 2>/dev/null \
	  || $(PIP) --no-compile -r requirements.lock
	@# installed for their tests alone: JupyterLab here is what people get without these extras
	@cd .venv/etc/jupyter && mkdir -p labconfig && for extra in jupyter_scheduler notebook jupyterlab_jupytext; do \
	    file=jupyter_server_config.d/$${extra#jupyterlab_}.json; rm -f $$file; \
	    echo "{\"ServerApp\": {\"jpserver_extensions\": {\"$$extra\": false}}}" > $$file; \
	  done && rm -f labconfig/page_config.json \
	  && echo '{"disabledExtensions": {"@jupyterlab/scheduler": true, "@jupyter-notebook/lab-extension": true, "jupyterlab-jupytext": true}}' \
	    > labconfig/page_config.json
	@mkdir -p $(STAMPS) && touch $@

$(STAMPS)/npm: package.json package-lock.json
	@echo "Installing the locked npm dependencies…"
	@npm ci --silent --no-audit --no-fund
	@mkdir -p $(STAMPS) && touch $@

$(STAMPS)/install: $(STAMPS)/python $(STAMPS)/npm pyproject.toml $(SOURCES) server_ext/jupyter-config/vgd_server.json vgd_kernel/kernelspec/kernel.json
	@echo "Building the canvas and installing VisualGridDev…"
	@rm -rf vgd_kernel/labextension vgd_kernel/notebook/static
	@# the package's own build would install npm's packages once more
	@export PATH="$(CURDIR)/$(BIN):$$PATH" HATCH_JUPYTER_BUILDER_SKIP_NPM=1; \
	output=$$(npm run --silent build 2>&1) || { echo "$$output"; exit 1; }; \
	$(PIP) --no-deps --no-build-isolation -e .
	@$(BIN)/python tests/tools/node_red.py
	@$(BIN)/python -m compileall -q -j0 vgd_kernel server_ext
	@$(BIN)/python -c "from vgd_kernel.services.palette_cache import builtin_palette; builtin_palette()"
	@touch $@
