"""The objects of a bucket with versioning as they were at an earlier time, before they were deleted or overwritten."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from elastickv.tools.object_storage.s3 import ListedObject, Location, Objects


class PastObjects(Objects):
    """Reads objects as they were at `unix_ms` by the server's clock, which may have only whole seconds."""

    def __init__(self, location: Location, text: str, environment: Mapping[str, str], unix_ms: int) -> None:
        super().__init__(location, text, environment)
        self._time = unix_ms / 1000
        self._versions: dict[str, str] = {}
        """The ID of the version that each listed object had."""
        self._lists: dict[tuple[str, str], list[ListedObject]] = {}

    def get(self, name: str, version_id: str = "") -> tuple[bytes, str]:
        if name not in self._versions:
            self.below(name)
        if name not in self._versions:
            raise FileNotFoundError(f"{self.text}/{name} did not exist at that time")
        return super().get(name, version_id or self._versions[name])

    def below(self, folder: str, after: str = "") -> list[ListedObject]:
        if (folder, after) not in self._lists:
            self._lists[folder, after] = list(self._existing(folder, after))
        return self._lists[folder, after]

    def folders(self, folder: str) -> list[str]:
        """Return the folders directly below `folder`, including those that were created later and so appear empty."""
        pages = self._pages("ListObjectVersions", folder, Delimiter="/")
        return list(
            dict.fromkeys(
                common["Prefix"].split("/")[-2] for page in pages for common in page.get("CommonPrefixes", ())
            )
        )

    def _existing(self, folder: str, after: str) -> Iterator[ListedObject]:
        newest: dict[str, Mapping[str, Any]] = {}
        # The newest version of a name comes first. Of a version and a deletion in one second, the version counts.
        for version in self.versions(folder, after):
            known = newest.get(version["Key"])
            if version["LastModified"].timestamp() <= self._time and (known is None or _order(version) > _order(known)):
                newest[version["Key"]] = version
        for key, version in newest.items():
            if "Size" in version:
                name = key.removeprefix(self.prefix)
                self._versions[name] = version["VersionId"]
                yield ListedObject(name, version["Size"], version["LastModified"].timestamp())


def _order(version: Mapping[str, Any]) -> tuple[float, bool]:
    """Return a sort key by time. At the same time, a version follows a delete marker, which has no size."""
    return version["LastModified"].timestamp(), "Size" in version
