---
# After `make setup`, `.venv/bin/pre-commit install` runs these checks before each commit. They use the locked programs of .venv.
repos:
  - repo: local
    hooks:
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --force-exclude
        language: system
        types: [python]
      - id: ruff-check
        name: ruff check
        entry: .venv/bin/ruff check --force-exclude
        language: system
        types: [python]
      - id: yamllint
        name: yamllint
        entry: .venv/bin/yamllint --strict
        language: system
        types: [yaml]
        files: ^(\.[^/]+|site\.yml|(\.config|\.github|inventories|molecule|monitoring|playbooks|roles)/.+)$
      - id: actionlint
        name: actionlint
        entry: .venv/bin/actionlint
        language: system
        files: ^\.github/workflows/
      - id: mypy
        name: mypy --strict
        entry: make types
        language: system
        files: ^(elastickv|images|molecule|plugins|release|roles)/.+\.py$
        pass_filenames: false
