# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Checks the archive of the image on the controller, and compares the images of the machines."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Callable, Mapping
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_controller import local_path
from jinja2 import pass_context

Facts = Mapping[str, Mapping[str, Any]]
"""The results of elastickv_host, by host."""

PROJECT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))


@pass_context
def archive(variables: Any, path: str) -> dict[str, str]:
    """Return the absolute `path` of the archive, and the `sha256` that it should have."""
    path = local_path(variables, path)
    expected = str(variables.get("elastickv_image_archive_sha256") or "").strip().removeprefix("sha256:")
    sums = os.path.join(os.path.dirname(path), "SHA256SUMS")
    if not expected and os.path.isfile(sums):
        with open(sums, encoding="utf-8-sig") as file:
            line = rf"(?m)^([0-9a-fA-F]{{64}})[ *]+(?:\S*/)?{re.escape(os.path.basename(path))}\s*$"
            expected = next(iter(re.findall(line, file.read())), "")
    return {"path": path, "sha256": expected.lower()}


def has_archive(seen: Mapping[str, Any], sha256: str) -> bool:
    """Report whether a machine has the image, and has loaded it from the archive with this checksum."""
    return bool(seen["image"]) and (seen["files"]["archive"] or "").strip() == sha256


def images_in(path: str) -> dict[str, str]:
    """Return the processor of each image in an archive of `docker save`, by its name."""
    import tarfile

    small = {}
    with tarfile.open(path, "r|*") as tar:
        for member in tar:
            if member.isfile() and member.size < 1 << 20 and (file := tar.extractfile(member)):
                small[member.name.removeprefix("./")] = file.read()
    return {
        _full_name(tag): json.loads(small[entry["Config"]])["architecture"]
        for entry in json.loads(small["manifest.json"])
        for tag in entry.get("RepoTags") or ()
    }


def _full_name(name: str) -> str:
    name = name.removeprefix("docker.io/").removeprefix("library/")
    return name if ":" in name.rpartition("/")[2] else f"{name}:latest"


@pass_context
def image_problems(variables: Any, facts: Facts) -> list[str]:
    """Return why the image cannot be delivered, before anything is copied."""
    source, name = variables.get("elastickv_image_source") or "registry", str(variables["elastickv_image"])
    facts = {host: seen for host, seen in facts.items() if seen.get("reachable")}
    if source == "build" and not os.path.exists(f"{PROJECT}/images/build.py"):
        return [
            'elastickv_image_source is "build", but the installed collection does not contain the sources of the '
            "image; use a checkout of the project, or set elastickv_image_source to registry, archive or present"
        ]
    if source == "archive":
        return _archive_problems(archive(variables, variables.get("elastickv_image_archive")), name, facts)
    if source == "present" or (source == "registry" and name.startswith("localhost/elastickv:")):
        # Without a running engine, nothing is known about a machine's images yet.
        return image_differences({host: seen for host, seen in facts.items() if seen["docker_socket"]}, name)
    return []


def _archive_problems(file: Mapping[str, str], name: str, facts: Facts) -> list[str]:
    import tarfile

    path, expected = file["path"], file["sha256"]
    start = f"elastickv_image_archive {path}:"
    if not path:
        return ['elastickv_image_source is "archive"; set elastickv_image_archive to the file of `docker save`']
    if not os.path.isfile(path):
        return [f"{start} does not exist; use an archive that `docker save` has written"]
    whole = hashlib.sha256()
    with open(path, "rb") as content:
        while part := content.read(1 << 20):
            whole.update(part)
    if expected and whole.hexdigest() != expected:
        return [f"{start} has the SHA-256 {whole.hexdigest()} instead of {expected}; copy it again"]
    remedy = "add a file SHA256SUMS in its directory or set elastickv_image_archive_sha256"
    texts = [] if expected else [f"{start} has no checksum; {remedy}"]
    if all(has_archive(seen, expected) for seen in facts.values()):
        return texts
    try:
        images = images_in(path)
    except (tarfile.TarError, KeyError, ValueError, EOFError):
        return [*texts, f"{start} is not an archive that `docker save` has written"]
    if "@" in name or name.startswith("sha256:"):
        return texts  # an archive has only tags
    if _full_name(name) not in images:
        found = ", ".join(images) or "no image with a name"
        return [*texts, f"{start} contains {found}, but elastickv_image is {name}; set it to one of these"]
    return texts + [text for host in facts for text in _processor(host, facts[host], name, images[_full_name(name)])]


def _processor(host: str, seen: Mapping[str, Any], name: str, architecture: str) -> list[str]:
    if architecture == seen["architecture"]:
        return []
    return [
        f"{host}: the image {name} is for {architecture} processors, but this machine has {seen['architecture']}; "
        "use an image that was built on such a machine"
    ]


def image_differences(facts: Facts, name: str) -> list[str]:
    """Return why the images of the machines cannot run one cluster."""
    images = {host: seen["image"] for host, seen in facts.items()}
    if facts and not any(images.values()):
        return [
            f"No machine has the image {name}. Set elastickv_image_source to archive and elastickv_image_archive to "
            "the archive of the image, or set elastickv_image to its name in your registry"
        ]
    texts = [
        t for host, image in images.items() if image for t in _processor(host, facts[host], name, image["architecture"])
    ]
    same = len({image.get("content") for image in images.values()}) <= 1
    # One name in a registry may stand for an image for each processor.
    if same or (all(images.values()) and set.intersection(*(set(image["digests"]) for image in images.values()))):
        return texts
    return [
        *texts,
        f"The machines do not have the same {name}. Use a digest or a version in elastickv_image, or load it from an "
        "archive (elastickv_image_source). The checksums of its content:",
        *(f"{host}: {image.get('content', 'does not have it')}" for host, image in images.items()),
    ]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_archive": archive,
            "_elastickv_has_archive": has_archive,
            "_elastickv_image_problems": image_problems,
            "_elastickv_image_differences": image_differences,
        }
