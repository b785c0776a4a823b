"""ansible-doc describes every public filter."""

import json
import os
import subprocess

from tests.ansible import filter_docs
from tests.ansible.plugins import PLUGINS, this_collection
from tests.kit.tools import program


def test_the_files_are_current():
    found = {path: path.read_text(encoding="utf-8") for path in (PLUGINS / "filter").glob("*.yml")}
    assert found == filter_docs.wanted(), "run: python -m tests.ansible.filter_docs"


def test_ansible_doc_shows_each_filter(tmp_path):
    names = [f"elastickv.cluster.{name}" for name in filter_docs.all_filters()]
    environment = os.environ | {"ANSIBLE_COLLECTIONS_PATH": str(this_collection(tmp_path))}
    command = [program("ansible-doc"), "--type", "filter", "--json", *names]
    done = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, check=True)
    shown = json.loads(done.stdout)
    assert [name for name in names if not shown.get(name, {}).get("doc", {}).get("description")] == []
    assert b"WARNING" not in done.stderr


def test_the_texts_come_from_the_signature():
    found = filter_docs.description("elastickv_raft_map", filter_docs.all_filters()["elastickv_raft_map"])
    options = found["DOCUMENTATION"]["options"]
    assert options["_input"]["description"] == "The input, C(nodes), is a list of dictionaries."
    assert options["api"] == {"description": "A string.", "type": "str", "default": ""}
    assert found["RETURN"]["_value"] == {"description": "A string.", "type": "str"}
