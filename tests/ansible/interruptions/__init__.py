"""Interrupts playbooks, and runs them again. `__main__` is the program, `cases` has the commands, `site` the cluster,
`expected` the checks, and `callback` the plugin that ends a playbook."""
