"""Which announcements of files revoke an access key or a token. Each letter is the hash of one."""

import pytest

from elastickv.metadata import revocations
from elastickv.metadata.revocations import RECORD, Announcement, Revocations
from tests.kit.fakes.store import FakeStore


class Cluster:
    def __init__(self):
        self.store = FakeStore()
        self.revocations = Revocations(self.store)
        self.members = {"n1", "n2", "n3"}
        for node in sorted(self.members):
            self.read(node, "a")

    def read(self, node, marks, *, dropped="", instance="first", cluster="original", kind="keys"):
        """Return the revoked hashes after a node has read a file."""
        announcement = Announcement(cluster, node, instance, kind, list(marks), list(dropped))
        self.is_outdated = self.store.run(lambda view: revocations.apply(view, announcement, self.members))
        return b"".join(sorted(self.revocations.marks)).decode()


@pytest.fixture
def cluster():
    return Cluster()


def test_the_first_node_of_a_rolling_change_revokes_and_an_old_file_changes_nothing(cluster):
    assert [cluster.read("n1", "ab"), cluster.read("n2", "a"), cluster.read("n2", "ab")] == ["", "", ""]
    assert [cluster.read("n1", "b"), cluster.read("n2", "ab"), cluster.read("n2", "b")] == ["a", "a", "a"]
    assert not cluster.is_outdated
    assert [cluster.read("n3", "a"), cluster.read("n3", "a")] == ["a", "a"]
    assert cluster.is_outdated


def test_a_key_that_is_put_back_is_valid_and_can_be_revoked_again(cluster):
    assert [cluster.read("n1", "b"), cluster.read("n2", "b"), cluster.read("n2", "ab")] == ["a", "a", ""]
    assert [cluster.read("n1", "b"), cluster.read("n1", "ab"), cluster.read("n3", "b")] == ["", "", "a"]


def test_a_file_that_was_written_before_the_revocation_and_read_after_it_puts_nothing_back(cluster):
    cluster.read("n1", "ab")
    assert [cluster.read("n1", "a"), cluster.read("n3", "ab"), cluster.read("n3", "ab")] == ["b", "b", "b"]
    assert [cluster.read("n3", "a"), cluster.read("n3", "ab")] == ["b", ""]


@pytest.mark.parametrize("node", ["n1", "n4"])
def test_a_new_or_replaced_node_with_an_old_file_changes_nothing(cluster, node):
    cluster.members.add(node)
    cluster.read("n1", "b")
    assert [cluster.read(node, "a", instance="second") for _ in range(2)] == ["a", "a"]


def test_a_file_that_was_replaced_before_it_could_be_announced_counts(cluster):
    assert cluster.read("n1", "c", dropped="bc") == "ab"


def test_the_two_files_of_a_node_are_independent(cluster):
    assert [cluster.read("n1", "t", kind="tokens"), cluster.read("n1", "u", kind="tokens")] == ["", "t"]
    assert cluster.read("n1", "b") == "at"


def test_the_first_file_of_a_restored_cluster_is_valid(cluster):
    cluster.read("n1", "abc")
    assert cluster.read("n1", "c") == "ab"
    restored = {"cluster": "restored", "instance": "second"}
    assert [cluster.read("n1", "b", **restored), cluster.read("n2", "a", **restored)] == ["a", "a"]


def test_a_cluster_that_is_recovered_from_a_node_with_an_old_file_keeps_its_revocations(cluster):
    cluster.read("n1", "b")
    assert cluster.read("n3", "a", cluster="recovered") == "a"


def test_an_unchanged_file_writes_nothing(cluster):
    before = cluster.store.engine.data[RECORD]
    cluster.read("n1", "a")
    assert cluster.store.engine.data[RECORD] is before


def test_the_record_is_bounded_but_keeps_what_a_member_still_has(cluster, monkeypatch):
    monkeypatch.setattr(revocations, "MAX_UNUSED", 2)
    assert [cluster.read("n1", mark) for mark in "bcdef"] == ["a", "ab", "abc", "acd", "ade"]
    cluster.members = {"n1"}
    assert cluster.read("n1", "f") == "de"
    assert b"n2" not in cluster.store.engine.data[RECORD]
