from elastickv.pb import raftadmin_pb2 as _raftadmin_pb2
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ObserveRequest(_message.Message):
    __slots__ = ("seconds", "slow_log", "hot_keys", "events", "clients")
    SECONDS_FIELD_NUMBER: _ClassVar[int]
    SLOW_LOG_FIELD_NUMBER: _ClassVar[int]
    HOT_KEYS_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    CLIENTS_FIELD_NUMBER: _ClassVar[int]
    seconds: int
    slow_log: bool
    hot_keys: bool
    events: bool
    clients: str
    def __init__(self, seconds: _Optional[int] = ..., slow_log: _Optional[bool] = ..., hot_keys: _Optional[bool] = ..., events: _Optional[bool] = ..., clients: _Optional[str] = ...) -> None: ...

class ObserveResponse(_message.Message):
    __slots__ = ("status", "configuration", "stats", "figures")
    STATUS_FIELD_NUMBER: _ClassVar[int]
    CONFIGURATION_FIELD_NUMBER: _ClassVar[int]
    STATS_FIELD_NUMBER: _ClassVar[int]
    FIGURES_FIELD_NUMBER: _ClassVar[int]
    status: _raftadmin_pb2.RaftAdminStatusResponse
    configuration: _raftadmin_pb2.RaftAdminConfigurationResponse
    stats: _raftadmin_pb2.StatsResponse
    figures: bytes
    def __init__(self, status: _Optional[_Union[_raftadmin_pb2.RaftAdminStatusResponse, _Mapping]] = ..., configuration: _Optional[_Union[_raftadmin_pb2.RaftAdminConfigurationResponse, _Mapping]] = ..., stats: _Optional[_Union[_raftadmin_pb2.StatsResponse, _Mapping]] = ..., figures: _Optional[bytes] = ...) -> None: ...

class RecordReportRequest(_message.Message):
    __slots__ = ("report",)
    REPORT_FIELD_NUMBER: _ClassVar[int]
    report: bytes
    def __init__(self, report: _Optional[bytes] = ...) -> None: ...

class RecordReportResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...
